package source_test

import (
	"context"
	"errors"
	"log/slog"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/storage"
	"github.com/surehook/surehook/internal/source"
	"github.com/surehook/surehook/internal/testkit"
	"github.com/surehook/surehook/internal/testkit/enginetest"
)

const heartbeat = 10 * time.Second

func newTracker(store storage.Sources, sources ...source.Config) *source.Tracker {
	return source.NewTracker(source.TrackerOptions{Sources: sources, Store: store, Shared: true, Logger: slog.New(slog.DiscardHandler)})
}

// startReader returns a node that has reported the outbox source "shop". To kill it, drop it.
func startReader(t *testing.T, store storage.Sources) *source.Tracker {
	t.Helper()
	reader := newTracker(store, source.Config{Name: "shop", Type: source.TypeOutbox})
	report(t, store, reader)
	return reader
}

// report stores a heartbeat with a new time, which the store has only in milliseconds.
func report(t *testing.T, store storage.Sources, reader *source.Tracker) {
	t.Helper()
	before, err := store.WatchedSources(t.Context())
	check(t, err)
	testkit.WaitFor(t, time.Minute, "a report with a new time", func() bool {
		check(t, reader.Heartbeat(t.Context()))
		after, err := store.WatchedSources(t.Context())
		check(t, err)
		return !after["shop"].Equal(before["shop"])
	})
}

func stop(t *testing.T, reader *source.Tracker) {
	t.Helper()
	for _, status := range reader.Statuses() {
		status.Set(source.Stopped, nil)
	}
	check(t, reader.Flush(t.Context()))
}

// observer is a node whose clock the test advances.
type observer struct {
	*source.Tracker
	t   *testing.T
	now time.Time
}

func newObserver(t *testing.T, store storage.Sources, sources ...source.Config) *observer {
	return &observer{Tracker: newTracker(store, sources...), t: t, now: time.Now()}
}

func (o *observer) beat() error {
	o.now = o.now.Add(heartbeat)
	return o.Watch(o.t.Context(), o.now)
}

// expectQuiet lets time pass, during which no source may be unread.
func (o *observer) expectQuiet(d time.Duration) {
	o.t.Helper()
	for passed := heartbeat; passed <= d; passed += heartbeat {
		check(o.t, o.beat())
		if got := o.Unread(); len(got) > 0 {
			o.t.Fatalf("%v is unread after %s, want none for %s", got, passed, d)
		}
	}
}

// expectUnread lets one heartbeat pass, after which only "shop" must be unread.
func (o *observer) expectUnread() {
	o.t.Helper()
	check(o.t, o.beat())
	if got := o.Unread(); !slices.Equal(got, []string{"shop"}) {
		o.t.Fatalf("%v is unread, want shop", got)
	}
}

func (o *observer) summaries() []*source.Summary {
	o.t.Helper()
	all, err := o.List(o.t.Context())
	check(o.t, err)
	return all
}

func TestKilledReaderIsNoticedUntilAnotherStarts(t *testing.T) {
	enginetest.EachStore(t, func(t *testing.T, dsn string) {
		store := openSources(t, dsn)
		startReader(t, store)
		nodes := []*observer{newObserver(t, store), newObserver(t, store, source.Config{Name: "orders", Type: source.TypeKafka})}
		for _, o := range nodes {
			o.expectQuiet(time.Minute)
			o.expectUnread()
		}
		startReader(t, store)
		for _, o := range nodes {
			o.expectQuiet(heartbeat)
		}
	})
}

func TestUnreadSourceIsListedAndDoesNotExpire(t *testing.T) {
	enginetest.EachStore(t, func(t *testing.T, dsn string) {
		store := openSources(t, dsn)
		stop(t, startReader(t, store))
		check(t, store.ExpireSources(t.Context(), storage.SourceRetention{}))
		o := newObserver(t, store)
		o.expectQuiet(time.Minute)
		o.expectUnread()
		if s := o.summaries()[0]; !s.Unread || !strings.Contains(s.Warning, "surehook sources retire shop") {
			t.Errorf("the summary is %+v, want an unread source with its remedy", s)
		}
		startReader(t, store)
		if s := o.summaries()[0]; s.Unread || s.Warning != "" {
			t.Errorf("the summary is %+v, want no warning as soon as a reader has started", s)
		}
	})
}

