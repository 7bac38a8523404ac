package outbox_test

import (
	"slices"
	"testing"
	"time"

	"github.com/surehook/surehook/internal/testkit"
)

func TestEmptyPollIsSmall(t *testing.T) {
	eachServerTable(t, func(t *testing.T, db *table) {
		// A third of what a whole poll of an empty table transfers, in both directions.
		limit := map[string]int64{postgres: 535, mysql: 177}[db.Kind]
		network := db.countingProxy()
		newServer(t, network.url).start().await("lag", 0)
		var size int64
		if !eventually(func() bool { // for a second after the start, the reader expects rows
			size = medianRequestSize(t, network)
			return size <= limit
		}) {
			t.Errorf("an empty poll transfers %d bytes, want at most %d", size, limit)
		}
	})
}

// medianRequestSize has the bytes of both directions. The median leaves out the reader's measurements.
func medianRequestSize(t *testing.T, network *proxy) int64 {
	t.Helper()
	var sizes []int64
	total := func() int64 { return network.sent.Load() + network.received.Load() }
	for range 9 {
		before := total()
		requests := network.requests.Load()
		testkit.WaitFor(t, patience, "the source should poll", func() bool { return network.requests.Load() > requests })
		sizes = append(sizes, (total()-before)/(network.requests.Load()-requests))
	}
	slices.Sort(sizes)
	return sizes[len(sizes)/2]
}

func TestLongIdleIntervalDoesNotApplyRightAfterTheStart(t *testing.T) {
	eachTable(t, func(t *testing.T, db *table) {
		s := newServer(t, db.URL)
		s.env = append(s.env, "SUREHOOK_OUTBOX_IDLE_INTERVAL=24h")
		s.start().await("lag", 0)
		db.Insert(event("first"))
		db.awaitEmpty()
		s.expectEvents("first")
	})
}

func TestLongIdleIntervalKeepsNoConnection(t *testing.T) {
	eachServerTable(t, func(t *testing.T, db *table) {
		db.Exec("INSERT INTO surehook_outbox (event, error) VALUES ('', 'refused earlier')")
		network := newProxy(t, db.URL)
		s := newServer(t, network.url)
		s.reconnect = time.Second
		s.env = append(s.env, "SUREHOOK_OUTBOX_IDLE_INTERVAL=8s")
		s.start()
		s.await("refused_rows", 1)
		testkit.WaitFor(t, patience, "the reader should close its connection", func() bool { return network.connections() == 0 })
		db.Insert(event("later"))
		db.awaitRows(0, 1)
		s.expectEvents("later")
		if status := s.status(); status.Get("state").Str != "running" || status.Get("last_error").Str != "" {
			t.Errorf("the source is %s, want it running without an error", status.Raw)
		}
	})
}
