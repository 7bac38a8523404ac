package svix

import (
	"cmp"
	"net/http"
	"slices"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/service/apitypes"
	"github.com/surehook/surehook/internal/service/operation"
	usecase "github.com/surehook/surehook/internal/service/svix"
)

func (s *server) taskRoutes() {
	for path, kind := range map[string]string{"recover": surehook.TaskRecover, "replay-missing": surehook.TaskReplayMissing, "bulk-replay": surehook.TaskBulkReplay} {
		s.route("POST", "/app/{app}/endpoint/{ep}/"+path, operation.StartReplayTask, http.StatusAccepted, func(r *request) (any, error) { return s.startReplay(r, kind) })
	}
	s.route("POST", "/app/{app}/msg/expunge-all-contents", operation.ExpungeAllMessages, http.StatusAccepted, func(r *request) (any, error) {
		return taskResult(s.uses.ExpungeAllMessages(r.Context(), r.caller, r.messagePath()))
	})
	s.route("GET", "/background-task", operation.ListTasks, http.StatusOK, s.listTasks)
	s.route("GET", "/background-task/{id}", operation.GetTask, http.StatusOK, func(r *request) (any, error) {
		return taskResult(s.uses.GetTask(r.Context(), r.caller, apitypes.ByID{ID: r.PathValue("id")}))
	})
	// Svix's DLQ holds queue items that its workers could not process, not failed
	// deliveries. Surehook has no such queue, so there is never anything to redrive.
	s.routeDirect("POST", "/admin/redrive-dlq", operation.ListTasks, http.StatusNoContent, func(*request) (any, error) { return nil, nil })
}

var taskStatuses = map[surehook.ReplayState]string{
	surehook.ReplayRunning: "running", surehook.ReplayDone: "finished", surehook.ReplayFailed: "failed", surehook.ReplayCancelled: "failed",
}

type taskOut struct {
	ID        string    `json:"id"`
	Status    string    `json:"status"`
	Task      string    `json:"task"`
	UpdatedAt time.Time `json:"updatedAt"`
	Data      struct{}  `json:"data"`
}

func viewTask(r *surehook.Replay) taskOut {
	return taskOut{ID: r.ID, Status: taskStatuses[r.State], Task: r.Status, UpdatedAt: r.UpdatedAt.UTC()}
}

func taskResult(r *surehook.Replay, err error) (any, error) {
	if err != nil {
		return nil, err
	}
	return viewTask(r), nil
}

func (s *server) startReplay(r *request, kind string) (any, error) {
	var body struct {
		Since       *string  `json:"since"`
		Until       *string  `json:"until"`
		Types       []string `json:"eventTypes"`
		Channel     string   `json:"channel"`
		Tag         string   `json:"tag"`
		Status      *int     `json:"status"`
		StatusClass *int     `json:"statusCodeClass"`
	}
	if err := r.decode(&body); err != nil {
		return nil, err
	}
	in := usecase.ReplayTaskRequest{MessagePath: r.messagePath(), Kind: kind}
	if err := cmp.Or(bodyTime("since", body.Since, &in.Since), bodyTime("until", body.Until, &in.Until)); err != nil {
		return nil, err
	}
	if kind == surehook.TaskBulkReplay {
		if body.Types != nil && len(body.Types) == 0 {
			return nil, surehook.Invalid("eventTypes", "must not be empty; omit it to replay all types")
		}
		in.Filter = surehook.MessageFilter{Types: body.Types, Channel: body.Channel, Tag: body.Tag, Status: body.Status, StatusClass: body.StatusClass}
	}
	if err := checkFilter(&in.Filter, "", "eventTypes", "statusCodeClass"); err != nil {
		return nil, err
	}
	return taskResult(s.uses.StartReplayTask(r.Context(), r.caller, in))
}

func (s *server) listTasks(r *request) (any, error) {
	p, err := r.paging()
	ascending := r.query.Get("order") == "ascending"
	q := usecase.TaskQuery{Kind: r.query.Get("task"), Limit: p.limit, Iterator: p.iterator, Ascending: p.backward != ascending}
	for state, status := range taskStatuses {
		if status == r.query.Get("status") {
			q.States = append(q.States, string(state))
		}
	}
	switch {
	case err != nil:
		return nil, err
	case r.query.Has("status") && q.States == nil:
		return nil, surehook.Invalid("query.status", "must be running, finished or failed")
	case r.query.Has("order") && !ascending && r.query.Get("order") != "descending":
		return nil, surehook.Invalid("query.order", "must be ascending or descending")
	}
	page, err := s.uses.ListTasks(r.Context(), r.caller, q)
	if err != nil {
		return nil, err
	}
	if ascending {
		slices.Reverse(page.Items)
	}
	return messageList(page, func(t taskOut) string { return t.ID }, viewTask), nil
}
