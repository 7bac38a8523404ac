package postgres

import (
	"context"

	"github.com/jackc/pgx/v5"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/storage"
	"github.com/surehook/surehook/store/internal/admin"
	"github.com/surehook/surehook/store/internal/row"
)

// Event implements storage.History.
func (s *Store) Event(ctx context.Context, tenant *string, id string) (*surehook.Event, error) {
	var q admin.Query
	if tenant != nil {
		q.Add(`id IN (?, ?) AND tenant = ?`, id, sharedID(id, *tenant), *tenant)
	} else {
		q.Add(`id = ?`, id)
	}
	var e *surehook.Event
	var key int64
	err := s.read(ctx, func(tx pgx.Tx) (err error) {
		key, err = one(ctx, tx, "event", pgx.RowTo[int64], s.q(`SELECT key FROM surehook.event_keys`+q.Where()+` ORDER BY key DESC LIMIT 1`), q.Args...)
		if of, aliased := row.Unalias(id); aliased && tenant == nil && surehook.CodeOf(err) == surehook.NotFound {
			e, err = s.eventByAlias(ctx, tx, of, id)
			return err
		}
		if err != nil {
			return err
		}
		// By a key that the server knows when it plans, it looks at one partition.
		e, err = one(ctx, tx, "event", scanEventData, s.q(eventByKey), key)
		return err
	})
	if key != 0 && sqlState(err) == dataCorrupted {
		return s.EventByKey(ctx, key)
	}
	return storage.RequireIntact(e, err)
}

// EventTenants implements storage.History.
func (s *Store) EventTenants(ctx context.Context, id string, limit int) ([]string, error) {
	return list(ctx, s, pgx.RowTo[string], `SELECT tenant FROM surehook.event_keys WHERE id = $1
		UNION ALL (SELECT tenant FROM surehook.event_keys WHERE id >= $2 AND id < $3 ORDER BY id LIMIT $4) LIMIT $4`, id, id+" ", id+"!", limit)
}

// eventByAlias looks among the events that have the id behind other tenants.
func (s *Store) eventByAlias(ctx context.Context, tx pgx.Tx, id, alias string) (*surehook.Event, error) {
	const many = 1000
	keys, err := collect(ctx, tx, pgx.RowTo[int64], s.q(`SELECT key FROM surehook.event_keys WHERE id >= $1 AND id < $2 ORDER BY id LIMIT $3`), id+" ", id+"!", many)
	if err != nil {
		return nil, err
	}
	return one(ctx, tx, "event", scanEventData, s.q(`SELECT `+eventColumns+`, `+eventData+` FROM surehook.events e WHERE e.key = ANY($1) AND e.alias = $2`), keys, alias)
}

const eventByKey = `SELECT ` + eventColumns + `, ` + eventData + ` FROM surehook.events e WHERE e.key = $1`

// EventByKey implements storage.History.
func (s *Store) EventByKey(ctx context.Context, key int64) (*surehook.Event, error) {
	return storage.RequireIntact(s.eventWithData(ctx, key))
}
