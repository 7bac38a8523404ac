package history

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/engine"
	"github.com/surehook/surehook/internal/service/access"
	"github.com/surehook/surehook/internal/service/apitypes"
	"github.com/surehook/surehook/internal/service/idempotency"
	"github.com/surehook/surehook/internal/service/operation"
	"github.com/surehook/surehook/internal/service/paging"
)

// DeadLetterView is a delivery that has failed permanently.
type DeadLetterView struct {
	ID         string              `json:"id" doc:"The object's ID."`
	EventID    string              `json:"event_id" doc:"The event's ID."`
	EventType  string              `json:"event_type" doc:"The event's type."`
	TenantID   string              `json:"tenant_id,omitempty" doc:"The event's tenant, if it has one."`
	WebhookID  string              `json:"webhook_id" doc:"The endpoint's ID."`
	Error      apitypes.NullString `json:"error" doc:"The error code that ended the delivery."`
	HTTPStatus int                 `json:"http_status" doc:"The last attempt's response status, or 0."`
	Attempts   int                 `json:"attempts" doc:"The number of attempts."`
	CreatedAt  apitypes.Timestamp  `json:"created_at" doc:"When the delivery failed."`

	WebhookDeleted bool `json:"webhook_deleted,omitempty" doc:"Whether the endpoint has been deleted. The delivery can then only be discarded."`

	Data json.RawMessage `json:"data,omitempty" doc:"The event data, if requested with data=true and not erased, expired or hidden from the caller."`
}

func viewDead(d *surehook.DeadLetter) DeadLetterView {
	return DeadLetterView{ID: deadID(d.Key), EventID: d.EventID, EventType: d.EventType, WebhookID: d.EndpointID, Error: apitypes.NullString(d.Code),
		TenantID: d.EventTenant, HTTPStatus: d.HTTPStatus, Attempts: d.Attempts, CreatedAt: apitypes.Timestamp(d.CreatedAt), WebhookDeleted: d.EndpointDeleted}
}

func deadID(key int64) string { return fmt.Sprintf("ded_%d", key) }

func deadKey(id string) int64 {
	var key int64
	if _, err := fmt.Sscanf(id, "ded_%d", &key); err != nil || deadID(key) != id {
		return 0
	}
	return key
}

// ListDeadLettersRequest is the input of ListDeadLetters.
type ListDeadLettersRequest struct {
	paging.Listing
	WebhookID string    `query:"webhook_id" doc:"Only results for this endpoint."`
	TenantID  string    `query:"tenant_id" doc:"Only results for this tenant."`
	Since     time.Time `query:"since" doc:"Only dead letters created at or after this time."`
	Until     time.Time `query:"until" doc:"Only dead letters created before this time."`
	Data      bool      `query:"data" doc:"Whether to include event data. This limits a page to 50 items, and ends it after 16 MiB of data."`
}

// deadWithData limits the size of a page that includes the events' data.
const deadWithData = 50

// ListDeadLetters lists dead letters.
func (s *Service) ListDeadLetters(ctx context.Context, c *access.Principal, in ListDeadLettersRequest) (*paging.List[DeadLetterView], error) {
	p, err := s.gate.BeginList(c, operation.ListDeadLetters, &in, "dead-letters")
	if err != nil {
		return nil, err
	}
	f, err := s.deadLetterFilter(ctx, c, &in)
	if err != nil {
		return nil, err
	}
	if in.Data {
		p.Limit = min(p.Limit, deadWithData+1)
	}
	rows, err := s.store.ListDeadLetters(ctx, f, p)
	if err != nil {
		return nil, err
	}
	var keys []int64
	if in.Data {
		for _, d := range rows[:min(len(rows), p.Limit-1)] {
			forbidden, err := s.policy.DataForbidden(ctx, c, d.EventType, d.EventPartner)
			if err != nil {
				return nil, err
			}
			if !forbidden {
				keys = append(keys, d.EventKey)
			}
		}
	}
	data, err := Payloads(ctx, s.store, keys, access.MaxPageData)
	if err != nil {
		return nil, err
	}
	p.Limit = min(p.Limit, lettersThatFit(rows, data)+1)
	return paging.NewList("dead-letters", p, rows, func(d surehook.DeadLetter) int64 { return d.Key },
		func(d surehook.DeadLetter) (DeadLetterView, bool) {
			v := viewDead(&d)
			v.Data = (&surehook.Event{Data: data[d.EventKey]}).Content()
			return v, c.SeesStatus(d.EventSchedule)
		}), nil
}

// deadLetterFilter limits a request's filter to what the caller may see.
func (s *Service) deadLetterFilter(ctx context.Context, c *access.Principal, in *ListDeadLettersRequest) (f surehook.DeadLetterFilter, err error) {
	f = surehook.DeadLetterFilter{For: c.Viewer(), Since: in.Since, Until: in.Until}
	if f.Tenant, err = c.Scope(in.TenantID); err != nil {
		return f, err
	}
	ep, err := s.policy.EndpointFilter(ctx, c, in.WebhookID)
	if err != nil {
		return f, err
	}
	f.Endpoint = ep.Key
	return f, nil
}

// lettersThatFit counts the dead letters up to the one with which their data reaches MaxPageData.
func lettersThatFit(rows []surehook.DeadLetter, data map[int64][]byte) int {
	size := 0
	for i, d := range rows {
		size += len(data[d.EventKey])
		if size >= access.MaxPageData {
			return i + 1
		}
	}
	return len(rows)
}

