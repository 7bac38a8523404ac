package api

import (
	"context"
	"encoding/json"
	"errors"
	"net/http"
	"strconv"
	"strings"
	"time"

	"github.com/danielgtaylor/huma/v2"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/engine"
)

// PullIn is what every reading of an inbox takes.
type PullIn struct {
	Cursor      string `query:"cursor" maxLength:"64" doc:"The cursor of the last event you processed. Acknowledges that event and all earlier ones, and returns the events after it. If omitted, reading starts at the first unacknowledged event."`
	From        string `query:"from" maxLength:"64" doc:"Like cursor, but acknowledges nothing. Use it to read ahead."`
	Limit       int    `query:"limit" minimum:"1" maximum:"1000" default:"100" doc:"The maximum number of events to return. A page is also limited to about 1 MiB."`
	Wait        int    `query:"wait" minimum:"0" maximum:"60" doc:"Seconds to wait for an event if the inbox is empty."`
	Accept      string `header:"Accept" doc:"Set to text/event-stream for server-sent events. Each message's id is its cursor."`
	LastEventID string `header:"Last-Event-ID" doc:"Acts as cursor for a stream. Clients send it automatically when they reconnect."`
}

func (in *PullIn) request() engine.PullRequest {
	return engine.PullRequest{Cursor: in.Cursor, From: in.From, Limit: in.Limit, Wait: time.Duration(in.Wait) * time.Second}
}

func (in *PullIn) stream() bool { return strings.Contains(strings.ToLower(in.Accept), eventStream) }

const eventStream = "text/event-stream"

// PulledView is an event out of an inbox.
type PulledView struct {
	Cursor     string `json:"cursor" doc:"The cursor that acknowledges this event and all earlier ones."`
	ID         string `json:"id" doc:"The webhook-id. It is the same each time the event is returned, so use it to detect duplicates."`
	Type       string `json:"type" doc:"The event's type."`
	WebhookID  string `json:"webhook_id" doc:"The endpoint's ID."`
	Attempt    int    `json:"attempt" doc:"The attempt number. Greater than 1 if the event was replayed."`
	OccurredAt stamp  `json:"occurred_at" doc:"When the event occurred."`
	Urgency    string `json:"urgency,omitempty" doc:"The endpoint's urgency."`
	Body       any    `json:"body" doc:"The exact body that an HTTP delivery would have, in the endpoint's envelope."`
}

// PullView is a page of an inbox.
type PullView struct {
	Items      []PulledView `json:"items" doc:"The events, in order of arrival."`
	NextCursor string       `json:"next_cursor" doc:"The position after these events. Pass it as cursor to acknowledge them, or as from to read ahead."`
	More       bool         `json:"more" doc:"Whether more events are available now."`
}

// putItem writes an item. Its body stands in it as it is.
func putItem(b []byte, it *engine.PulledEvent) []byte {
	head, err := json.Marshal(PulledView{Cursor: it.Cursor, ID: it.ID, Type: it.Type, WebhookID: it.EndpointID, Attempt: it.Attempt,
		OccurredAt: stamp(it.OccurredAt), Urgency: it.Urgency})
	if err != nil {
		return append(b, "null"...) // its fields always marshal
	}
	b = append(b, head[:len(head)-len("null}")]...) // the body is last
	b = append(b, it.Body...)
	return append(b, '}')
}

func putPage(p engine.PullPage) []byte {
	b := []byte(`{"items":[`)
	for i := range p.Items {
		if i > 0 {
			b = append(b, ',')
		}
		b = putItem(b, &p.Items[i])
	}
	b = append(append(b, `],"next_cursor":"`...), p.Next...)
	return append(strconv.AppendBool(append(b, `","more":`...), p.More), "}\n"...)
}

// pullFunc reads an inbox.
type pullFunc func(ctx context.Context, req engine.PullRequest) (engine.PullPage, error)

type pullOut = huma.StreamResponse

