package admin

import (
	"context"
	"slices"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/store/internal/row"
)

const (
	lockWatchers = `SELECT sentinels FROM surehook.polls WHERE provider = $1 AND subject = $2 FOR UPDATE`
	setWatchers  = `UPDATE surehook.polls SET sentinels = $3 WHERE provider = $1 AND subject = $2`
)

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
		case len(watchers) >= surehook.MaxPollSentinels:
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

// SavePoll stores a poll's result, unless the poll has been claimed again.
func (s Store) SavePoll(ctx context.Context, p *surehook.Poll, wait time.Duration) (saved bool, err error) {
	err = s.db.Write(ctx, func(tx Tx) error {
		n, err := tx.Exec(`UPDATE surehook.polls SET state = $3, due = surehook.clock() + $4, failures = $5, error = $6
			WHERE provider = $1 AND subject = $2 AND due = $7`,
			p.Provider, p.Subject, orEmpty(p.State), wait.Milliseconds(), p.Failures, p.Error, p.Due)
		saved = n == 1
		return err
	})
	return saved, err
}
