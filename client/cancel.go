package client

import (
	"context"
	"net/http"
	"time"
)

// Cancellation selects the pending deliveries that match all of its filters. It needs at least
// one of IDs, TenantID, WebhookID, Type, Since and Until.
type Cancellation struct {
	IDs          []string  `json:"ids,omitzero"` // of up to 100 events
	TenantID     string    `json:"tenant_id,omitempty"`
	WebhookID    string    `json:"webhook_id,omitempty"`
	Type         string    `json:"type,omitempty"`         // a name, or a prefix such as order.*
	Since        time.Time `json:"since,omitzero"`         // accepted at or after
	Until        time.Time `json:"until,omitzero"`         // accepted before
	Unsubscribed bool      `json:"unsubscribed,omitempty"` // only those that WebhookID no longer subscribes to
	DryRun       bool      `json:"dry_run,omitempty"`
	Cursor       string    `json:"cursor,omitempty"` // the NextCursor of an earlier result
}

// CanceledDeliveries is the result of CancelDeliveries.
type CanceledDeliveries struct {
	Canceled int `json:"canceled"`
	// InFlight counts other deliveries, whose request has no result yet. Each is delivered if that request succeeds.
	InFlight    int  `json:"in_flight"`
	AlreadySent int  `json:"already_sent"`
	MoreSent    bool `json:"more_sent,omitempty"` // AlreadySent is a lower bound

	// NextCursor is the API's cursor of the remaining deliveries, if an error ended the cancellation early.
	NextCursor string `json:"next_cursor,omitempty"`
}

// Unsubscribed counts the pending deliveries that an endpoint no longer subscribes to. They are
// still sent, unless you cancel them with [Cancellation.Unsubscribed].
type Unsubscribed struct {
	Pending int  `json:"pending"`
	More    bool `json:"more,omitempty"` // the count is incomplete
}

// CancelDeliveries cancels all selected pending deliveries. It may make several requests, and
// returns the counts so far with an error. If progress is not nil, it gets those counts after
// each request but the last.
func (c *Client) CancelDeliveries(ctx context.Context, in Cancellation, progress func(CanceledDeliveries)) (CanceledDeliveries, error) {
	var total CanceledDeliveries
	for {
		step, err := send[CanceledDeliveries](ctx, c, http.MethodPost, "/v1/deliveries/cancel", in)
		if err != nil {
			return total, err
		}
		total.Canceled += step.Canceled
		total.InFlight += step.InFlight
		total.AlreadySent += step.AlreadySent
		total.MoreSent = step.MoreSent
		total.NextCursor = step.NextCursor
		if step.NextCursor == "" {
			return total, nil
		}
		if progress != nil {
			progress(total)
		}
		in.Cursor = step.NextCursor
	}
}
