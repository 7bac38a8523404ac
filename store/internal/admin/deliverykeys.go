package admin

import (
	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/storage"
	"github.com/surehook/surehook/store/internal/row"
)

const (
	// notATest matches an attempt x that belongs to a delivery.
	notATest = `x.` + row.NotTest

	// Settled matches an attempt x whose delivery has no pending row, dead letter or cancellation.
	Settled = notATest + `
		AND (SELECT 1 FROM surehook.pending y WHERE y.event_key = x.event_key AND y.endpoint_key = x.endpoint_key) IS NULL
		AND (SELECT 1 FROM surehook.dead_letters y WHERE y.event_key = x.event_key AND y.endpoint_key = x.endpoint_key) IS NULL
		AND (SELECT 1 FROM surehook.cancellations y WHERE y.event_key = x.event_key AND y.endpoint_key = x.endpoint_key) IS NULL`

	succeeded = `x.` + row.IsSucceeded + ` AND ` + notATest
)

// deliveryIndexes lists where the deliveries in each status are found, apart from attempts.
var deliveryIndexes = map[surehook.DeliveryStatus][]EndpointIndex{
	surehook.Pending:   {pendingEvents},
	surehook.Dead:      {deadEvents},
	surehook.Succeeded: {},
	"":                 {pendingEvents, deadEvents, canceledEvents},

	surehook.DeliveryCanceled: {canceledEvents},
}

// hasIndex reports whether the deliveries in a status can be found without reading attempts.
func hasIndex(status surehook.DeliveryStatus) bool {
	return status == surehook.Pending || status == surehook.Dead || status == surehook.DeliveryCanceled
}

// deliveredEvents returns the n newest events in a range that have a delivery in a status.
// Unless the status is pending, dead or canceled, the set has at most one endpoint.
func deliveredEvents(tx HistoryTx, set EndpointSet, status surehook.DeliveryStatus, keys KeyRange, n int) ([]int64, error) {
	var top []int64
	for _, index := range deliveryIndexes[status] {
		found, err := set.highest(tx, index, keys, n)
		if err != nil {
			return nil, err
		}
		top = topKeys(n, top, found)
	}
	if hasIndex(status) || len(set.Keys) == 0 {
		return top, nil
	}
	search := attemptedEvents{tx: tx, events: keys, n: n, top: top}
	search.match.Add(`x.endpoint_key = ?`, set.Keys[0])
	if status == surehook.Succeeded {
		search.match.Add(succeeded)
	} else {
		search.match.Add(notATest)
	}
	err := search.run()
	return search.top, err
}

// attemptedEvents finds the n newest events that have a matching attempt at one endpoint.
// The endpoint's index is in the order of attempts, not of events. But an attempt follows
// its event, so once n events are known, attempts before the oldest of them add nothing.
type attemptedEvents struct {
	tx     HistoryTx
	match  Query
	events KeyRange
	n      int
	top    []int64
}

func (s *attemptedEvents) run() error {
	unread, err := s.readUntilFull()
	if err != nil {
		return err
	}
	if err := s.improve(KeyRange{s.events.High, AllKeys.High}); err != nil { // retries and replays since the cursor
		return err
	}
	return s.improve(KeyRange{0, unread})
}

// candidates returns the events that could still be among the top n.
func (s *attemptedEvents) candidates() KeyRange {
	return KeyRange{max(s.events.Low, lastOf(s.top, s.n)), s.events.High}
}

// readUntilFull reads attempts from the cursor backward until it knows n events. It
// returns the key below which it has not read.
func (s *attemptedEvents) readUntilFull() (unread int64, err error) {
	type attempt struct{ key, event int64 }
	from := source[attempt]{from: `attempts x`, columns: func(a *attempt) columns {
		return columns{{"x.key", &a.key}, {"x.event_key", &a.event}}
	}}
	t := timeline{table: from.from, key: `x.key`, scope: s.match.Clone(), keys: KeyRange{s.tx.EarliestAttempt(s.events.Low), s.events.High}}
	t.scope.InRange(`+x.event_key`, s.events)
	for batch := s.n; len(s.top) < s.n; batch = storage.NextScanStep(batch) {
		rows, err := from.along(s.tx, t, batch)
		if err != nil {
			return 0, err
		}
		s.top = topKeys(s.n, s.top, keysOf(rows, func(a *attempt) int64 { return a.event }))
		if len(rows) < batch {
			return 0, nil
		}
		t = t.after(rows[batch-1].key)
	}
	return t.keys.High, nil
}

// improve looks for newer events among the attempts in a range.
func (s *attemptedEvents) improve(attempts KeyRange) error {
	attempts.Low = max(attempts.Low, s.tx.EarliestAttempt(s.candidates().Low))
	return s.tx.Walk(attempts, false, func(part KeyRange) (bool, error) {
		q := s.match.Clone()
		q.InRange(`x.key`, part)
		q.InRange(unindexed+`x.event_key`, s.candidates())
		sql := `SELECT DISTINCT ` + unindexed + `x.event_key FROM surehook.attempts x` + q.Where() + ` ORDER BY 1 DESC LIMIT ` + q.Arg(s.n)
		found, err := queryKeys(s.tx, sql, q.Args...)
		s.top = topKeys(s.n, s.top, found)
		return part.Low <= s.tx.EarliestAttempt(s.candidates().Low), err
	})
}
