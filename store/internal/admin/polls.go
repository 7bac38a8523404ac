package admin

import (
	"context"
	"slices"
	"time"

	"github.com/surehook/surehook/internal/core/storage"
	"github.com/surehook/surehook/store/internal/row"
)

const (
	lockWatchers = `SELECT sentinels FROM surehook.polls WHERE provider = $1 AND subject = $2 FOR UPDATE`
	setWatchers  = `UPDATE surehook.polls SET sentinels = $3 WHERE provider = $1 AND subject = $2`
)

var polls = source[storage.Poll]{
	from: `polls`,
	columns: func(p *storage.Poll) columns {
		return columns{
			{"provider", &p.Provider}, {"subject", &p.Subject}, {"sentinels", &p.Sentinels},
			{"state", &p.State}, {"failures", &p.Failures}, {"error", &p.Error},
		}
	},
	finish: func(_ Tx, p *storage.Poll) { p.State = orEmpty(p.State) },
}

// WatchPoll adds a sentinel to a subject's poll, and creates the poll if necessary.
func (s Store) WatchPoll(ctx context.Context, provider, subject, sentinel string, state []byte, wait time.Duration) error {
	return s.db.Write(ctx, func(tx Tx) error {
		n, err := tx.Exec(`INSERT INTO surehook.polls (provider, subject, sentinels, state, due, failures, error)
			VALUES ($1, $2, $3, $4, surehook.clock() + $5, 0, '') ON CONFLICT (provider, subject) DO NOTHING`,
			provider, subject, []string{sentinel}, orEmpty(state), wait.Milliseconds())
		if err != nil || n == 1 {
			return err
		}
		watchers, err := scalar[[]string](tx, "poll", lockWatchers, provider, subject)
		switch {
		case isNotFound(err): // deleted between the two statements
			return ErrRetry
		case err != nil || slices.Contains(watchers, sentinel):
			return err
		case len(watchers) >= storage.MaxPollSentinels:
			return row.TooManyWatch()
		}
		_, err = tx.Exec(setWatchers, provider, subject, append(watchers, sentinel))
		return err
	})
}

// UnwatchPoll removes a sentinel from a poll, and deletes the poll with its last sentinel.
func (s Store) UnwatchPoll(ctx context.Context, provider, subject, sentinel string) error {
	return s.db.Write(ctx, func(tx Tx) error {
		watchers, err := scalar[[]string](tx, "poll", lockWatchers, provider, subject)
		if isNotFound(err) {
			return nil
		}
		if err != nil {
			return err
		}
		if left := slices.DeleteFunc(watchers, func(id string) bool { return id == sentinel }); len(left) > 0 {
			_, err = tx.Exec(setWatchers, provider, subject, left)
			return err
		}
		_, err = tx.Exec(`DELETE FROM surehook.polls WHERE provider = $1 AND subject = $2`, provider, subject)
		return err
	})
}

// ClaimPolls implements storage.Polls. It skips the polls that another node is claiming.
func ClaimPolls(ctx context.Context, db DB, provider string, subjects []string, hold time.Duration, limit int) (claimed []*storage.Poll, next time.Duration, err error) {
	err = db.Write(ctx, func(tx Tx) error {
		now, err := tx.Now()
		if err != nil {
			return err
		}
		if subjects == nil {
			claimed, err = polls.all(tx, `WHERE provider = $1 AND due <= $2 ORDER BY due, subject LIMIT $3 FOR UPDATE SKIP LOCKED`, provider, now, limit)
		} else {
			claimed, err = polls.all(tx, `WHERE provider = $1 AND subject = ANY($2::text[]) ORDER BY `+unindexed+`due, subject FOR UPDATE SKIP LOCKED`,
				provider, TextArray(subjects))
		}
		if err != nil {
			return err
		}
		until := now.Add(hold).Truncate(time.Millisecond)
		var held TextArray
		for _, p := range claimed {
			p.Due = until
			held = append(held, p.Subject)
		}
		if _, err := tx.Exec(`UPDATE surehook.polls SET due = $3 WHERE provider = $1 AND subject = ANY($2::text[])`, provider, held, until); err != nil {
			return err
		}
		next = -1
		var first time.Time
		return tx.Query(`SELECT due FROM surehook.polls WHERE provider = $1 ORDER BY due LIMIT 1`, []any{provider}, []any{&first},
			func() { next = max(first.Sub(now), 0) })
	})
	return claimed, next, err
}

// SavePoll stores a poll's result, unless the poll has been claimed again.
func (s Store) SavePoll(ctx context.Context, p *storage.Poll, wait time.Duration) (saved bool, err error) {
	err = s.db.Write(ctx, func(tx Tx) error {
		n, err := tx.Exec(`UPDATE surehook.polls SET state = $3, due = surehook.clock() + $4, failures = $5, error = $6
			WHERE provider = $1 AND subject = $2 AND due = $7`,
			p.Provider, p.Subject, orEmpty(p.State), wait.Milliseconds(), p.Failures, p.Error, p.Due)
		saved = n == 1
		return err
	})
	return saved, err
}
