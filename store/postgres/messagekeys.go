package postgres

import (
	"context"
	"slices"

	"github.com/jackc/pgx/v5"

	"github.com/surehook/surehook/internal/core/messagelog"
)

const (
	// All nodes insert in the same order, so they cannot deadlock.
	insertMessageKeys = `INSERT INTO surehook.message_keys (id, key) SELECT unnest($1::text[]) COLLATE "C", unnest($2::bigint[]) ORDER BY 1, 2`

	// messageUID reads the first member of the column message. It casts only a valid JSON string,
	// because one damaged row would otherwise fail the deletion of its whole batch.
	messageUID = `(substring(message FROM '^\{"uid":("(?:[^"\\\x01-\x1f]|\\["\\bfnrt]|\\u(?!0000|d)[0-9a-f]{4})*")')::json #>> '{}')`

	pruneMessageKeys = `DELETE FROM surehook.message_keys WHERE ` + messageKeysOf

	// messageKeysOf selects the rows of the events $1, whose lowest key is $2.
	messageKeysOf = `key = ANY($1) AND id = ANY(ARRAY(
		SELECT unnest(ARRAY[request_key, tenant || ' ' || ` + messageUID + `])
		FROM surehook.events WHERE key = ANY($1) AND key >= $2 AND (request_key <> '' OR message <> '')))`
)

// takeMessageKeys stores the message keys of a batch. While conflicts are unlikely, it only
// adds a statement to rest, and a conflict fails the transaction. Otherwise it leaves out
// the events that lose a key.
func (s *Store) takeMessageKeys(ctx context.Context, tx *terseTx, b *appendBatch, rest *pgx.Batch) error {
	var ids []string
	var events []int64
	for i := range b.refs {
		if r := &b.refs[i]; r.state == stored {
			for _, id := range messagelog.Keys(r.item.Event) {
				ids, events = append(ids, id), append(events, r.key)
			}
		}
	}
	if ids == nil {
		return nil
	}
	if b.plain {
		rest.Queue(s.q(insertMessageKeys), ids, events)
		return nil
	}
	lost, err := collect(ctx, tx, pgx.RowTo[int64], s.q(`WITH won AS (`+insertMessageKeys+` ON CONFLICT DO NOTHING RETURNING key)
		SELECT unnest($2::bigint[]) EXCEPT ALL SELECT key FROM won`), ids, events)
	if err != nil || len(lost) == 0 {
		return err
	}
	var eventIDs []string
	for i := range b.refs {
		if r := &b.refs[i]; r.state == stored && slices.Contains(lost, r.key) {
			e := r.item.Event
			r.state, eventIDs = twin, append(eventIDs, e.ID, sharedID(e.ID, e.Tenant))
		}
	}
	rest.Queue(s.q(`DELETE FROM surehook.message_keys WHERE id = ANY($1) AND key = ANY($2)`), ids, lost)
	rest.Queue(s.q(`DELETE FROM surehook.event_keys WHERE id = ANY($1) AND key = ANY($2)`), eventIDs, lost)
	return nil
}
