package svix

import (
	"cmp"
	"context"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/engine"
	"github.com/surehook/surehook/internal/core/event/svixid"
	"github.com/surehook/surehook/internal/core/messagelog"
	"github.com/surehook/surehook/internal/core/secret/credential"
	"github.com/surehook/surehook/internal/core/storage"
	"github.com/surehook/surehook/internal/service/access"
	"github.com/surehook/surehook/internal/service/history"
	"github.com/surehook/surehook/internal/service/operation"
)

var errNoAttempt = surehook.Errorf(surehook.NotFound, "no such attempt")

// MessageAttempt is an attempt as the Svix API shows it.
type MessageAttempt struct {
	ID, EndpointID, URL string
	Response            string // or why there was none
	HTTPStatus          int
	Succeeded, Manual   bool
	CreatedAt           time.Time
	Duration            time.Duration
	Event               *surehook.Event
}

func messageAttemptID(a *messagelog.Attempt) string { return svixid.FromNative(svixid.Attempt, a.ID) }

func (s *Service) viewMessageAttempt(ctx context.Context, c *access.Principal, a *messagelog.Attempt) MessageAttempt {
	v := MessageAttempt{ID: messageAttemptID(a), EndpointID: a.EndpointID, URL: engine.SentURL(&a.Attempt), HTTPStatus: a.HTTPStatus,
		Succeeded: a.Status == surehook.AttemptSucceeded, Manual: engine.Manual(&a.Attempt), CreatedAt: a.CreatedAt, Duration: a.Duration, Event: a.Event}
	if ep := s.e.Endpoint(a.EndpointKey); ep != nil {
		masked := credential.MaskURL(ep.URL)
		if v.URL = cmp.Or(v.URL, masked); v.URL == masked {
			v.URL, _ = credential.Display(ep.URL, nil, c.EditsEndpoints())
		}
	}
	access.DescribeEvent(&a.Attempt, a.Event)
	switch native := history.ViewAttempt(ctx, s.policy, c, &a.Attempt); {
	case string(a.Response) == messagelog.Expunged, a.Event.Erased && a.HTTPStatus != 0:
		v.Response = messagelog.Expunged
	case a.HTTPStatus == 0:
		v.Response = string(cmp.Or(native.Message, native.Error))
	default:
		v.Response = string(native.Response) + string(native.ResponseBase64)
	}
	return v
}

func (s *Service) attemptKey(ctx context.Context, q messagelog.Search, id string) (int64, error) {
	native, ok := svixid.ToULID(svixid.Attempt, id)
	if !ok {
		return 0, errNoAttempt
	}
	return s.store.AttemptKey(ctx, q, native)
}

// ListMessageAttempts lists the attempts of a message, of an endpoint, or of both.
func (s *Service) ListMessageAttempts(ctx context.Context, c *access.Principal, in MessageQuery) (*MessagePage[MessageAttempt], error) {
	at, err := s.beginMessages(ctx, c, operation.ListMessageAttempts, &in, in.MessagePath)
	if err != nil {
		return nil, err
	}
	q := s.messageSearch(c, at, &in)
	if in.Iterator != "" {
		if q.Cursor, err = s.attemptKey(ctx, q, in.Iterator); err != nil {
			return nil, iteratorError(err)
		}
	}
	found, err := s.store.MessageAttempts(ctx, q)
	if err != nil {
		return nil, err
	}
	if in.Payloads {
		if err := loadPayloads(ctx, s, c, found.Rows, func(a *messagelog.Attempt) *surehook.Event { return a.Event }); err != nil {
			return nil, err
		}
	}
	return messagePage(q, found, messageAttemptID, func(a *messagelog.Attempt) (MessageAttempt, int) {
		return s.viewMessageAttempt(ctx, c, a), len(a.Event.Data)
	}), nil
}

func (s *Service) beginAttempt(ctx context.Context, c *access.Principal, op *operation.Spec, in MessagePath) (messageScope, *messagelog.Attempt, error) {
	at, err := s.beginMessages(ctx, c, op, &in, in)
	if err != nil {
		return at, nil, err
	}
	q := s.messageSearch(c, at, &MessageQuery{})
	key, err := s.attemptKey(ctx, q, in.Attempt)
	if err != nil {
		return at, nil, err
	}
	q.Cursor = key + 1
	found, err := s.store.MessageAttempts(ctx, q)
	if err != nil || len(found.Rows) == 0 || found.Rows[0].Key != key {
		return at, nil, cmp.Or(err, error(errNoAttempt))
	}
	return at, found.Rows[0], nil
}

// GetMessageAttempt returns one attempt of a message.
func (s *Service) GetMessageAttempt(ctx context.Context, c *access.Principal, in MessagePath) (MessageAttempt, error) {
	_, a, err := s.beginAttempt(ctx, c, operation.GetMessageAttempt, in)
	if err != nil {
		return MessageAttempt{}, err
	}
	return s.viewMessageAttempt(ctx, c, a), nil
}

// ExpungeResponse erases the response to one attempt.
func (s *Service) ExpungeResponse(ctx context.Context, c *access.Principal, in MessagePath) error {
	at, a, err := s.beginAttempt(ctx, c, operation.ExpungeResponse, in)
	if err != nil {
		return err
	}
	entry := c.Audit(s.now(), "event.erase", at.event.ID, `{"response":"`+a.ID+`"}`)
	entry.Tenant = at.app.ID
	if err := s.store.ExpungeResponse(ctx, &a.Attempt, entry); err != nil {
		return err
	}
	return s.store.Scrub(ctx)
}

// AttemptCounts is the result of CountAttempts.
type AttemptCounts struct {
	storage.StatsBucket
	Unattempted int64 // deliveries that wait for their first attempt, up to MaxPendingCount
	Canceled    int64 // deliveries, with the same limit
}

// CountAttempts sums an endpoint's attempts between After and Before, for up to 28 days.
func (s *Service) CountAttempts(ctx context.Context, c *access.Principal, in MessageQuery) (sum AttemptCounts, err error) {
	const longest = 28 * 24 * time.Hour
	at, err := s.beginMessages(ctx, c, operation.CountAttempts, &in, in.MessagePath)
	if err != nil {
		return sum, err
	}
	until := cmp.Or(in.Before, s.now().Add(time.Millisecond))
	since := cmp.Or(in.After, until.Add(-longest))
	switch span := until.Sub(since); {
	case span > longest+time.Hour || span < 0 && !in.Before.IsZero(): // the hour allows for the caller's clock
		return sum, surehook.Invalid("query.since", "must be 0 to 28 days before until")
	case span <= 0:
		return sum, nil
	}
	buckets, err := s.store.AttemptStats(ctx, storage.StatsFilter{Endpoint: at.endpoint.Key}, since, until, 2*longest)
	if err != nil {
		return sum, err
	}
	sum.StatsBucket = buckets[0]
	search := messagelog.Search{Endpoint: at.endpoint.Key, After: since, Before: until, ScanLimit: history.MaxPendingCount, HideScheduled: !c.SeesScheduled()}
	if sum.Unattempted, err = s.store.CountUnattempted(ctx, search); err != nil {
		return sum, err
	}
	sum.Canceled, err = s.store.CountCanceled(ctx, search)
	return sum, err
}
