package postgres

import (
	"context"

	"github.com/jackc/pgx/v5"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/endpoint/endpointsettings"
	"github.com/surehook/surehook/internal/core/event/bodyformat"
	"github.com/surehook/surehook/store/internal/admin"
)

// Data formats. A format is written only after every node can read it.
const (
	formatSealedCredentials = endpointsettings.FormatReceiverSettings // introduced by the same release
	formatTenantSuspension  = endpointsettings.FormatTenantSuspension
	formatCompressedEvents  = endpointsettings.FormatCompressedEvents
	formatNodeRegistry      = endpointsettings.FormatNodeRegistry
	nodeFormat              = endpointsettings.NewestFormat
)

// usesFormat reports whether a format is in use. The result holds until tx ends.
func (s *Store) usesFormat(ctx context.Context, tx pgx.Tx, format int) (inUse bool, err error) {
	err = tx.QueryRow(ctx, s.q(`SELECT value >= $1 FROM surehook.counters WHERE name = 'format' FOR SHARE`), format).Scan(&inUse)
	return inUse, err
}

// checkNodeFormat fails if newer nodes adopted a format while this one had no lease.
// It will never get another.
func (s *Store) checkNodeFormat(ctx context.Context) error {
	format, err := find(ctx, s, "data format", pgx.RowTo[int], `SELECT value FROM surehook.counters WHERE name = 'format'`)
	if err != nil {
		return err
	}
	if format > nodeFormat {
		return unavailable("this release cannot read the data that newer nodes have written; upgrade this node", nil)
	}
	return nil
}

// adoptFormat starts using a format unless an older node is still registered, and
// reports whether the format is in use. Older nodes cannot register afterwards.
func (s *Store) adoptFormat(ctx context.Context, format int) (inUse bool, err error) {
	err = s.change(ctx, func(ctx context.Context, tx pgx.Tx) error {
		inUse, err = s.adoptFormatIn(ctx, tx, format)
		return err
	})
	return inUse, err
}

func (s *Store) adoptFormatIn(ctx context.Context, tx pgx.Tx, format int) (inUse bool, err error) {
	// Lock first, so that the next statement sees a node that is registering now.
	if _, err := tx.Exec(ctx, s.q(`SELECT FROM surehook.counters WHERE name = 'format' AND value < $1 FOR UPDATE`), format); err != nil {
		return false, err
	}
	if _, err := tx.Exec(ctx, s.q(`UPDATE surehook.counters SET value = $1 WHERE name = 'format' AND value < $1
		AND NOT EXISTS (SELECT FROM surehook.nodes WHERE format < $1)`), format); err != nil {
		return false, err
	}
	return s.usesFormat(ctx, tx, format)
}

// requireFormat refuses an endpoint with a setting that a registered node would ignore.
func (t *adminTx) requireFormat(e *surehook.Endpoint) error {
	format, setting := endpointsettings.RequiredFormat(e)
	if setting == endpointsettings.BodyFormat && e.Version > 1 {
		stored, err := admin.EndpointByKey(t, e.Key)
		if err != nil {
			return err
		}
		if bodyformat.Of(stored) == bodyformat.Of(e) {
			// An earlier release may have stored the format. The endpoint stays editable.
			others := *e
			others.Headers = nil
			format, setting = endpointsettings.RequiredFormat(&others)
		}
	}
	if format <= t.format {
		return nil
	}
	return t.RequireFormat(format, setting)
}

// RequireFormat implements admin.Tx.
func (t *adminTx) RequireFormat(format int, feature string) error {
	inUse, err := t.s.adoptFormatIn(t.ctx, t.tx, format)
	if err != nil {
		return err
	}
	if !inUse {
		return errOlderNode(feature)
	}
	t.format = max(t.format, format)
	return nil
}

func errOlderNode(setting string) *surehook.Error {
	return surehook.Errorf(surehook.Conflict, "%s cannot be used while a node of an older release is registered; upgrade or stop that node first", setting)
}
