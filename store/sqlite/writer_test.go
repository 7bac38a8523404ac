package sqlite

import (
	"errors"
	"slices"
	"strconv"
	"testing"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/storage"
)

func queryInt(t *testing.T, s *Store, sql string) (n int64) {
	t.Helper()
	if err := s.read(t.Context(), func(c *conn) (err error) {
		n, err = c.int64(sql)
		return err
	}); err != nil {
		t.Fatal(err)
	}
	return n
}

func TestEveryQueueGetsAShareOfATransaction(t *testing.T) {
	backlog := func() chan *job {
		queue := make(chan *job, 10)
		for range cap(queue) {
			queue <- &job{weight: batchWeight / 2}
		}
		return queue
	}
	w := &writer{jobs: backlog(), appends: backlog(), heavyAppends: backlog()}
	batch, _ := w.gather()
	left := []int{len(w.jobs), len(w.appends), len(w.heavyAppends)}
	if len(batch) != 6 || !slices.Equal(left, []int{8, 8, 8}) {
		t.Errorf("took %d jobs and left %v, want two from each queue", len(batch), left)
	}
}

// One delivery and one attempt fail in the middle of a multi-row statement.
func TestBulkInsertIsolatesBadRows(t *testing.T) {
	const count, bad = 63, 20 // uses every statement size
	s := openFile(t, migratedFile(t), Options{FreeFloor: -1})
	if err := s.write(1, func(c *conn) error {
		return c.Exec(`CREATE TRIGGER refuse BEFORE INSERT ON pending WHEN new.endpoint_key = 20 BEGIN SELECT raise(FAIL, 'refused'); END`)
	}); err != nil {
		t.Fatal(err)
	}
	items := make([]storage.Append, count)
	for i := range items {
		items[i].Event = &surehook.Event{ID: strconv.Itoa(i), Type: "a.b", OccurredAt: s.now()}
		items[i].Targets = []storage.Target{{EndpointKey: int64(i), Owned: true}}
	}
	appended, err := s.Append(t.Context(), storage.AppendRequest{Version: s.config.Load(), Items: items})
	if err != nil || appended[bad].Err == nil {
		t.Fatalf("want one refused event, got %+v, %v", appended, err)
	}
	var outcomes []storage.Outcome
	for _, a := range slices.Delete(appended, bad, bad+1) {
		outcomes = append(outcomes, success(a.EventKey, a.Deliveries[0]))
	}
	id := outcomes[2*bad].Attempt.ID
	outcomes[2*bad].Attempt.ID = "invalid"
	if _, err := s.Record(t.Context(), storage.RecordRequest{Outcomes: outcomes}); err == nil {
		t.Fatal("an invalid attempt was accepted")
	}
	outcomes[2*bad].Attempt.ID = id
	recorded, err := s.Record(t.Context(), storage.RecordRequest{Outcomes: outcomes})
	if err != nil {
		t.Fatal(err)
	}
	if slices.ContainsFunc(recorded.Effects, func(e storage.Effect) bool { return !e.Arrived }) {
		t.Error("an accepted event had no pending row")
	}
	for table, want := range map[string]int64{"events": count - 1, "attempts": count - 1, "pending": 0} {
		if got := queryInt(t, s, `SELECT count(*) FROM `+table); got != want {
			t.Errorf("%s has %d rows, want %d", table, got, want)
		}
	}
}

func TestSmallAppendIsCommittedBeforeAVeryLargeOneStarts(t *testing.T) {
	s := openFile(t, migratedFile(t), Options{FreeFloor: -1})
	small := &job{weight: 1, done: make(chan error, 1), run: func(*conn) error { return nil }}
	large := &job{weight: batchWeight, done: make(chan error, 1), run: func(*conn) error {
		if len(small.done) == 0 {
			t.Error("the small append is waiting for the large one")
		}
		return nil
	}}
	if err := s.bare(func(*conn) error { // on the writer's goroutine
		s.w.lastAppends = 1
		s.w.commitLightFirst([]*job{small, large})
		return errors.Join(<-small.done, <-large.done)
	}); err != nil {
		t.Fatal(err)
	}
}
