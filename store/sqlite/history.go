package sqlite

import (
	"context"

	"github.com/ncruces/go-sqlite3"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/storage"
	"github.com/surehook/surehook/store/internal/row"
)

// Event implements storage.History.
func (s *Store) Event(ctx context.Context, tenant *string, id string) (*surehook.Event, error) {
	if tenant == nil {
		e, err := s.event(ctx, `e.id = ? AND e.alias = ''`, id)
		if of, aliased := row.Unalias(id); aliased && surehook.CodeOf(err) == surehook.NotFound {
			return s.event(ctx, `e.id = ? AND e.alias = ? AND e.alias <> ''`, of, id)
		}
		return e, err
	}
	return s.event(ctx, `e.key IN (`+eventKeyByID+`)`, id, *tenant)
}

// EventTenants implements storage.History.
func (s *Store) EventTenants(ctx context.Context, id string, limit int) ([]string, error) {
	var tenants []string
	err := s.read(ctx, func(c *conn) error {
		var tenant string
		return s.adminTx(c).Query(`SELECT tenant FROM surehook.events WHERE id = $1 AND alias = ''
			UNION ALL SELECT tenant FROM surehook.events WHERE id = $1 AND alias <> '' LIMIT $2`,
			[]any{id, limit}, []any{&tenant}, func() { tenants = append(tenants, tenant) })
	})
	return tenants, err
}

// EventByKey implements storage.History.
func (s *Store) EventByKey(ctx context.Context, key int64) (*surehook.Event, error) {
	return s.event(ctx, `e.key = ?`, key)
}

func (s *Store) event(ctx context.Context, where string, args ...any) (*surehook.Event, error) {
	var e *surehook.Event
	err := s.read(ctx, func(c *conn) error {
		found, err := c.one(`SELECT `+eventColumns+`, `+eventData+` FROM events e WHERE `+where, args, func(st *sqlite3.Stmt) error {
			e = scanEventData(st, 0)
			return nil
		})
		if err == nil && !found {
			err = notFound("event")
		}
		return err
	})
	return storage.RequireIntact(e, err)
}
