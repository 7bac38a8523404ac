package admin

import (
	"context"
	"slices"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/store/internal/row"
)

// storedCredentials reads the fields that sealing needs, without decrypting them.
var storedCredentials = source[surehook.Endpoint]{from: `endpoints e`, damaged: endpointDamaged, columns: func(e *surehook.Endpoint) columns {
	return columns{
		{"key", &e.Key}, {"id", &e.ID}, {"version", &e.Version}, {"deleted", &e.Deleted},
		{"url", &e.URL}, {"headers", encoded(&e.Headers, row.Headers, row.ParseHeaders)},
	}
}}

// UncheckedCredentials visits the stored credentials of the endpoints that have changed
// since MarkCredentialsChecked, and returns the version for its next call. A process
// without keys writes clear text, but it also raises the endpoint's configuration version.
func UncheckedCredentials(ctx context.Context, db DB, visit func([]*surehook.Endpoint) error) (int64, error) {
	var checked int64
	err := db.Read(ctx, func(tx Tx) error {
		return tx.Query(`SELECT value FROM surehook.counters WHERE name = 'sealed'`, nil, []any{&checked}, func() {})
	})
	if err != nil {
		return 0, err
	}
	intact := func(page []*surehook.Endpoint) error { // sealing would overwrite damaged headers
		return visit(slices.DeleteFunc(page, func(e *surehook.Endpoint) bool { return len(e.Damaged) > 0 }))
	}
	return endpointPager{db: db, rows: storedCredentials, visit: intact}.changedSince(ctx, checked)
}

// MarkCredentialsChecked records that the changes up to a version left no credentials in clear text.
func MarkCredentialsChecked(ctx context.Context, db DB, version int64) error {
	return exec(ctx, db, `INSERT INTO surehook.counters (name, value) VALUES ('sealed', $1) ON CONFLICT (name) DO UPDATE SET value = $1`, version)
}
