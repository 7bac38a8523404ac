package postgres

import (
	"errors"
	"slices"
	"strings"

	"github.com/jackc/pgx/v5"

	"github.com/surehook/surehook"
)

// A statement that claims rows by itself returns each changed pending row p with takenColumns.
// A row without an owner was only parked or unparked, and has no event.
const (
	takenColumns = `p.owner, p.event_key, p.endpoint_key, p.id, p.attempt, p.first_attempt, p.due, p.lost,
		p.manual_attempt > p.attempt, p.last_attempt > p.attempt, e.*`
	takenEvent = ` LEFT JOIN LATERAL (SELECT ` + eventColumns + `, ` + eventData + ` FROM surehook.events e
		WHERE e.key = p.event_key AND p.owner IS NOT NULL OFFSET 0) e ON true`
)

// noTakenColumns continues a SELECT list with NULL for each of takenColumns.
var noTakenColumns = strings.Repeat(`, NULL`, len(takenTargets(&surehook.Delivery{}, &surehook.Event{})))

func deliveryTargets(d *surehook.Delivery) []any {
	return []any{&d.Epoch, &d.EventKey, &d.EndpointKey, &d.ID, &d.Attempt, &d.FirstAttempt, intoTime{&d.Due}, &d.Lost, &d.Manual, &d.Last}
}

func takenTargets(d *surehook.Delivery, e *surehook.Event) []any {
	return slices.Concat(deliveryTargets(d), eventTargets(e), dataTargets(e))
}

// scanTaken reads rows that have some leading columns and then takenColumns. It calls each for
// every row, with nil if the row was not claimed.
func scanTaken(rows pgx.Rows, leading []any, each func(*surehook.Claimed)) error {
	var d surehook.Delivery
	var e surehook.Event
	all := slices.Concat(leading, takenTargets(&d, &e))
	ownerColumn := len(leading)
	eventColumn := ownerColumn + len(deliveryTargets(&d))
	targets := make([]any, len(all))
	for rows.Next() {
		raw := rows.RawValues()
		claimed := raw[ownerColumn] != nil
		copy(targets, all)
		switch {
		case !claimed:
			clear(targets[ownerColumn:])
		case raw[eventColumn] == nil:
			clear(targets[eventColumn:])
		}
		e = surehook.Event{Erased: true} // it stays so if the event's partition is gone
		if err := rows.Scan(targets...); err != nil {
			return err
		}
		if !claimed {
			each(nil)
			continue
		}
		e.Key = d.EventKey
		each(&surehook.Claimed{Delivery: d, Event: new(e)})
	}
	return rows.Err()
}

// commitUnknown reports whether a batch that ends with the commit may have succeeded despite its error.
func commitUnknown(err error) bool {
	_, undecodable := errors.AsType[pgx.ScanArgError](err)
	return undecodable || gone(err)
}
