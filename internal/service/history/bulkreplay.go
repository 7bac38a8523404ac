package history

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/engine"
	"github.com/surehook/surehook/internal/core/storage"
	"github.com/surehook/surehook/internal/service/access"
	"github.com/surehook/surehook/internal/service/apitypes"
	"github.com/surehook/surehook/internal/service/idempotency"
	"github.com/surehook/surehook/internal/service/operation"
)

// One request replays at most bulkReplayStep dead letters, and stops looking for matches
// after bulkReplayScans scans of that size.
const (
	bulkReplayStep  = 500
	bulkReplayScans = 40
)

// BulkReplayInput selects dead letters. Without any field, it selects all that the caller may see.
type BulkReplayInput struct {
	IDs       []string  `json:"ids,omitempty" minItems:"1" maxItems:"100" doc:"The IDs of the dead letters. Cannot be combined with other fields."`
	WebhookID *string   `json:"webhook_id,omitempty" minLength:"1" maxLength:"200" doc:"Only dead letters of this endpoint."`
	TenantID  *string   `json:"tenant_id,omitempty" minLength:"1" maxLength:"256" doc:"Only dead letters of this tenant's events."`
	Since     time.Time `json:"since,omitzero" required:"false" doc:"Only dead letters created at or after this time."`
	Until     time.Time `json:"until,omitzero" required:"false" doc:"Only dead letters created before this time."`
	Cursor    string    `json:"cursor,omitempty" maxLength:"64" doc:"The next_cursor of the previous response."`
}

// BulkReplayRequest is the input of BulkReplayDeadLetters.
type BulkReplayRequest struct {
	apitypes.Idempotency
	Body BulkReplayInput
}

// BulkReplayResult is the result of one step of a bulk replay.
type BulkReplayResult struct {
	Queued     int                 `json:"queued" doc:"The number of deliveries queued."`
	InProgress int                 `json:"in_progress" doc:"The number of deliveries skipped because an attempt is in progress."`
	Skipped    []SkippedLetters    `json:"skipped" doc:"The dead letters that cannot be replayed, by endpoint and reason. They stay in the list."`
	Next       apitypes.NullString `json:"next_cursor" doc:"If not null, repeat the request with this cursor to continue."`
}

// SkippedLetters counts an endpoint's dead letters that were not replayed for one reason.
type SkippedLetters struct {
	WebhookID string `json:"webhook_id" doc:"The endpoint's ID. Empty for not_found."`
	Reason    string `json:"reason" doc:"One of event_erased, event_canceled, event_expired, test_event, not_subscribed, filtered, forbidden, other_partner, endpoint_disabled, endpoint_deleted or not_found. More values may be added."`
	Message   string `json:"message" doc:"A description of the reason."`
	Count     int    `json:"count" doc:"The number of dead letters."`
}

const (
	skipNotFound     engine.SkipReason = "not_found"
	skipOtherPartner engine.SkipReason = "other_partner"
)

var skipMessages = map[engine.SkipReason]string{
	engine.SkipErased:           "the event's data was erased",
	engine.SkipExpired:          "the event is past the replay window",
	engine.SkipTest:             "test events cannot be replayed",
	engine.SkipUnsubscribed:     "the endpoint is not subscribed to the event",
	engine.SkipFiltered:         "the event does not match the endpoint's filter",
	engine.SkipForbidden:        "the event's type requires a permission that you do not have",
	engine.SkipEndpointDisabled: "the endpoint is disabled",
	engine.SkipEndpointDeleted:  "the endpoint was deleted",
	skipOtherPartner:            "the event is from before the tenant moved to your partner",
	skipNotFound:                "the dead letter does not exist, or was already replayed or discarded",
}

