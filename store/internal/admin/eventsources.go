package admin

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/storage"
)

// eventSources implements storage.Sources.
type eventSources struct{ db DB }

func sourceCountColumns(c *storage.SourceCounts) columns {
	return columns{{"accepted", &c.Accepted}, {"duplicate", &c.Duplicate}, {"refused", &c.Refused}, {"skipped", &c.Skipped}}
}

// seenSourceNode is a row of source_nodes.
type seenSourceNode struct {
	storage.SourceNode
	seenAt time.Time
}

var (
	sourceTotals = source[storage.SourceTotals]{from: `source_totals`, columns: func(t *storage.SourceTotals) columns {
		return append(sourceCountColumns(&t.Counts), columns{
			{"name", &t.Name}, {"type", &t.Type}, {"tenant", &t.Tenant},
			{"last_message_at", &t.LastMessageAt}, {"last_error", &t.LastError}, {"last_error_at", &t.LastErrorAt},
		}...)
	}}
	sourceNodes = source[seenSourceNode]{from: `source_nodes`, columns: func(n *seenSourceNode) columns {
		return append(sourceCountColumns(&n.Counts), columns{
			{"source", &n.Source}, {"node", &n.ID}, {"name", &n.Name}, {"state", &n.State},
			{"warning", &n.Warning}, {"lag", &n.Lag}, {"seen_at", &n.seenAt},
			{"lag_millis", &n.Outbox.LagMillis}, {"refused_rows", &n.Outbox.Refused},
		}...)
	}}
)

// lockSource creates or updates a source's row, which locks it.
func lockSource(tx Tx, id storage.SourceID) error {
	_, err := tx.Exec(`INSERT INTO surehook.source_totals (name, type, tenant, seen_at) VALUES ($1, $2, $3, surehook.clock())
		ON CONFLICT (name) DO UPDATE SET type = excluded.type, tenant = excluded.tenant, seen_at = excluded.seen_at`, id.Name, id.Type, id.Tenant)
	return err
}

func (s eventSources) ReportSources(ctx context.Context, reports []storage.SourceReport) error {
	// All nodes lock sources in the same order.
	sorted := slices.SortedFunc(slices.Values(reports), func(a, b storage.SourceReport) int { return cmp.Compare(a.Name, b.Name) })
	return s.db.Write(ctx, func(tx Tx) error {
		for i := range sorted {
			if err := reportSource(tx, &sorted[i]); err != nil {
				return err
			}
		}
		return nil
	})
}

func reportSource(tx Tx, r *storage.SourceReport) error {
	if r.Watched {
		if err := noteNewOutbox(tx, r.Name); err != nil {
			return err
		}
	}
	if err := lockSource(tx, r.SourceID); err != nil {
		return err
	}
	previous, err := sourceNodes.query(tx, `DELETE FROM surehook.source_nodes WHERE source = $1 AND node = $2 RETURNING `+sourceNodes.names(), r.Name, r.Node.ID)
	if err != nil {
		return err
	}
	added := r.Node.Counts.Minus(r.Reported)
	if len(previous) > 0 {
		added = r.Node.Counts.Minus(previous[0].Counts)
	} else if err := setWatched(tx, r.Name, r.Watched); err != nil { // once per process, and after a restore
		return err
	}
	row := seenSourceNode{SourceNode: r.Node}
	if row.seenAt, err = tx.Now(); err != nil {
		return err
	}
	if _, err := sourceNodes.columns(&row).insert(tx, sourceNodes.from, `DO NOTHING`); err != nil {
		return err
	}
	_, err = tx.Exec(`UPDATE surehook.source_totals SET
		accepted = accepted + $2, duplicate = duplicate + $3, refused = refused + $4, skipped = skipped + $5,
		last_message_at = CASE WHEN last_message_at < $6 THEN $6 ELSE last_message_at END,
		last_error = CASE WHEN last_error_at <= $7 THEN $8 ELSE last_error END,
		last_error_at = CASE WHEN last_error_at <= $7 THEN $7 ELSE last_error_at END
		WHERE name = $1`, r.Name, added.Accepted, added.Duplicate, added.Refused, added.Skipped, r.LastMessageAt, r.LastErrorAt, r.LastError)
	return err
}

