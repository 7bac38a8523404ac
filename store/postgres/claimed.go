package postgres

import (
	"errors"
	"slices"

	"github.com/jackc/pgx/v5"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/storage"
)

// A statement that claims rows by itself has them in a table named changed, and returns each row p with
// claimedColumns. A row that no epoch holds was only parked or unparked.
//
// Such a statement also adds the keys of the claimed events to a setting of the transaction, and
// claimedEventsSQL reads those events in the same round trip. A join would prepare a scan of every day's
// partition, whereas the server can exclude partitions by a setting before it starts.
const (
	claimedColumns = `coalesce(p.owner, 0), p.event_key, p.endpoint_key, p.id, p.attempt, p.first_attempt, p.due, p.lost,
		p.manual_attempt > p.attempt, p.last_attempt > p.attempt,
		(SELECT set_config('surehook_claim.events', array_agg(key ORDER BY key)::text, true) IS NULL
			FROM unnest(` + claimedKeys + ` || ARRAY(SELECT event_key FROM changed WHERE owner IS NOT NULL)) key)`
	nothingClaimed = `0, 0, 0, 0, 0, 0, 0, 0, false, false, false`

	claimedKeys      = `(nullif(current_setting('surehook_claim.events', true), '')::bigint[])`
	claimedEventsSQL = `SELECT ` + eventColumns + `, ` + eventData + ` FROM surehook.events e
		WHERE e.key = ANY(` + claimedKeys + `) AND e.key BETWEEN ` + claimedKeys + `[1] AND ` + claimedKeys + `[cardinality(` + claimedKeys + `)] ORDER BY e.key`
)

// claimedEvents has the events of the rows that a transaction's statements have claimed.
type claimedEvents map[int64][]*surehook.Event

// scan reads rows that have some leading columns and then claimedColumns. It calls each for every
// row, with nil if the row was not claimed. The event is complete once scanEvents has read claimedEventsSQL.
func (t claimedEvents) scan(rows pgx.Rows, leading []any, each func(*storage.Claimed)) error {
	var d storage.Delivery
	targets := slices.Concat(leading, []any{&d.Epoch, &d.EventKey, &d.EndpointKey, &d.ID, &d.Attempt, &d.FirstAttempt, intoTime{&d.Due}, &d.Lost, &d.Manual, &d.Last, nil})
	_, err := pgx.ForEachRow(rows, targets, func() error {
		if d.Epoch == 0 {
			each(nil)
			return nil
		}
		event := &surehook.Event{Key: d.EventKey, Erased: true} // it stays so if its partition is gone
		t[d.EventKey] = append(t[d.EventKey], event)
		each(&storage.Claimed{Delivery: d, Event: event})
		return nil
	})
	return err
}

func (t claimedEvents) scanEvents(rows pgx.Rows) error {
	events, err := pgx.CollectRows(rows, scanEventData)
	for _, e := range events {
		for _, claimed := range t[e.Key] {
			*claimed = *e
		}
	}
	return err
}

// commitUnknown reports whether a batch that ends with the commit may have succeeded despite its error.
func commitUnknown(err error) bool {
	_, undecodable := errors.AsType[pgx.ScanArgError](err)
	return undecodable || gone(err)
}
