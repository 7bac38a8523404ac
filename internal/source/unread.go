package source

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"time"
)

// ReasonStopped means that no node runs an outbox source. Only nodes without the source report it.
const ReasonStopped Reason = "stopped"

const (
	// unreadAfter is how long an outbox source may go without a report. It covers a restart,
	// and leaves time for a scrape and an alert within two minutes.
	unreadAfter = time.Minute
	// maxWatchGap is the longest time between two checks that counts as continuous watching.
	// A longer one means that the store or this process hung.
	maxWatchGap = 2 * heartbeatInterval
)

// silence measures how long an outbox source of other nodes has gone without a report.
//
// It uses this process's monotonic clock, and compares the stored time of the last report only
// for equality. A start, a restore, an outage of the store or a step of a clock therefore never
// shortens the time that a reader has to report.
type silence struct {
	reportedAt time.Time // by the store's clock
	since      time.Time // the start of continuous watching without a new report
	checkedAt  time.Time // zero if the last check failed
	unread     bool
}

// next returns the silence after a successful check.
func (s silence) next(reportedAt, now time.Time) silence {
	if !reportedAt.Equal(s.reportedAt) {
		return silence{reportedAt: reportedAt, since: now, checkedAt: now}
	}
	if now.Sub(s.checkedAt) > maxWatchGap {
		s.since = now
	}
	s.checkedAt = now
	if now.Sub(s.since) >= unreadAfter-heartbeatInterval/2 { // checks are not exactly on time
		s.unread = true
	}
	return s
}

// watch looks for outbox sources that no node runs. It must not run concurrently with itself.
func (t *Tracker) watch(ctx context.Context, now time.Time) error {
	previous := t.currentSilences()
	current, err := t.checkSilences(ctx, previous, now)
	if err != nil {
		current = interrupted(previous)
		err = fmt.Errorf("looking for outbox tables that no node reads: %w", err)
	}
	t.silences.Store(&current)
	t.logUnread(previous, current)
	return err
}

func (t *Tracker) checkSilences(ctx context.Context, previous map[string]silence, now time.Time) (map[string]silence, error) {
	reported, err := t.opt.Store.WatchedSources(ctx)
	if err != nil {
		return nil, err
	}
	current := map[string]silence{}
	for name, reportedAt := range reported {
		if _, ours := t.statuses[name]; ours {
			continue
		}
		s := previous[name].next(reportedAt, now)
		current[name] = s
		if previous[name].unread || now.Sub(s.since) < maxWatchGap {
			continue
		}
		// The silence proves nothing while the store would refuse the reader's reports.
		if err := t.opt.Store.ProbeSource(ctx, name); err != nil {
			return nil, err
		}
	}
	return current, nil
}

// interrupted returns the silences after a failed check. An unread source stays unread.
func interrupted(silences map[string]silence) map[string]silence {
	result := maps.Clone(silences)
	for name, s := range result {
		s.checkedAt = time.Time{}
		result[name] = s
	}
	return result
}

func (t *Tracker) logUnread(previous, current map[string]silence) {
	for name, s := range current {
		if s.unread && !previous[name].unread {
			t.opt.Logger.Warn("no node reads an outbox table", "source", name, "reason", ReasonStopped, "warning", unreadWarning(name))
		}
	}
	for name, s := range previous {
		if s.unread && !current[name].unread {
			t.opt.Logger.Info("an outbox source that no node ran is running again, or was retired", "source", name)
		}
	}
}

func (t *Tracker) currentSilences() map[string]silence {
	if silences := t.silences.Load(); silences != nil {
		return *silences
	}
	return nil
}

// Unread returns the names of the outbox sources that no node runs, as of the last heartbeat.
func (t *Tracker) Unread() []string {
	var names []string
	for name, s := range t.currentSilences() {
		if s.unread {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return names
}

func unreadWarning(name string) string {
	return fmt.Sprintf(`no node reads its outbox table, so new rows are not delivered. `+
		`Start a node with this source, or run "surehook sources retire %s" if you removed it on purpose`, name)
}
