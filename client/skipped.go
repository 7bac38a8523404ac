package client

import (
	"context"
	"time"
)

// Skipped describes the events that an endpoint's last outage left undelivered.
// A replay with status "missed" from Since and AcceptedSince delivers them.
type Skipped struct {
	Events int        `json:"events"`
	More   bool       `json:"more"` // counting stopped early
	Since  *time.Time `json:"since"`

	Failed        int        `json:"failed"` // dead letters, in addition to Events
	AcceptedSince *time.Time `json:"accepted_since,omitempty"`
	Replay        string     `json:"replay,omitempty"`  // the API request that replays these events
	LeftOut       LeftOut    `json:"left_out,omitzero"` // those among Events and Failed that a replay cannot send
}

// LeftOut counts the undelivered events that a replay cannot send, by reason.
type LeftOut struct {
	NotSubscribed int `json:"not_subscribed,omitempty"`    // the endpoint no longer subscribes to them
	Filtered      int `json:"filtered,omitempty"`          // its current filter rejects them
	Unavailable   int `json:"event_unavailable,omitempty"` // they are erased, or past the replay window
}

// Skipped counts the events that an endpoint's last outage left undelivered.
func (c *Client) Skipped(ctx context.Context, id string) (Skipped, error) {
	return get[Skipped](ctx, c, "/v1/webhooks/"+seg(id)+"/skipped", nil)
}