func (s *server) pulls() {
	const tag = "Pull"
	perm := surehook.PermEventsPull
	about := "Returns events in order of arrival. Set `wait` for long polling, or send `Accept: text/event-stream` for server-sent events."
	route(s, op{method: "GET", path: "/v1/webhooks/{id}/events", id: "pullEvents", tag: tag, perm: perm, out: PullView{}, stream: true,
		summary: "Pull an endpoint's events", about: about}, s.pullWebhook)
	route(s, op{method: "POST", path: "/v1/webhooks/{id}/ack", id: "ackEvents", tag: tag, perm: perm, summary: "Acknowledge an endpoint's events",
		about: "Marks the deliveries up to the cursor as succeeded. This operation is safe to repeat."}, s.ackWebhook)
	route(s, op{method: "GET", path: "/v1/webhooks/{id}/inbox", id: "getInbox", tag: tag, perm: surehook.PermRead, summary: "Get an endpoint's inbox size"}, s.getInbox)
	route(s, op{method: "GET", path: "/v1/sessions", id: "listSessions", tag: tag, perm: perm, or: surehook.PermRead, summary: "List sessions",
		about: "Returns the newest first."}, s.listSessions)
	route(s, op{method: "PUT", path: "/v1/sessions/{id}", id: "openSession", tag: tag, perm: perm, summary: "Open a session or keep it alive",
		about: "If the session has ended, this fails with `session_not_alive`. Set `anew` to start a new session with the same ID."}, s.openSession)
	route(s, op{method: "GET", path: "/v1/sessions/{id}", id: "getSession", tag: tag, perm: perm, or: surehook.PermRead, summary: "Get a session"}, s.getSession)
	route(s, op{method: "DELETE", path: "/v1/sessions/{id}", id: "closeSession", tag: tag, perm: perm, status: http.StatusNoContent, summary: "Close a session",
		about: "Disables the session's endpoints. Events left in its inbox become dead letters."}, s.closeSession)
	route(s, op{method: "GET", path: "/v1/sessions/{id}/events", id: "pullSession", tag: tag, perm: perm, out: PullView{}, stream: true,
		summary: "Pull a session's events", about: "The first pull opens the session. " + about}, s.pullSession)
	route(s, op{method: "POST", path: "/v1/sessions/{id}/ack", id: "ackSession", tag: tag, perm: perm, summary: "Acknowledge a session's events"}, s.ackSession)
}

type pullWebhookIn struct {
	ByWebhook
	PullIn
}

func (s *server) pullWebhook(ctx context.Context, c *call, in *pullWebhookIn) (*pullOut, error) {
	ep, err := s.endpoint(ctx, c, in.ID)
	if err != nil {
		return nil, err
	}
	return s.serveInbox(ctx, c, ep.Inbox, &in.PullIn, func(ctx context.Context, req engine.PullRequest) (engine.PullPage, error) {
		return s.e.Pull(ctx, in.ID, req)
	})
}

// permitted refuses pages with events whose type requires a permission that the key
// lacks. A page isn't acknowledged by being asked for, so they wait for another key.
func (s *server) permitted(c *call, pull pullFunc) pullFunc {
	return func(ctx context.Context, req engine.PullRequest) (engine.PullPage, error) {
		page, err := pull(ctx, req)
		if err != nil {
			return page, err
		}
		for i := range page.Items {
			if typ := page.Items[i].Type; i == 0 || typ != page.Items[i-1].Type {
				if err := s.types.permit(ctx, c, []string{typ}); err != nil {
					return engine.PullPage{}, err
				}
			}
		}
		return page, nil
	}
}

// serveInbox answers with a page, or with a stream.
func (s *server) serveInbox(ctx context.Context, c *call, inbox int64, in *PullIn, pull pullFunc) (*pullOut, error) {
	pull = s.permitted(c, pull)
	if in.stream() || in.Wait > 0 {
		release, err := s.addReader(c.account(), inbox)
		if err != nil {
			return nil, err
		}
		if in.stream() {
			return s.streamInbox(in, pull, release), nil
		}
		defer release()
	}
	ctx, cancel := s.untilClosing(ctx)
	defer cancel()
	page, err := pull(ctx, in.request())
	if err != nil && !(s.isClosing() && errors.Is(err, context.Canceled)) {
		return nil, pullProblem(err)
	}
	return &pullOut{Body: func(hctx huma.Context) {
		body := putPage(page)
		hctx.SetHeader("Content-Type", "application/json")
		hctx.SetHeader("Content-Length", strconv.Itoa(len(body)))
		_, _ = hctx.BodyWriter().Write(body) // the reader may have gone: nothing is acknowledged by that
	}}, nil
}

