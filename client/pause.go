package client

import (
	"context"
	"net/http"
)

// Pause is the pause of the whole installation. A tenant's or partner's key sees only PausedAt.
type Pause struct {
	PausedAt      *string `json:"paused_at"`
	PausedBy      *string `json:"paused_by"` // the actor, as in the audit log
	PausedByName  *string `json:"paused_by_name"`
	Reason        *string `json:"reason"`
	Restored      bool    `json:"restored"`        // the store was restored from a backup, and reads no source either
	FirstExpiryAt *string `json:"first_expiry_at"` // of a pending delivery; only in Status
}

// Pause stops all sending until Resume. Events are still accepted. The reason may be empty.
// If the installation is paused already, it returns that pause unchanged.
func (c *Client) Pause(ctx context.Context, reason string) (Pause, error) {
	return send[Pause](ctx, c, http.MethodPost, "/v1/pause", struct {
		Reason string `json:"reason,omitempty"`
	}{reason})
}

// Resume ends the pause, if there is one.
func (c *Client) Resume(ctx context.Context) error {
	return c.do(ctx, request{method: http.MethodPost, path: "/v1/resume"}, nil)
}
