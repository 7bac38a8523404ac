package postgres

import (
	"github.com/jackc/pgx/v5"

	"github.com/surehook/surehook/internal/core/storage"
	"github.com/surehook/surehook/store/internal/row"
)

// countedAsSQL has a row for each delivery of the events $1 at the endpoints $2, with its position from 1.
var countedAsSQL = `SELECT x.n, ` + row.CountedAsSQL(
	`(SELECT a.status, a.flags, a.code, a.number FROM surehook.attempts a WHERE a.event_key = ANY(ARRAY[x.event_key]) AND a.endpoint_key = x.endpoint_key
		AND a.key >= x.event_key - `+keyHour+` ORDER BY a.event_key OFFSET 0) a`,
	`surehook.cancellations c WHERE c.event_key = x.event_key AND c.endpoint_key = x.endpoint_key`) + `
	FROM unnest($1::bigint[], $2::bigint[]) WITH ORDINALITY x(event_key, endpoint_key, n)`

// queueCountedAs adds a query that calls found with the index of each delivery, and what it counts as so far.
func (s *Store) queueCountedAs(b *pgx.Batch, deliveries []storage.DeliveryKey, found func(int, storage.Ending)) {
	events, endpoints := make([]int64, len(deliveries)), make([]int64, len(deliveries))
	for i, d := range deliveries {
		events[i], endpoints[i] = d.Event, d.Endpoint
	}
	b.Queue(s.q(countedAsSQL), events, endpoints).Query(func(rows pgx.Rows) error {
		var n int
		var text string
		_, err := pgx.ForEachRow(rows, []any{&n, &text}, func() error {
			found(n-1, row.ParseCountedAs(text))
			return nil
		})
		return err
	})
}

// CountedAs implements admin.Tx.
func (t *adminTx) CountedAs(deliveries []storage.DeliveryKey) ([]storage.Ending, error) {
	endings := make([]storage.Ending, len(deliveries))
	b := &pgx.Batch{}
	t.s.queueCountedAs(b, deliveries, func(i int, ending storage.Ending) { endings[i] = ending })
	return endings, t.tx.SendBatch(t.ctx, b).Close()
}

// queueEarlierEnds adds a query that completes the outcomes whose deliveries may have ended before, if there are any.
func (s *Store) queueEarlierEnds(b *pgx.Batch, list []*outcome) {
	var asked []*outcome
	var deliveries []storage.DeliveryKey
	for _, o := range list {
		if o.effects().MayHaveEnded {
			asked = append(asked, o)
			deliveries = append(deliveries, storage.DeliveryKey{Event: o.Delivery.EventKey, Endpoint: o.Delivery.EndpointKey})
		}
	}
	if asked == nil {
		return
	}
	s.queueCountedAs(b, deliveries, func(i int, earlier storage.Ending) {
		o := asked[i]
		o.earlier = earlier
		*o.Effect = o.effects().Effect
	})
}

func (o *outcome) effects() row.Effects { return row.EffectsOf(o.Outcome, o.hit).After(o.earlier) }

// endChanges returns the changes that recorded outcomes make to the delivery report.
func endChanges(list []*outcome) []storage.EndChange {
	changes := make([]storage.EndChange, 0, len(list))
	for _, o := range list {
		changes = o.effects().AppendChange(changes, o.Outcome)
	}
	return changes
}

// notedEnds is where a connection's data has the changes of its open transaction.
const notedEnds = "surehook_ends"

// NoteEnds implements admin.Tx.
func (t *adminTx) NoteEnds(changes []storage.EndChange) { noteEnds(t.tx.Conn(), changes) }

func noteEnds(conn *pgx.Conn, changes []storage.EndChange) {
	if earlier := takeEnds(conn); earlier != nil {
		changes = append(earlier, changes...)
	}
	conn.PgConn().CustomData()[notedEnds] = changes
}

// takeEnds removes and returns the changes that were noted on a connection.
func takeEnds(conn *pgx.Conn) []storage.EndChange {
	data := conn.PgConn().CustomData()
	changes, _ := data[notedEnds].([]storage.EndChange)
	delete(data, notedEnds)
	return changes
}
