package postgres

import (
	"context"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/store/internal/row"
)

const pollColumns = `p.provider, p.subject, p.sentinels, p.state, p.due, p.failures, p.error`

func scanPoll(r pgx.CollectableRow) (*surehook.Poll, error) {
	p := &surehook.Poll{}
	var sentinels string
	err := r.Scan(&p.Provider, &p.Subject, &sentinels, &p.State, intoTime{&p.Due}, &p.Failures, &p.Error)
	if err == nil {
		p.Sentinels, err = row.ParseList(sentinels)
	}
	return p, err
}

// ClaimPolls implements surehook.Polls. What another node is claiming right now is
// its own.
func (s *Store) ClaimPolls(ctx context.Context, provider string, subjects []string, hold time.Duration, limit int) (polls []*surehook.Poll, next time.Duration, err error) {
	err = s.change(ctx, func(ctx context.Context, tx pgx.Tx) error {
		now, err := s.now(ctx, tx)
		if err != nil {
			return err
		}
		until := now + hold.Milliseconds()
		which, args := `due <= $3 ORDER BY due, subject LIMIT $4`, []any{provider, until, now, limit}
		if subjects != nil {
			which, args = `subject = ANY ($3) ORDER BY subject`, []any{provider, until, subjects}
		}
		if polls, err = collect(ctx, tx, scanPoll, s.q(`WITH mine AS (SELECT subject AS s, due AS d FROM surehook.polls WHERE provider = $1 AND `+which+` FOR UPDATE SKIP LOCKED),
			held AS (UPDATE surehook.polls p SET due = $2 FROM mine WHERE p.provider = $1 AND p.subject = mine.s RETURNING `+pollColumns+`, mine.d)
			SELECT `+pollColumns+` FROM held p ORDER BY d, subject`), args...); err != nil {
			return err
		}
		var first *int64
		err = tx.QueryRow(ctx, s.q(`SELECT min(due) FROM surehook.polls WHERE provider = $1`), provider).Scan(&first)
		if next = -1; err == nil && first != nil {
			next = time.Duration(max(*first-now, 0)) * time.Millisecond
		}
		return err
	})
	return polls, next, err
}
