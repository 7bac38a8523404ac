package traffic

import (
	"context"
	"fmt"

	"github.com/jackc/pgx/v5"
)

// outboxCallers is the size of the application's connection pool.
const outboxCallers = 16

// connectOutbox makes the rig publish with surehook.enqueue. The connections last
// as long as the rig, so that starting their backends is not measured.
func (r *rig) connectOutbox(ctx context.Context, dsn string) {
	for range outboxCallers {
		conn, err := pgx.Connect(ctx, dsn)
		if err != nil {
			r.fail(fmt.Errorf("connect to the outbox: %w", err))
			return
		}
		r.outbox = append(r.outbox, conn)
	}
}

// enqueueAll publishes each event in a transaction of its own.
func enqueueAll(ctx context.Context, conn *pgx.Conn, next func() *event) error {
	const statement = `SELECT surehook.enqueue($1, $2, tenant => $3, id => nullif($4, ''), owner => $5)`
	var data []byte
	return sendAll(ctx, next, func(e *event) error {
		data = appendData(data[:0], e)
		w := e.stream.workload
		_, err := conn.Exec(ctx, statement, eventType, data, e.tenant, w.id(e), w.owner(e))
		return err
	})
}
