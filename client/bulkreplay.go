package client

import (
	"context"
	"net/http"
	"slices"
	"time"
)

// BulkReplay is the result of ReplayMatchingDeadLetters.
type BulkReplay struct {
	Queued     int              `json:"queued"`
	InProgress int              `json:"in_progress"`
	Skipped    []SkippedLetters `json:"skipped,omitempty"`

	// NextCursor is the API's cursor of the remaining dead letters, if an error ended the replay early.
	NextCursor string `json:"next_cursor,omitempty"`
}

// SkippedLetters counts an endpoint's dead letters that were not replayed for one reason.
type SkippedLetters struct {
	WebhookID string `json:"webhook_id"`
	Reason    string `json:"reason"` // such as event_erased or endpoint_disabled
	Message   string `json:"message"`
	Count     int    `json:"count"`
}

// ReplayMatchingDeadLetters replays all dead letters that match f and can be replayed, each
// endpoint's oldest events first. It ignores f.Data and f.Page. It may make several requests,
// and returns the results so far with an error. If progress is not nil, it gets those results
// after each request but the last.
func (c *Client) ReplayMatchingDeadLetters(ctx context.Context, f DeadLetterFilter, progress func(BulkReplay)) (BulkReplay, error) {
	in := struct {
		WebhookID string    `json:"webhook_id,omitempty"`
		TenantID  string    `json:"tenant_id,omitempty"`
		Since     time.Time `json:"since,omitzero"`
		Until     time.Time `json:"until,omitzero"`
		Cursor    string    `json:"cursor,omitempty"`
	}{WebhookID: f.WebhookID, TenantID: f.TenantID, Since: f.Since, Until: f.Until}
	var total BulkReplay
	for {
		step, err := send[BulkReplay](ctx, c, http.MethodPost, "/v1/dead-letters/bulk-replay", in)
		if err != nil {
			return total, err
		}
		total.add(step)
		if step.NextCursor == "" {
			return total, nil
		}
		if progress != nil {
			progress(total)
		}
		in.Cursor = step.NextCursor
	}
}

func (r *BulkReplay) add(step BulkReplay) {
	r.NextCursor = step.NextCursor
	r.Queued += step.Queued
	r.InProgress += step.InProgress
	for _, s := range step.Skipped {
		i := slices.IndexFunc(r.Skipped, func(x SkippedLetters) bool { return x.WebhookID == s.WebhookID && x.Reason == s.Reason })
		if i < 0 {
			r.Skipped = append(r.Skipped, s)
			continue
		}
		r.Skipped[i].Count += s.Count
	}
}
