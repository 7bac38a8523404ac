package admin

import (
	"math"

	"github.com/surehook/surehook/internal/core/storage"
	"github.com/surehook/surehook/store/internal/row"
)

// Numbered runs storage.Inboxes.NumberedDeliveries.
func Numbered(tx Tx, inbox, upTo int64, limit int) ([]storage.Delivery, error) {
	last, err := scalar[int64](tx, "inbox", `SELECT last FROM surehook.inboxes WHERE key = $1`, inbox)
	if err != nil {
		return nil, err
	}
	if upTo > last {
		return nil, row.ErrNumber
	}
	return PendingDeliveries(tx, `WHERE inbox = $1 AND number <= $2 ORDER BY number LIMIT $3`, inbox, upTo, limit)
}

// InboxExcess locks and returns the deliveries that one step of storage.Inboxes.TrimInbox ends, and
// reports whether another step is needed. unnumbered means that some may still lack a number.
func InboxExcess(tx Tx, inbox int64, b *storage.InboxBound, unnumbered bool, limit int) (rows []storage.Delivery, more bool, err error) {
	upTo := int64(math.MaxInt64)
	if b != nil {
		if unnumbered {
			return nil, true, nil // the bound applies once all have their numbers
		}
		if upTo, err = overBound(tx, inbox, b); err != nil || upTo == 0 {
			return nil, false, err
		}
	}
	rows, err = PendingDeliveries(tx, `WHERE inbox = $1 AND number <= $2 AND owner IS NULL ORDER BY number LIMIT $3 FOR UPDATE SKIP LOCKED`, inbox, upTo, limit)
	return rows, unnumbered || len(rows) == limit, err
}

// OverBoundSQL finds the highest number in inbox $1 that exceeds a bound of $2 events or $3 bytes.
const OverBoundSQL = `SELECT coalesce(max(number), 0) FROM (SELECT number, row_number() OVER w AS events, sum(size) OVER w AS bytes
	FROM surehook.pending WHERE inbox = $1 WINDOW w AS (ORDER BY number DESC ROWS UNBOUNDED PRECEDING)) x WHERE events > $2 OR bytes > $3`

// overBound returns the highest number that exceeds an inbox's bound, or 0. Usually the sums show that none does.
func overBound(tx Tx, inbox int64, b *storage.InboxBound) (int64, error) {
	within, err := scalar[bool](tx, "result", `SELECT count(*) <= $2 AND coalesce(sum(size), 0) <= $3 FROM surehook.pending WHERE inbox = $1`,
		inbox, orUnlimited(b.Events), orUnlimited(b.Bytes))
	if err != nil || within {
		return 0, err
	}
	return scalar[int64](tx, "result", OverBoundSQL, inbox, orUnlimited(b.Events), orUnlimited(b.Bytes))
}

func orUnlimited(bound int64) int64 {
	if bound <= 0 {
		return math.MaxInt64
	}
	return bound
}
