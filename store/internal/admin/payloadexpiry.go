package admin

import (
	"context"
	"slices"
	"time"

	"github.com/surehook/surehook/internal/core/storage"
)

// PayloadExpiry implements storage.PayloadExpiry with the index events_expiring.
type PayloadExpiry struct {
	DB   DB
	End  string // the index's expression: when an event's period ends
	Ends string // its condition: the event has a period and a payload
}

// ExpiredPayloads implements storage.PayloadExpiry.
func (x PayloadExpiry) ExpiredPayloads(ctx context.Context, now time.Time, after storage.ExpiredPayload) ([]storage.ExpiredPayload, error) {
	return readValue(ctx, x.DB, func(tx Tx) ([]storage.ExpiredPayload, error) {
		var found []storage.ExpiredPayload
		var p storage.ExpiredPayload
		var size, total int64
		err := tx.Query(`SELECT key, occurred_at, `+x.End+`, length(data) FROM surehook.events
			WHERE `+x.Ends+` AND `+x.End+` BETWEEN $1 AND $2 AND (`+x.End+` > $1 OR key > $3) ORDER BY 3, 1 LIMIT $4`,
			[]any{after.End, now, after.Event, deletionEvents}, []any{&p.Event, &p.OccurredAt, &p.End, &size}, func() {
				if total < maxStepBytes {
					found = append(found, p)
					total += size
				}
			})
		if err != nil || len(found) == 0 {
			return nil, err
		}
		keys := keysOf(found, func(p storage.ExpiredPayload) int64 { return p.Event })
		var event, endpoint int64
		err = tx.Query(`SELECT event_key, endpoint_key FROM surehook.pending WHERE event_key = ANY($1::bigint[])`,
			[]any{keys}, []any{&event, &endpoint}, func() {
				of := &found[slices.Index(keys, event)]
				of.Pending = append(of.Pending, endpoint)
			})
		return found, err
	})
}