func TestRestartsAndTakeoversLeaveNoSourceUnread(t *testing.T) {
	enginetest.EachStore(t, func(t *testing.T, dsn string) {
		store := openSources(t, dsn)
		o := newObserver(t, store)
		reader := startReader(t, store)
		t.Log("the only reader restarts slowly, several times")
		for range 3 {
			stop(t, reader)
			o.expectQuiet(50 * time.Second)
			reader = startReader(t, store)
		}
		t.Log("the reader is killed, and another node has the source")
		successor := startReader(t, store)
		for range 12 {
			o.expectQuiet(heartbeat)
			report(t, store, successor)
		}
	})
}

func TestNodeNeverReportsItsOwnSourceAsUnread(t *testing.T) {
	enginetest.EachStore(t, func(t *testing.T, dsn string) {
		store := openSources(t, dsn)
		startReader(t, store)
		newObserver(t, store, source.Config{Name: "shop", Type: source.TypeOutbox}).expectQuiet(3 * time.Minute)
	})
}

func TestOtherSourcesStopSilentlyAndExpire(t *testing.T) {
	enginetest.EachStore(t, func(t *testing.T, dsn string) {
		store := openSources(t, dsn)
		asRelease120 := storage.SourceReport{SourceID: storage.SourceID{Name: "removed", Type: source.TypeOutbox},
			Node: storage.SourceNode{Source: "removed", ID: "old", State: string(source.Stopped)}}
		check(t, store.ReportSources(t.Context(), []storage.SourceReport{asRelease120}))
		stop(t, startReader(t, store))
		stop(t, newTracker(store, source.Config{Name: "shop", Type: source.TypeKafka})) // the name has a new use
		o := newObserver(t, store)
		o.expectQuiet(3 * time.Minute)
		check(t, store.ExpireSources(t.Context(), storage.SourceRetention{}))
		if got := len(o.summaries()); got != 0 {
			t.Errorf("%d sources are listed, want all to expire", got)
		}
	})
}

// switchable is a store that a test can replace or break.
type switchable struct {
	storage.Sources
	readErr  error
	writeErr error
}

func (s *switchable) WatchedSources(ctx context.Context) (map[string]time.Time, error) {
	reported, err := s.Sources.WatchedSources(ctx)
	return reported, errors.Join(err, s.readErr)
}

func (s *switchable) ProbeSource(ctx context.Context, name string) error {
	return errors.Join(s.Sources.ProbeSource(ctx, name), s.writeErr)
}

func TestReaderHasAFullMinuteAfterARestore(t *testing.T) {
	enginetest.EachStore(t, func(t *testing.T, dsn string) {
		live := openSources(t, dsn)
		backup := openSources(t, "")
		startReader(t, backup)
		report(t, live, startReader(t, live)) // later than the backup
		store := &switchable{Sources: live}
		o := newObserver(t, store)
		o.expectQuiet(50 * time.Second)
		store.Sources = backup
		o.expectQuiet(time.Minute)
		o.expectUnread()
	})
}

func TestReaderHasAFullMinuteAfterAnOutage(t *testing.T) {
	enginetest.EachStore(t, func(t *testing.T, dsn string) {
		live := openSources(t, dsn)
		startReader(t, live)
		store := &switchable{Sources: live}
		o := newObserver(t, store)
		o.expectQuiet(time.Minute)

		t.Log("the store hangs")
		o.now = o.now.Add(time.Hour)
		o.expectQuiet(time.Minute)

		t.Log("the store fails")
		store.readErr = errors.New("unreachable")
		if o.beat() == nil {
			t.Error("the check succeeded, want the store's error")
		}
		store.readErr = nil
		o.expectQuiet(time.Minute)
		o.expectUnread()

		t.Log("a later outage does not end the problem")
		store.readErr = errors.New("unreachable")
		_ = o.beat()
		store.readErr = nil
		o.expectUnread()
	})
}

