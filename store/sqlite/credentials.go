package sqlite

import (
	"context"
	"maps"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/store/internal/admin"
	"github.com/surehook/surehook/store/internal/row"
)

// sealExisting implements credential.Store.
func (s *Store) sealExisting(ctx context.Context) (int, error) {
	var plan sealPlan
	version, err := admin.UncheckedCredentials(ctx, adminDB{s}, func(page []*surehook.Endpoint) error { return s.planSealing(&plan, page) })
	if err != nil {
		return 0, err
	}
	if len(plan.replacements) > 0 {
		if err := s.change(plan.apply); err != nil {
			return 0, err
		}
	}
	if plan.clearText {
		if err := s.Scrub(ctx); err != nil {
			return len(plan.replacements), err
		}
	}
	return len(plan.replacements), admin.MarkCredentialsChecked(ctx, adminDB{s}, version)
}

// sealPlan holds the rows that sealExisting writes in one transaction.
type sealPlan struct {
	replacements []storedCredentials
	clearText    bool // otherwise, deleted endpoints only lose sealed values
}

type storedCredentials struct {
	key, version int64
	url, headers string
}

func (s *Store) planSealing(plan *sealPlan, page []*surehook.Endpoint) error {
	for _, stored := range page {
		next, err := s.vault.Migrate(stored)
		if err != nil {
			return err
		}
		if next == nil {
			continue
		}
		plan.replacements = append(plan.replacements, storedCredentials{key: next.Key, version: next.Version, url: next.URL, headers: row.Headers(next.Headers)})
		sealed, err := s.vault.Sealed(stored)
		if err != nil {
			return err
		}
		if sealed.URL != stored.URL || !maps.Equal(sealed.Headers, stored.Headers) {
			plan.clearText = true
		}
	}
	return nil
}

// apply skips rows that were edited since they were read. The next check includes them.
func (p *sealPlan) apply(c *conn) error {
	for _, r := range p.replacements {
		if _, err := c.exec(`UPDATE endpoints SET url = ?, headers = ? WHERE key = ? AND version = ?`, r.url, r.headers, r.key, r.version); err != nil {
			return err
		}
	}
	if !p.clearText {
		return nil
	}
	// Page splits leave copies of rows in unused space, even with secure_delete.
	// Emptying the table zeroes all of its pages.
	return c.Exec(`CREATE TEMP TABLE sealed_endpoints AS SELECT * FROM endpoints; DELETE FROM endpoints;
		INSERT INTO endpoints SELECT * FROM sealed_endpoints; DROP TABLE sealed_endpoints`)
}
