package postgres

import (
	"context"

	"github.com/jackc/pgx/v5"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/store/internal/admin"
	"github.com/surehook/surehook/store/internal/row"
)

// sealExisting implements credential.Store.
func (s *Store) sealExisting(ctx context.Context) (int, error) {
	total := 0
	version, err := admin.UncheckedCredentials(ctx, adminDB{s}, func(page []*surehook.Endpoint) error {
		sealed, err := s.sealEndpoints(ctx, page)
		total += sealed
		return err
	})
	if err != nil {
		return total, err
	}
	return total, admin.MarkCredentialsChecked(ctx, adminDB{s}, version)
}

// sealEndpoints skips rows that were edited since they were read: the edit sealed them.
func (s *Store) sealEndpoints(ctx context.Context, page []*surehook.Endpoint) (sealed int, err error) {
	var keys []int64
	var oldURLs, oldHeaders, urls, headers []string
	for _, stored := range page {
		next, err := s.vault.Migrate(stored)
		if err != nil {
			return 0, err
		}
		if next != nil {
			keys = append(keys, stored.Key)
			oldURLs, oldHeaders = append(oldURLs, stored.URL), append(oldHeaders, row.Headers(stored.Headers))
			urls, headers = append(urls, next.URL), append(headers, row.Headers(next.Headers))
		}
	}
	if len(keys) == 0 {
		return 0, nil
	}
	err = s.change(ctx, func(ctx context.Context, tx pgx.Tx) error {
		if _, err := tx.Exec(ctx, s.q(`SELECT FROM surehook.endpoints WHERE key = ANY($1) ORDER BY key FOR NO KEY UPDATE`), keys); err != nil {
			return err
		}
		tag, err := tx.Exec(ctx, s.q(`UPDATE surehook.endpoints e SET url = x.url, headers = x.headers
			FROM unnest($1::bigint[], $2::text[], $3::text[], $4::text[], $5::text[]) x (key, old_url, old_headers, url, headers)
			WHERE e.key = x.key AND e.url = x.old_url AND e.headers::jsonb = x.old_headers::jsonb`), keys, oldURLs, oldHeaders, urls, headers)
		sealed = int(tag.RowsAffected())
		return err
	})
	return sealed, err
}
