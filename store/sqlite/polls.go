package sqlite

import (
	"context"
	"time"

	"github.com/ncruces/go-sqlite3"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/store/internal/row"
)

const pollColumns = `SELECT provider, subject, sentinels, state, due, failures, error FROM polls`

func scanPoll(st *sqlite3.Stmt) (*surehook.Poll, error) {
	p := &surehook.Poll{Provider: st.ColumnText(0), Subject: st.ColumnText(1), State: st.ColumnBlob(3, []byte{}), Due: at(st.ColumnInt64(4)),
		Failures: st.ColumnInt(5), Error: st.ColumnText(6)}
	var err error
	p.Sentinels, err = row.ParseList(st.ColumnText(2))
	return p, err
}

// ClaimPolls implements surehook.Polls.
func (s *Store) ClaimPolls(_ context.Context, provider string, subjects []string, hold time.Duration, limit int) ([]*surehook.Poll, time.Duration, error) {
	var out []*surehook.Poll
	next := time.Duration(-1)
	err := s.change(func(c *conn) error {
		out, next = nil, -1
		now := s.now()
		until := at(millis(now.Add(hold)))
		take := func(st *sqlite3.Stmt) error {
			p, err := scanPoll(st)
			if err == nil {
				out = append(out, p)
			}
			return err
		}
		if subjects == nil {
			if err := c.each(pollColumns+` WHERE provider = ? AND due <= ? ORDER BY due, subject LIMIT ?`, []any{provider, now, limit}, take); err != nil {
				return err
			}
		}
		for _, subject := range subjects {
			if _, err := c.one(pollColumns+` WHERE provider = ? AND subject = ?`, []any{provider, subject}, take); err != nil {
				return err
			}
		}
		for _, p := range out {
			if _, err := c.exec(`UPDATE polls SET due = ? WHERE provider = ? AND subject = ?`, until, provider, p.Subject); err != nil {
				return err
			}
			p.Due = until
		}
		_, err := c.one(`SELECT due FROM polls WHERE provider = ? ORDER BY due LIMIT 1`, []any{provider}, func(st *sqlite3.Stmt) error {
			next = max(at(st.ColumnInt64(0)).Sub(now), 0)
			return nil
		})
		return err
	})
	return out, next, err
}