func TestNoSourceIsUnreadWhileTheStoreRefusesWrites(t *testing.T) {
	enginetest.EachStore(t, func(t *testing.T, dsn string) {
		live := openSources(t, dsn)
		startReader(t, live)
		o := newObserver(t, &switchable{Sources: live, writeErr: errors.New("read-only")})
		for range 18 {
			_ = o.beat()
		}
		if got := o.Unread(); len(got) > 0 {
			t.Errorf("%v is unread, want none while no reader could report", got)
		}
	})
}

func expectCode(t *testing.T, err error, want surehook.ErrorCode, text string) {
	t.Helper()
	got, ok := errors.AsType[*surehook.Error](err)
	if !ok || got.Code != want || !strings.Contains(got.Message, text) {
		t.Errorf("the error is %v, want %s with %q", err, want, text)
	}
}

func TestOnlyAStoppedSourceCanBeRetired(t *testing.T) {
	enginetest.EachStore(t, func(t *testing.T, dsn string) {
		store := openSources(t, dsn)
		ctx := t.Context()
		reader := startReader(t, store)
		o := newObserver(t, store)
		expectCode(t, o.Retire(ctx, "absent", nil), surehook.NotFound, "no such source")
		expectCode(t, reader.Retire(ctx, "shop", nil), surehook.Conflict, "this node runs the source")
		started := time.Now()
		report(t, store, reader)
		if err := o.Retire(ctx, "shop", nil); time.Since(started) < 3*heartbeat { // later, the reader counts as crashed
			expectCode(t, err, surehook.Conflict, "If that node has crashed, try again in 30 seconds")
		}

		stop(t, reader)
		o.expectQuiet(time.Minute)
		o.expectUnread()
		check(t, newTracker(store).Retire(ctx, "shop", nil))
		if got := len(o.summaries()); got != 0 {
			t.Errorf("another node lists %d sources, want none", got)
		}
		o.expectQuiet(3 * time.Minute)

		t.Log("a node that was only frozen brings the source back")
		report(t, store, reader)
		o.expectQuiet(time.Minute)
		o.expectUnread()
	})
}

func TestSingleNodeRetiresASourceRightAfterACrash(t *testing.T) {
	store := openSources(t, "")
	startReader(t, store)
	check(t, source.NewTracker(source.TrackerOptions{Store: store}).Retire(t.Context(), "shop", nil))
}

func TestRetiringKeepsMessagesThatCanBeReprocessed(t *testing.T) {
	enginetest.EachStore(t, func(t *testing.T, dsn string) {
		store := openSources(t, dsn)
		n := newNode(store, "orders")
		check(t, n.Refuse(t.Context(), []source.Refusal{{Position: "1", Body: []byte("{"), Envelope: &source.Envelope{}}}))
		stop(t, n.Tracker)
		expectCode(t, newTracker(store).Retire(t.Context(), "orders", nil), surehook.Conflict, "can still be reprocessed (1)")
	})
}

// The bubble runs the tracker's own loop, and the store's clock.
func TestIdleNodeNoticesAKilledReaderInTime(t *testing.T) {
	testkit.Bubble(t, func(t *testing.T) {
		store := openSources(t, "")
		idle := newTracker(store)
		idle.Start(t.Context())
		defer idle.Stop(t.Context())
		<-time.After(time.Second)
		check(t, newTracker(store, source.Config{Name: "shop", Type: source.TypeOutbox}).Heartbeat(t.Context()))
		<-time.After(75 * time.Second)
		all, err := idle.List(t.Context())
		check(t, err)
		if !all[0].Unread {
			t.Errorf("the summary is %+v, want an unread source 75 s after the kill", all[0])
		}
		check(t, idle.Retire(t.Context(), "shop", nil))
	})
}
