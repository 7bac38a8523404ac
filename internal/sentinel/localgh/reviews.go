package localgh

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"
)

// reviews finds newly submitted reviews. GitHub lists reviews by the time that they were started, so
// the watch remembers which ones it has published.
func (l *look) reviews() error {
	return l.pages(l.t.pull()+"/reviews", "", func(raw json.RawMessage) error {
		var r struct {
			ID        int64     `json:"id"`
			State     string    `json:"state"`
			Submitted time.Time `json:"submitted_at"`
			User      *user     `json:"user"`
		}
		if err := json.Unmarshal(raw, &r); err != nil || r.ID < 1 {
			return errAnswer
		}
		if r.State == "PENDING" && !slices.Contains(l.s.PendingReviews, r.ID) {
			l.s.PendingReviews = append(l.s.PendingReviews, r.ID)
		}
		if r.Submitted.Before(l.s.Start) || r.State == "PENDING" || slices.Contains(l.s.Reviews, r.ID) {
			return nil
		}
		// GitHub's webhooks have states in lowercase.
		var all map[string]any
		if err := json.Unmarshal(raw, &all); err != nil {
			return errAnswer
		}
		all["state"] = strings.ToLower(r.State)
		err := l.add("pull_request_review", "submitted", fmt.Sprintf("gh:review:%d", r.ID), map[string]any{"review": all, "sender": r.User})
		if err == nil {
			l.s.Reviews = append(l.s.Reviews, r.ID)
			l.rereadReviewComments()
		}
		return err
	})
}

// rereadReviewComments makes the next read of the inline comments unconditional.
func (l *look) rereadReviewComments() {
	maps.DeleteFunc(l.s.Pages, func(path string, _ page) bool { return strings.HasPrefix(path, l.t.pull()+"/comments") })
}

// reviewComments reports inline comments. A comment is dated when it is drafted, which
// can be long before its review is submitted.
func (l *look) reviewComments() error {
	return l.pages(l.t.pull()+"/comments", "", func(raw json.RawMessage) error {
		var c struct {
			ID      int64     `json:"id"`
			Review  int64     `json:"pull_request_review_id"`
			Created time.Time `json:"created_at"`
			User    *user     `json:"user"`
		}
		if err := json.Unmarshal(raw, &c); err != nil || c.ID < 1 {
			return errAnswer
		}
		switch {
		case slices.Contains(l.s.ReviewComments, c.ID):
			return nil
		case slices.Contains(l.s.Reviews[l.s.OldReviews:], c.Review):
		case slices.Contains(l.s.PendingReviews, c.Review), c.Created.Before(l.s.Extended):
			return nil
		}
		err := l.add("pull_request_review_comment", "created", fmt.Sprintf("gh:review-comment:%d", c.ID), map[string]any{"comment": raw, "sender": c.User})
		if err == nil {
			l.s.ReviewComments = append(l.s.ReviewComments, c.ID)
		}
		return err
	})
}