func (s eventSources) ListSources(ctx context.Context, nodeTimeout time.Duration) (totals []storage.SourceTotals, nodes []storage.SourceNode, err error) {
	err = s.db.Read(ctx, func(tx Tx) error {
		nodes = nil
		if totals, err = values(sourceTotals.all(tx, `ORDER BY name`)); err != nil {
			return err
		}
		if len(totals) == 0 {
			return nil
		}
		nodes, err = listSourceNodes(tx, nodeTimeout, `ORDER BY name, node`)
		return err
	})
	return totals, nodes, err
}

func listSourceNodes(tx Tx, timeout time.Duration, clauses string, args ...any) ([]storage.SourceNode, error) {
	now, err := tx.Now()
	if err != nil {
		return nil, err
	}
	rows, err := sourceNodes.all(tx, clauses, args...)
	nodes := make([]storage.SourceNode, len(rows))
	for i, row := range rows {
		row.Silent = now.Sub(row.seenAt).Abs() > timeout // a report from the future predates a step of the clock
		nodes[i] = row.SourceNode
	}
	return nodes, err
}

func (s eventSources) RemoveRefusals(ctx context.Context, name string, digests []string) error {
	_, err := s.DiscardRefusals(ctx, name, digests, nil)
	return err
}

func (s eventSources) DiscardRefusals(ctx context.Context, name string, digests []string, a *surehook.AuditEntry) (deleted int64, err error) {
	err = s.db.Write(ctx, func(tx Tx) error {
		deleted = 0
		// Refuse deletes rows too, under this lock. Without it, the two could deadlock.
		if _, err := touchSource(tx, name); err != nil {
			return err
		}
		for _, digest := range digests {
			n, err := tx.Exec(`DELETE FROM surehook.source_refusals WHERE source = $1 AND digest = $2`, name, digest)
			if err != nil {
				return err
			}
			deleted += n
		}
		return Audit(tx, a)
	})
	return deleted, err
}

// maxSourceLease is further ahead than any lease can end, unless the clock has gone back.
const maxSourceLease = 15 * time.Second

func (s eventSources) TakeSourceLease(ctx context.Context, name, node string, duration time.Duration) (held bool, err error) {
	err = s.db.Write(ctx, func(tx Tx) error {
		n, err := tx.Exec(`INSERT INTO surehook.source_readers (name, node, expires_at) VALUES ($1, $2, surehook.clock() + $3)
			ON CONFLICT (name) DO UPDATE SET node = excluded.node, expires_at = excluded.expires_at
			WHERE source_readers.node = $2 OR source_readers.expires_at <= surehook.clock() OR source_readers.expires_at > surehook.clock() + $4`,
			name, node, duration.Milliseconds(), maxSourceLease.Milliseconds())
		held = n > 0
		return err
	})
	return held, err
}

func (s eventSources) ExpireSources(ctx context.Context, keep storage.SourceRetention) error {
	known, err := sourceTotals.list(ctx, s.db, `LIMIT 1`) // spares a store without sources a write
	if err != nil {
		return err
	}
	if len(known) == 0 {
		return nil
	}
	return s.db.Write(ctx, func(tx Tx) error {
		if _, err := tx.Exec(`DELETE FROM surehook.source_totals WHERE seen_at <= surehook.clock() - $1 AND NOT `+isWatched+`
			AND NOT EXISTS (SELECT 1 FROM surehook.source_refusals WHERE source = source_totals.name AND `+refusalIsOnlyCopy+`)`, keep.Sources.Milliseconds()); err != nil {
			return err
		}
		if _, err := tx.Exec(`DELETE FROM surehook.source_nodes WHERE seen_at <= surehook.clock() - $1`, keep.Nodes.Milliseconds()); err != nil {
			return err
		}
		if _, err := tx.Exec(`DELETE FROM surehook.source_readers WHERE expires_at <= surehook.clock() - $1`, keep.Nodes.Milliseconds()); err != nil {
			return err
		}
		if _, err := tx.Exec(`DELETE FROM surehook.source_refusals WHERE created_at <= surehook.clock() - $1 AND NOT `+refusalIsOnlyCopy+`
			OR source NOT IN (SELECT name FROM surehook.source_totals)`, keep.Refusals.Milliseconds()); err != nil {
			return err
		}
		_, err := tx.Exec(`DELETE FROM surehook.source_erasures WHERE NOT EXISTS (SELECT 1 FROM surehook.source_refusals r
			WHERE r.source = source_erasures.source AND r.key <= source_erasures.last_key)`)
		return err
	})
}
