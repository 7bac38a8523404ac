package history

import (
	"context"

	"github.com/surehook/surehook/internal/service/access"
	"github.com/surehook/surehook/internal/service/operation"
	"github.com/surehook/surehook/internal/service/paging"
)

// AttemptFeed is a page of all attempts.
type AttemptFeed struct {
	Items []AttemptView `json:"items" doc:"The attempts, in the order in which they were recorded."`
	Next  string        `json:"next" doc:"The cursor that continues after this page. The last page has one too, which returns the attempts that are recorded later."`
	More  bool          `json:"more" doc:"Whether another page is ready now."`
}

// FollowAttempts lists all attempts that the caller may see, oldest first, including those of deleted endpoints.
func (s *Service) FollowAttempts(ctx context.Context, c *access.Principal, in paging.Listing) (*AttemptFeed, error) {
	const kind = "attempt feed"
	if err := s.gate.Begin(c, operation.FollowAttempts, &in); err != nil {
		return nil, err
	}
	p, err := in.Page(kind)
	if err != nil {
		return nil, err
	}
	rows, err := s.store.FollowAttempts(ctx, c.Viewer(), p.Cursor, p.Limit)
	if err != nil {
		return nil, err
	}
	out := &AttemptFeed{Items: []AttemptView{}, More: len(rows) == p.Limit}
	for _, a := range rows[:min(len(rows), p.Limit-1)] {
		p.Cursor = a.Key
		// Without its event, nothing says who may read an attempt's response.
		if a.EventID != "" && c.SeesStatus(a.EventSchedule) {
			out.Items = append(out.Items, ViewAttempt(ctx, s.policy, c, &a))
		}
	}
	out.Next = paging.Cursor(kind, p.Cursor)
	return out, nil
}
