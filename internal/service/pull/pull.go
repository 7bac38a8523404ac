package pull

import (
	"context"
	"errors"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/engine"
	"github.com/surehook/surehook/internal/core/storage"
	"github.com/surehook/surehook/internal/service/access"
	"github.com/surehook/surehook/internal/service/apitypes"
	"github.com/surehook/surehook/internal/service/operation"
)

// Options controls how an inbox is read.
type Options struct {
	Cursor string `query:"cursor" maxLength:"64" doc:"The cursor of the last event you processed. Acknowledges that event and all earlier ones, and returns the events after it. If omitted, reading starts at the first unacknowledged event."`
	From   string `query:"from" maxLength:"64" doc:"Like cursor, but acknowledges nothing. Use it to read ahead."`
	Limit  int    `query:"limit" minimum:"1" maximum:"1000" default:"100" doc:"The maximum number of events to return. A page is also limited to about 1 MiB."`
	Wait   int    `query:"wait" minimum:"0" maximum:"60" doc:"Seconds to wait for an event if the inbox is empty."`
	Stream bool   // return a Stream instead of a page
}

func (in *Options) request() engine.PullRequest {
	return engine.PullRequest{Cursor: in.Cursor, From: in.From, Limit: in.Limit, Wait: time.Duration(in.Wait) * time.Second}
}

// Result is a page of an inbox, or the Stream that was requested.
type Result struct {
	Page   engine.PullPage
	Stream *Stream
}

// pullFunc reads an inbox.
type pullFunc func(ctx context.Context, req engine.PullRequest) (engine.PullPage, error)

// WebhookRequest is the input of PullWebhook.
type WebhookRequest struct {
	apitypes.ByWebhook
	Options
}

// PullWebhook pulls an endpoint's events.
func (s *Service) PullWebhook(ctx context.Context, c *access.Principal, in WebhookRequest) (*Result, error) {
	ep, err := s.gate.BeginWebhook(ctx, c, operation.PullEvents, &in, in.ID)
	if err != nil {
		return nil, err
	}
	return s.serveInbox(ctx, c, inboxRef{key: ep.Inbox, tenant: ep.Tenant}, &in.Options, func(ctx context.Context, req engine.PullRequest) (engine.PullPage, error) {
		return s.e.Pull(ctx, in.ID, req)
	})
}

// permitted refuses pages with events whose type requires a permission that the key
// lacks. Reading does not acknowledge a page, so the events remain for another key.
func (s *Service) permitted(c *access.Principal, pull pullFunc) pullFunc {
	return func(ctx context.Context, req engine.PullRequest) (engine.PullPage, error) {
		page, err := pull(ctx, req)
		if err != nil {
			return page, err
		}
		for i := range page.Items {
			if typ := page.Items[i].Type; i == 0 || typ != page.Items[i-1].Type {
				if err := s.policy.PermitTypes(ctx, c, []string{typ}); err != nil {
					return engine.PullPage{}, err
				}
			}
		}
		return page, nil
	}
}

// inboxRef names an inbox, and its tenant if it has one.
type inboxRef struct {
	key    int64
	tenant string
}

// withinPartner restricts a partner's key to the events that its partner may read. It also
// ends a stream or a wait once the tenant has moved to another partner.
func withinPartner(c *access.Principal, tenant string, pull pullFunc) pullFunc {
	partner := c.InboxPartner(tenant)
	if partner == "" {
		return pull
	}
	return func(ctx context.Context, req engine.PullRequest) (engine.PullPage, error) {
		req.Partner = partner
		page, err := pull(ctx, req)
		if !c.Sees(tenant) {
			return engine.PullPage{}, surehook.Errorf(surehook.NotFound, "no such inbox")
		}
		return page, err
	}
}

// serveInbox returns a page or a stream.
func (s *Service) serveInbox(ctx context.Context, c *access.Principal, inbox inboxRef, in *Options, pull pullFunc) (*Result, error) {
	pull = s.permitted(c, s.whileActive(c, withinPartner(c, inbox.tenant, pull)))
	if in.Stream || in.Wait > 0 {
		release, err := s.gate.AddReader(c.Account(), inbox.key)
		if err != nil {
			return nil, err
		}
		if in.Stream {
			return &Result{Stream: &Stream{s: s, caller: c, req: in.request(), pull: pull, release: release}}, nil
		}
		defer release()
	}
	page, err := s.pullUntilClosing(ctx, in.request(), pull)
	if err != nil {
		return nil, err
	}
	return &Result{Page: page}, nil
}

