package sqlite

import (
	"github.com/ncruces/go-sqlite3"

	"github.com/surehook/surehook/internal/core/storage"
	"github.com/surehook/surehook/store/internal/configcheck"
)

// tenantMoves holds the latest changes of tenants' partners, which no table records.
// Only the writer uses it. An entry that was rolled back costs an append one more try.
type tenantMoves struct {
	recent []configcheck.Change
	// completeFrom is the version after which every change is in recent or in the endpoints table.
	completeFrom int64
}

// configChanged raises the configuration version for a change that may affect any event.
func (s *Store) configChanged(c *conn) error {
	if err := s.bumpConfig(c, 0); err != nil {
		return err
	}
	s.moves.completeFrom = max(s.moves.completeFrom, s.config.Load())
	return nil
}

// partnerChanged raises the configuration version for a change of a tenant's partner.
func (s *Store) partnerChanged(c *conn, tenant string) error {
	if err := s.bumpConfig(c, 0); err != nil {
		return err
	}
	m := &s.moves
	if len(m.recent) == configcheck.MaxChanges {
		m.completeFrom = max(m.completeFrom, m.recent[0].Version)
		m.recent = m.recent[1:]
	}
	m.recent = append(m.recent, configcheck.Change{Version: s.config.Load(), Tenant: tenant})
	return nil
}

// outdated reports whether a change after version affects the items. It treats CheckNone
// like CheckScopes, so that an event is always matched as of its commit.
func (s *Store) outdated(c *conn, version int64, items []storage.Append) (bool, error) {
	if config := s.config.Load(); version >= config {
		return version > config, nil
	}
	if version < s.moves.completeFrom || configcheck.Strictest(items) == storage.CheckAll {
		return true, nil
	}
	var changes []configcheck.Change
	for _, move := range s.moves.recent {
		if move.Version > version {
			changes = append(changes, move)
		}
	}
	err := c.each(`SELECT changed, key, tenant, partner FROM endpoints WHERE changed > ? ORDER BY changed LIMIT ?`,
		[]any{version, configcheck.MaxChanges}, func(st *sqlite3.Stmt) error {
			changes = append(changes, configcheck.Change{Version: st.ColumnInt64(0), Endpoint: st.ColumnInt64(1), Tenant: st.ColumnText(2), Partner: st.ColumnText(3)})
			return nil
		})
	if err != nil {
		return false, err
	}
	return configcheck.Affects(changes, version, items), nil
}
