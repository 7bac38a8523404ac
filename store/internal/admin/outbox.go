package admin

import (
	"context"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/storage"
	"github.com/surehook/surehook/store/internal/row"
)

// DropRefused removes and audits up to limit outbox events that the store has refused since
// before a time, and returns their number. The parameters of condition begin at $3.
func DropRefused(tx Tx, before time.Time, limit int, condition string, args ...any) (int64, error) {
	var ids []int64
	var entries []*surehook.AuditEntry
	var id int64
	var tenant, event string
	var times int
	err := tx.Query(`SELECT id, tenant, event_id, refused FROM surehook.outbox WHERE refused > 0 AND refused_at < $1 AND `+condition+`
		ORDER BY refused_at LIMIT $2 FOR UPDATE SKIP LOCKED`, append([]any{before, limit}, args...), []any{&id, &tenant, &event, &times}, func() {
		ids = append(ids, id)
		entries = append(entries, row.GivenUpEvent(tenant, event, times))
	})
	if err != nil || len(ids) == 0 {
		return 0, err
	}
	for _, entry := range entries {
		if err := Audit(tx, entry); err != nil {
			return 0, err
		}
	}
	return tx.Exec(`DELETE FROM surehook.outbox WHERE id = ANY($1::bigint[])`, ids)
}

// refusedEventCounter implements storage.Outbox.
type refusedEventCounter struct{ db DB }

func (c refusedEventCounter) CountRefusedEvents(ctx context.Context) (storage.RefusedEvents, error) {
	return readValue(ctx, c.db, func(tx Tx) (n storage.RefusedEvents, err error) {
		err = tx.Query(`SELECT count(*), count(*) FILTER (WHERE tenant = '' AND unchecked AND NOT platform) FROM surehook.outbox WHERE refused > 0`,
			nil, []any{&n.Count, &n.WithoutTenant}, func() {})
		return n, err
	})
}