// BulkReplayDeadLetters replays the selected dead letters that can be replayed, each
// endpoint's oldest events first, and reports the others.
func (s *Service) BulkReplayDeadLetters(ctx context.Context, c *access.Principal, in BulkReplayRequest) (*BulkReplayResult, error) {
	if err := s.gate.Begin(c, operation.BulkReplayDeadLetters, &in); err != nil {
		return nil, err
	}
	return idempotency.Do(ctx, s.saved, c, "bulkReplayDead", in.IdempotencyKey, in.Body, func() (*BulkReplayResult, error) {
		selection := s.lettersByFilter
		if in.Body.IDs != nil {
			selection = s.lettersByID
		}
		selected, err := selection(ctx, c, &in.Body)
		if err != nil {
			return nil, err
		}
		permitted := func(eventType string) (bool, error) {
			forbidden, err := s.policy.TypeForbidden(ctx, c, eventType)
			return !forbidden, err
		}
		found := len(selected.letters)
		letters := slices.DeleteFunc(selected.letters, func(d surehook.DeadLetter) bool { return !c.SeesPartner(d.EventPartner) })
		receipt, err := s.e.ReplayDeadLetters(ctx, letters, permitted, c.Actor())
		if err != nil {
			return nil, err
		}
		if len(in.Body.IDs) == 1 && receipt.Queued == 1 {
			s.prioritizeLetter(ctx, c, &letters[0], &Queued{Queued: 1})
		}
		if hidden := found - len(letters); hidden > 0 {
			receipt.Skipped = append(receipt.Skipped, engine.SkippedLetters{Reason: skipOtherPartner, Count: hidden})
		}
		if selected.missing > 0 {
			receipt.Skipped = append(receipt.Skipped, engine.SkippedLetters{Reason: skipNotFound, Count: selected.missing})
		}
		out := &BulkReplayResult{Queued: receipt.Queued, InProgress: receipt.InProgress, Skipped: []SkippedLetters{}, Next: apitypes.NullString(formatPosition(selected.next))}
		for _, skipped := range receipt.Skipped {
			out.Skipped = append(out.Skipped, SkippedLetters{WebhookID: skipped.WebhookID, Reason: string(skipped.Reason),
				Message: skipMessages[skipped.Reason], Count: skipped.Count})
		}
		return out, nil
	})
}

type selectedLetters struct {
	letters []surehook.DeadLetter
	missing int // IDs that name no dead letter
	next    storage.DeadLetterPosition
}

func (s *Service) lettersByID(ctx context.Context, c *access.Principal, in *BulkReplayInput) (out selectedLetters, err error) {
	if len(in.IDs) == 0 {
		return out, surehook.Invalid("ids", "must not be empty")
	}
	if in.WebhookID != nil || in.TenantID != nil || !in.Since.IsZero() || !in.Until.IsZero() || in.Cursor != "" {
		return out, surehook.Invalid("ids", "cannot be combined with other fields")
	}
	for _, id := range in.IDs {
		switch d, err := s.policy.DeadLetter(ctx, c, deadKey(id)); {
		case err == nil:
			out.letters = append(out.letters, *d)
		case surehook.CodeOf(err) == surehook.NotFound:
			out.missing++
		default:
			return out, err
		}
	}
	return out, nil
}

func (s *Service) lettersByFilter(ctx context.Context, c *access.Principal, in *BulkReplayInput) (out selectedLetters, err error) {
	list := ListDeadLettersRequest{Since: in.Since, Until: in.Until}
	apitypes.Assign(&list.WebhookID, in.WebhookID)
	apitypes.Assign(&list.TenantID, in.TenantID)
	f, err := s.deadLetterFilter(ctx, c, &list)
	if err != nil {
		return out, err
	}
	if out.next, err = parsePosition(in.Cursor); err != nil {
		return out, err
	}
	for range bulkReplayScans {
		if out.letters, out.next, err = s.store.ScanDeadLetters(ctx, f, out.next, bulkReplayStep); err != nil {
			return out, err
		}
		if len(out.letters) > 0 || out.next == (storage.DeadLetterPosition{}) {
			break
		}
	}
	return out, nil
}

const positionFormat = "replay-%x-%x"

func formatPosition(p storage.DeadLetterPosition) string {
	if p == (storage.DeadLetterPosition{}) {
		return ""
	}
	return fmt.Sprintf(positionFormat, p.Endpoint, p.Event)
}

func parsePosition(text string) (p storage.DeadLetterPosition, err error) {
	_, _ = fmt.Sscanf(text, positionFormat, &p.Endpoint, &p.Event) // the round trip detects any error
	if formatPosition(p) != text {
		return p, surehook.Invalid("cursor", "must be the next_cursor of an earlier response")
	}
	return p, nil
}
