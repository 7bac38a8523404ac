package client

import (
	"context"
	"time"
)

// Skipped describes the events that an endpoint missed while it was last disabled.
// A replay with status "missed" from Since delivers them.
type Skipped struct {
	Events int        `json:"events"`
	More   bool       `json:"more"` // counting stopped early
	Since  *time.Time `json:"since"`
}

// Skipped counts the events that an endpoint missed while it was last disabled.
func (c *Client) Skipped(ctx context.Context, id string) (Skipped, error) {
	return get[Skipped](ctx, c, "/v1/webhooks/"+seg(id)+"/skipped", nil)
}
