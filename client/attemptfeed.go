package client

import (
	"context"
	"strconv"
)

// AttemptFeed is a page of all attempts.
type AttemptFeed struct {
	Items []Attempt `json:"items"`
	Next  string    `json:"next"` // the cursor that continues after this page; never empty
	More  bool      `json:"more"` // another page is ready now
}

// FollowAttempts returns the attempts after a cursor, oldest first, including those of deleted
// endpoints. An empty cursor starts at the oldest attempt, and a limit of 0 selects the default.
func (c *Client) FollowAttempts(ctx context.Context, cursor string, limit int) (AttemptFeed, error) {
	query := values("cursor", cursor)
	if limit != 0 {
		query.Set("limit", strconv.Itoa(limit))
	}
	return get[AttemptFeed](ctx, c, "/v1/attempts", query)
}