// pullUntilClosing reads a page, and ends the wait for an event when the server stops.
func (s *Service) pullUntilClosing(ctx context.Context, req engine.PullRequest, pull pullFunc) (engine.PullPage, error) {
	waiting, cancel := s.untilClosing(ctx)
	defer cancel()
	page, err := pull(waiting, req)
	if !s.isClosing() || !errors.Is(err, context.Canceled) {
		return page, err
	}
	if page.Next != "" {
		return page, nil // only the wait was interrupted
	}
	// The acknowledgment or the query was interrupted, and the response needs both.
	req.Wait = 0
	return pull(ctx, req)
}

// untilClosing returns a context that also ends when the server stops taking requests.
func (s *Service) untilClosing(ctx context.Context) (context.Context, context.CancelFunc) {
	ctx, cancel := context.WithCancel(ctx)
	stop := context.AfterFunc(s.closing, cancel)
	return ctx, func() { stop(); cancel() }
}

func (s *Service) isClosing() bool { return s.closing.Err() != nil }

// AckWebhookRequest is the input of AckWebhook.
type AckWebhookRequest struct {
	apitypes.ByWebhook
	Body struct {
		Cursor string `json:"cursor" maxLength:"64" doc:"The cursor of the last event to acknowledge."`
	} `nameHint:"AckWebhookInBody"`
}

// AckResult counts acknowledged events.
type AckResult struct {
	Acknowledged int `json:"acknowledged" doc:"The number of newly acknowledged events."`
}

func acked(n int, err error) (*AckResult, error) {
	if err != nil {
		return nil, err
	}
	return &AckResult{Acknowledged: n}, nil
}

// AckWebhook acknowledges an endpoint's events.
func (s *Service) AckWebhook(ctx context.Context, c *access.Principal, in AckWebhookRequest) (*AckResult, error) {
	ep, err := s.gate.BeginWebhook(ctx, c, operation.AckEvents, &in, in.ID)
	if err != nil {
		return nil, err
	}
	return acked(s.e.Acknowledge(ctx, in.ID, engine.AckRequest{Cursor: in.Body.Cursor, Partner: c.InboxPartner(ep.Tenant)}))
}

// InboxView is the size of an inbox.
type InboxView struct {
	Events   int64              `json:"events" doc:"The number of unacknowledged events. Can lag by a few seconds."`
	Bytes    int64              `json:"bytes" doc:"The total size of the events' data."`
	OldestAt apitypes.Timestamp `json:"oldest_at" doc:"When the oldest event was accepted."`
	Dropped  int64              `json:"dropped" doc:"The total number of events dropped unread because of retention, erasure or the inbox limit."`
}

func viewInbox(st surehook.InboxState) InboxView {
	return InboxView{Events: st.Events, Bytes: st.Bytes, OldestAt: apitypes.Timestamp(st.Oldest), Dropped: st.Dropped}
}

// Inboxes returns the sizes of inboxes, by their keys.
func Inboxes(ctx context.Context, store storage.Inboxes, keys []int64) (map[int64]InboxView, error) {
	out := make(map[int64]InboxView, len(keys))
	if len(keys) == 0 {
		return out, nil // without keys, the store would return every inbox
	}
	states, err := store.InboxStates(ctx, keys...)
	for _, st := range states {
		out[st.Inbox] = viewInbox(st)
	}
	return out, err
}

// GetInbox returns an endpoint's inbox size.
func (s *Service) GetInbox(ctx context.Context, c *access.Principal, in apitypes.ByWebhook) (*InboxView, error) {
	if _, err := s.gate.BeginWebhook(ctx, c, operation.GetInbox, &in, in.ID); err != nil {
		return nil, err
	}
	st, err := s.e.InboxState(ctx, in.ID)
	if err != nil {
		return nil, err
	}
	return new(viewInbox(st)), nil
}

// whileActive ends a long poll or a stream as soon as the caller's tenant is suspended.
func (s *Service) whileActive(c *access.Principal, pull pullFunc) pullFunc {
	if c.Tenant() == "" {
		return pull
	}
	return func(ctx context.Context, req engine.PullRequest) (engine.PullPage, error) {
		active, cancel := s.e.UntilSuspended(ctx, c.Tenant())
		defer cancel()
		page, err := pull(active, req)
		if active.Err() != nil && ctx.Err() == nil {
			return engine.PullPage{}, access.ErrTenantSuspended
		}
		return page, err
	}
}

// EndWaits ends long polls and streams, because the server is about to stop.
func (s *Service) EndWaits() { s.close() }
