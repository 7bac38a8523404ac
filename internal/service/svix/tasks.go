package svix

import (
	"context"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/messagelog"
	"github.com/surehook/surehook/internal/service/access"
	"github.com/surehook/surehook/internal/service/apitypes"
	"github.com/surehook/surehook/internal/service/operation"
)

const maxRecoverAge = 14 * 24 * time.Hour

// ReplayTaskRequest is the input of StartReplayTask.
type ReplayTaskRequest struct {
	MessagePath
	Kind         string `enum:"endpoint.recover,endpoint.replay,endpoint.bulk-replay" default:"endpoint.recover"`
	Since, Until time.Time
	Filter       surehook.MessageFilter
}

// StartReplayTask resends messages to an endpoint in the background.
func (s *Service) StartReplayTask(ctx context.Context, c *access.Principal, in ReplayTaskRequest) (*surehook.Replay, error) {
	at, err := s.beginMessages(ctx, c, operation.StartReplayTask, &in, in.MessagePath)
	switch {
	case err != nil:
		return nil, err
	case in.Since.IsZero():
		return nil, surehook.Invalid("since", "is required")
	case !in.Until.IsZero() && in.Until.Before(in.Since):
		return nil, surehook.Invalid("until", "must be after since")
	case in.Kind == surehook.TaskRecover && s.now().Sub(in.Since) > maxRecoverAge+time.Minute:
		return nil, surehook.Invalid("since", "must be at most 14 days ago")
	}
	if err := s.policy.PermitTypes(ctx, c, at.endpoint.EventTypes); err != nil {
		return nil, err
	}
	filter := at.filter(c, in.Filter)
	// An earlier subscription may have included types that this caller may not replay.
	filter.SubscribedOnly = s.policy.PermitTypes(ctx, c, []string{"*"}) != nil
	return s.e.StartTask(ctx, surehook.Replay{EndpointKey: at.endpoint.Key, EndpointID: at.endpoint.ID,
		Since: in.Since, Until: in.Until, Status: in.Kind, Task: &filter}, c.Actor())
}

// ExpungeAllMessages erases an application's payloads in the background.
func (s *Service) ExpungeAllMessages(ctx context.Context, c *access.Principal, in MessagePath) (*surehook.Replay, error) {
	at, err := s.beginMessages(ctx, c, operation.ExpungeAllMessages, &in, in)
	if err != nil {
		return nil, err
	}
	return s.e.StartTask(ctx, surehook.Replay{Status: surehook.TaskPurge, Task: &surehook.MessageFilter{Tenant: at.app.ID}}, c.Actor())
}

// GetTask returns a background task.
func (s *Service) GetTask(ctx context.Context, c *access.Principal, in apitypes.ByID) (*surehook.Replay, error) {
	if err := s.gate.Begin(c, operation.GetTask, &in); err != nil {
		return nil, err
	}
	task, err := s.store.GetReplay(ctx, in.ID)
	if surehook.CodeOf(err) == surehook.NotFound || err == nil && (task.Task == nil || !c.Sees(task.Task.Tenant)) {
		return nil, surehook.Errorf(surehook.NotFound, "no such background task")
	}
	return task, err
}

// TaskQuery is the input of ListTasks.
type TaskQuery struct {
	Kind      string
	States    []string
	Limit     int `default:"50" minimum:"1" maximum:"250"`
	Iterator  string
	Ascending bool // take the tasks that are newer than Iterator
}

// ListTasks lists background tasks, newest first.
func (s *Service) ListTasks(ctx context.Context, c *access.Principal, in TaskQuery) (*MessagePage[*surehook.Replay], error) {
	if err := s.gate.Begin(c, operation.ListTasks, &in); err != nil {
		return nil, err
	}
	q := messagelog.Search{Limit: in.Limit + 1, Ascending: in.Ascending}
	if in.Iterator != "" {
		task, err := s.store.GetReplay(ctx, in.Iterator)
		if err != nil {
			return nil, iteratorError(err)
		}
		q.Cursor = task.Key
	}
	rows, err := s.store.Tasks(ctx, q, in.Kind, in.States)
	if err != nil {
		return nil, err
	}
	return messagePage(q, messagelog.Page[surehook.Replay]{Rows: rows}, nil, func(r *surehook.Replay) (*surehook.Replay, int) { return r, 0 }), nil
}