// pullProblem says where to go on after a cursor that has expired.
func pullProblem(err error) error {
	gap, ok := errors.AsType[*engine.CursorError](err)
	if !ok {
		return err
	}
	p := newProblem(surehook.CursorExpired, gap.Error(), nil)
	p.Details = &ProblemDetails{NextCursor: gap.Next, Dropped: gap.Dropped}
	return p
}

// untilClosing ends with the request, or when the server stops taking requests.
func (s *server) untilClosing(ctx context.Context) (context.Context, context.CancelFunc) {
	ctx, cancel := context.WithCancel(ctx)
	stop := context.AfterFunc(s.closing, cancel)
	return ctx, func() { stop(); cancel() }
}

func (s *server) isClosing() bool { return s.closing.Err() != nil }

// EndWaits has requests answered that wait for events, and streams ended: the server
// is about to stop.
func (h *Handler) EndWaits() { h.close() }

type ackWebhookIn struct {
	ByWebhook
	Body struct {
		Cursor string `json:"cursor" maxLength:"64" doc:"The cursor of the last event to acknowledge."`
	}
}

type ackedOut struct {
	Body struct {
		Acknowledged int `json:"acknowledged" doc:"The number of newly acknowledged events."`
	}
}

func acked(n int, err error) (*ackedOut, error) {
	if err != nil {
		return nil, pullProblem(err)
	}
	out := &ackedOut{}
	out.Body.Acknowledged = n
	return out, nil
}

func (s *server) ackWebhook(ctx context.Context, c *call, in *ackWebhookIn) (*ackedOut, error) {
	if _, err := s.endpoint(ctx, c, in.ID); err != nil {
		return nil, err
	}
	return acked(s.e.Ack(ctx, in.ID, in.Body.Cursor))
}

// InboxView is how full an inbox is.
type InboxView struct {
	Events   int64 `json:"events" doc:"The number of unacknowledged events. Can lag by a few seconds."`
	Bytes    int64 `json:"bytes" doc:"The total size of the events' data."`
	OldestAt stamp `json:"oldest_at" doc:"When the oldest event was accepted."`
	Dropped  int64 `json:"dropped" doc:"The total number of events dropped unread because of retention, erasure or the inbox limit."`
}

func viewInbox(st surehook.InboxState) InboxView {
	return InboxView{Events: st.Events, Bytes: st.Bytes, OldestAt: stamp(st.Oldest), Dropped: st.Dropped}
}

// inboxes tells how full some are, by key.
func (s *server) inboxes(ctx context.Context, keys []int64) (map[int64]InboxView, error) {
	out := make(map[int64]InboxView, len(keys))
	if len(keys) == 0 {
		return out, nil // with none, the store would give all
	}
	states, err := s.store.InboxStates(ctx, keys...)
	for _, st := range states {
		out[st.Inbox] = viewInbox(st)
	}
	return out, err
}

type inboxOut struct{ Body InboxView }

func (s *server) getInbox(ctx context.Context, c *call, in *ByWebhook) (*inboxOut, error) {
	if _, err := s.endpoint(ctx, c, in.ID); err != nil {
		return nil, err
	}
	st, err := s.e.InboxState(ctx, in.ID)
	if err != nil {
		return nil, err
	}
	return &inboxOut{viewInbox(st)}, nil
}

const toPull = "pull"

func target(e *surehook.Endpoint) string {
	if e.Pulled() {
		return toPull
	}
	return "webhook"
}

// missing refuses what doesn't go with a webhook's target.
func missing(b *WebhookInput) error {
	pull := b.Target == toPull
	switch {
	case !pull && b.URL == "":
		return surehook.Invalid("url", "is required")
	case !pull && b.SessionID != "":
		return surehook.Invalid("session_id", "requires target to be pull")
	case !pull && b.Urgency != "":
		return surehook.Invalid("urgency", "requires target to be pull")
	}
	return nil
}
