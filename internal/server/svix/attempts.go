package svix

import (
	"cmp"
	"net/http"
	"time"

	"github.com/surehook/surehook/internal/core/messagelog"
	"github.com/surehook/surehook/internal/service/operation"
	usecase "github.com/surehook/surehook/internal/service/svix"
)

func (s *server) attemptRoutes() {
	for _, path := range []string{"attempt/endpoint/{ep}", "attempt/msg/{msg}", "msg/{msg}/attempt", "msg/{msg}/endpoint/{ep}/attempt"} {
		s.route("GET", "/app/{app}/"+path, operation.ListMessageAttempts, http.StatusOK, s.listAttempts)
	}
	s.route("GET", "/app/{app}/endpoint/{ep}/stats", operation.CountAttempts, http.StatusOK, s.countAttempts)
	s.route("GET", "/app/{app}/msg/{msg}/attempt/{attempt}", operation.GetMessageAttempt, http.StatusOK, s.getAttempt)
	s.route("DELETE", "/app/{app}/msg/{msg}/attempt/{attempt}/content", operation.ExpungeResponse, http.StatusNoContent, func(r *request) (any, error) {
		return nil, s.uses.ExpungeResponse(r.Context(), r.caller, r.messagePath())
	})
}

type attemptOut struct {
	ID          string      `json:"id"`
	MessageID   string      `json:"msgId"`
	EndpointID  string      `json:"endpointId"`
	URL         string      `json:"url"`
	Response    string      `json:"response"`
	HTTPStatus  int         `json:"responseStatusCode"`
	DurationMS  int64       `json:"responseDurationMs"`
	TriggerType int         `json:"triggerType"` // 0 scheduled, 1 manual
	Timestamp   time.Time   `json:"timestamp"`
	Message     *messageOut `json:"msg,omitempty"`
	statusOut
}

func viewAttempt(a usecase.MessageAttempt) attemptOut {
	out := attemptOut{ID: a.ID, MessageID: a.Event.ID, EndpointID: a.EndpointID, URL: a.URL, Response: a.Response,
		HTTPStatus: a.HTTPStatus, DurationMS: a.Duration.Milliseconds(), Timestamp: a.CreatedAt.UTC(), statusOut: viewStatus(messagelog.Fail)}
	if a.Succeeded {
		out.statusOut = viewStatus(messagelog.Success)
	}
	if a.Manual {
		out.TriggerType = 1
	}
	return out
}

func (s *server) getAttempt(r *request) (any, error) {
	a, err := s.uses.GetMessageAttempt(r.Context(), r.caller, r.messagePath())
	if err != nil {
		return nil, err
	}
	return viewAttempt(a), nil
}

func (s *server) listAttempts(r *request) (any, error) {
	q, badQuery := r.messageQuery()
	withMessage, badFlag := r.flag("with_msg", false)
	if err := cmp.Or(badQuery, badFlag); err != nil {
		return nil, err
	}
	content := q.Payloads
	q.Endpoint, q.Payloads = cmp.Or(q.Endpoint, r.query.Get("endpoint_id")), content && withMessage
	page, err := s.uses.ListMessageAttempts(r.Context(), r.caller, q)
	if err != nil {
		return nil, err
	}
	return messageList(page, func(a attemptOut) string { return a.ID }, func(a usecase.MessageAttempt) attemptOut {
		out := viewAttempt(a)
		if !content {
			out.Response = "{}"
		}
		if withMessage {
			out.Message = new(viewMessage(a.Event, content))
		}
		return out
	}).encode()
}

func (s *server) countAttempts(r *request) (any, error) {
	q := usecase.MessageQuery{MessagePath: r.messagePath()}
	if err := cmp.Or(r.queryTime("since", &q.After), r.queryTime("until", &q.Before)); err != nil {
		return nil, err
	}
	sum, err := s.uses.CountAttempts(r.Context(), r.caller, q)
	// An attempt is recorded when it ends, so it is never sending.
	return map[string]int64{"success": sum.Succeeded, "fail": sum.Attempts - sum.Succeeded, "pending": sum.Unattempted, "sending": 0, "canceled": sum.Canceled}, err
}