// GetDeadLetter returns a dead letter.
func (s *Service) GetDeadLetter(ctx context.Context, c *access.Principal, in apitypes.ByID) (*DeadLetterView, error) {
	if err := s.gate.Begin(c, operation.GetDeadLetter, &in); err != nil {
		return nil, err
	}
	d, err := s.policy.DeadLetter(ctx, c, deadKey(in.ID))
	if err != nil {
		return nil, err
	}
	return new(viewDead(d)), nil
}

// DeadLettersRequest names dead letters to replay or discard.
type DeadLettersRequest struct {
	apitypes.Idempotency
	Body struct {
		IDs []string `json:"ids" minItems:"1" maxItems:"100" doc:"The IDs of the dead letters."`
	} `nameHint:"IdsInBody"`
}

// letters reads the dead letters that a request names. It fails if one is missing.
func (s *Service) letters(ctx context.Context, c *access.Principal, ids []string) ([]*surehook.DeadLetter, error) {
	out := make([]*surehook.DeadLetter, len(ids))
	for i, id := range ids {
		d, err := s.policy.DeadLetter(ctx, c, deadKey(id))
		if surehook.CodeOf(err) == surehook.NotFound && err != nil {
			return nil, surehook.Invalid(fmt.Sprintf("ids[%d]", i), "is not the ID of an existing dead letter")
		}
		if err != nil {
			return nil, err
		}
		out[i] = d
	}
	return out, nil
}

// batchOf is one endpoint's part of a request.
type batchOf struct {
	hook string
	keys []int64
	at   []int // their positions in the request
}

func (b *batchOf) path(i int) string { return fmt.Sprintf("ids[%d]", b.at[min(i, len(b.at)-1)]) }

// refusal adds the path of the batch's first ID to an error about its endpoint, so that a client can tell which IDs to leave out.
func (b *batchOf) refusal(err error) error {
	e, ok := errors.AsType[*surehook.Error](err)
	if !ok || e.Code != surehook.Conflict && e.Code != surehook.NotFound {
		return err
	}
	return &surehook.Error{Code: e.Code, Message: e.Message, Fields: []surehook.FieldError{{Path: b.path(0), Message: b.hook + ": " + e.Message}}}
}

func byHook(letters []*surehook.DeadLetter) []*batchOf {
	var out []*batchOf
	found := make(map[string]*batchOf)
	for i, d := range letters {
		b := found[d.EndpointID]
		if b == nil {
			b = &batchOf{hook: d.EndpointID}
			found[d.EndpointID], out = b, append(out, b)
		}
		if !slices.Contains(b.keys, d.EventKey) {
			b.keys, b.at = append(b.keys, d.EventKey), append(b.at, i)
		}
	}
	return out
}

// ReplayDeadLetters replays dead letters.
func (s *Service) ReplayDeadLetters(ctx context.Context, c *access.Principal, in DeadLettersRequest) (*Queued, error) {
	if err := s.gate.Begin(c, operation.ReplayDeadLetters, &in); err != nil {
		return nil, err
	}
	return idempotency.Do(ctx, s.saved, c, "replayDead", in.IdempotencyKey, in.Body, func() (*Queued, error) {
		letters, err := s.letters(ctx, c, in.Body.IDs)
		if err != nil {
			return nil, err
		}
		for i, d := range letters {
			if !c.SeesPartner(d.EventPartner) {
				return nil, surehook.Invalid(fmt.Sprintf("ids[%d]", i), "cannot be replayed: "+skipMessages[skipOtherPartner])
			}
			if err := s.policy.PermitTypes(ctx, c, []string{d.EventType}); err != nil {
				return nil, err
			}
		}
		batches := byHook(letters)
		for _, b := range batches { // check every endpoint before anything is queued
			if _, err := s.e.CheckReplay(ctx, engine.EventReplay{Endpoint: b.hook, Keys: b.keys, Path: b.path, Failed: true}); err != nil {
				return nil, b.refusal(err)
			}
		}
		var sum engine.ReplayReceipt
		for _, b := range batches {
			r, err := s.e.ReplayEvents(ctx, engine.EventReplay{Endpoint: b.hook, Keys: b.keys, Path: b.path, Failed: true}, c.Actor())
			if err != nil {
				return nil, err
			}
			sum.Queued += r.Queued
			sum.InProgress += r.InProgress
			sum.Filtered += r.Filtered
		}
		q := queued(sum)
		if len(letters) == 1 {
			s.prioritizeLetter(ctx, c, letters[0], q)
		}
		return q, nil
	})
}

// DiscardResult counts discarded dead letters.
type DiscardResult struct {
	Discarded int `json:"discarded" doc:"The number of dead letters discarded."`
}

// DiscardDeadLetters discards dead letters.
func (s *Service) DiscardDeadLetters(ctx context.Context, c *access.Principal, in DeadLettersRequest) (*DiscardResult, error) {
	if err := s.gate.Begin(c, operation.DiscardDeadLetters, &in); err != nil {
		return nil, err
	}
	return idempotency.Do(ctx, s.saved, c, "discardDead", in.IdempotencyKey, in.Body, func() (*DiscardResult, error) {
		letters, err := s.letters(ctx, c, in.Body.IDs)
		if err != nil {
			return nil, err
		}
		keys := apitypes.MapSlice(letters, func(d *surehook.DeadLetter) int64 { return d.Key })
		n, err := s.store.DiscardDeadLetters(ctx, keys, c.Audit(s.now(), "dead_letter.discard", "", fmt.Sprintf(`{"dead_letters":%d}`, len(keys))))
		return &DiscardResult{Discarded: n}, err
	})
}
