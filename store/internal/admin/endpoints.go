package admin

import (
	"context"
	"slices"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/endpoint/endpointstate"
	"github.com/surehook/surehook/store/internal/row"
)

// endpoints reads endpoints with their secrets, sentinels and custom profiles, and decrypts their credentials.
var endpoints = source[surehook.Endpoint]{
	what: "endpoint",
	from: `endpoints e LEFT JOIN surehook.endpoint_secrets s ON s.endpoint_key = e.key LEFT JOIN surehook.sentinels n ON n.endpoint_key = e.key`,
	columns: func(e *surehook.Endpoint) columns {
		e.Sentinel = new(surehook.Sentinel) // a scan buffer that all rows share
		return slices.Concat(fixedEndpointColumns(e).of("e"), endpointColumns(e).of("e"), secretColumns(e).of("s"),
			fixedSentinelColumns(e.Sentinel).of("n"), sentinelColumns(e.Sentinel).of("n"))
	},
	finish: func(tx Tx, e *surehook.Endpoint) {
		buffer := e.Sentinel
		e.Sentinel = nil
		if buffer.EndpointKey == e.Key {
			e.Sentinel = new(*buffer)
			e.Sentinel.ID = e.ID
		}
		tx.Unseal(e)
	},
	join:    attachProfiles,
	damaged: endpointDamaged,
	checks:  map[string]check{"enabled": isNumber, "ordered": isNumber},
}

// EndpointByKey reads an endpoint, even a deleted one.
func EndpointByKey(tx Tx, key int64) (*surehook.Endpoint, error) {
	return endpoints.one(tx, `WHERE e.key = $1`, key)
}

// RequireEndpoint fails if an endpoint is missing or deleted.
func RequireEndpoint(tx Tx, key int64) error {
	_, err := scalar[int64](tx, "endpoint", `SELECT key FROM surehook.endpoints WHERE key = $1 AND deleted = false`, key)
	return err
}

// Endpoint finds an endpoint that is not deleted.
func (s Store) Endpoint(ctx context.Context, id string) (*surehook.Endpoint, error) {
	return endpoints.find(ctx, s.db, `WHERE e.id = $1 AND e.deleted = false`, id)
}

// Tombstone finds a deleted endpoint.
func (s Store) Tombstone(ctx context.Context, key int64) (*surehook.Endpoint, error) {
	return endpoints.find(ctx, s.db, `WHERE e.key = $1 AND e.deleted = true`, key)
}

// ListEndpoints lists the endpoints that match f, newest first.
func (s Store) ListEndpoints(ctx context.Context, f surehook.EndpointFilter, p surehook.Page) ([]*surehook.Endpoint, error) {
	var q Query
	q.Add(`e.deleted = false`)
	q.filter(`e.tenant = ?`, f.Tenant)
	q.filter(`e.tenant = '' AND e.partner = ?`, f.Partner)
	q.AmongVisible(surehook.Viewer{Partner: f.Of}, `e.key`)
	if f.State == endpointstate.Proven {
		f.State = surehook.Healthy
		q.Add(`NOT ` + unprovenSQL)
	}
	q.filter(row.StateSQL+` = ?`, string(f.State))
	q.filter(s.db.EndpointSearch(), f.Search)
	q.filter(`n.provider = ?`, f.Provider)
	q.filter(`n.grouping = ?`, f.Group)
	q.filter(`n.session = ?`, f.Session)
	if f.Platform {
		q.Add(`e.tenant = '' AND e.partner = ''`)
	}
	if f.Enabled != nil {
		q.Add(`e.enabled = ?`, *f.Enabled)
	}
	if f.Inbox != 0 {
		q.Add(`e.inbox = ?`, f.Inbox)
	}
	switch f.Kind {
	case surehook.Webhooks:
		q.Add(`n.endpoint_key IS NULL`)
	case surehook.SentinelsOnly:
		q.Add(`n.endpoint_key IS NOT NULL`)
		if f.Tenant == "" && f.Of == "" {
			q.Add(`e.key IN (SELECT endpoint_key FROM surehook.sentinels)`) // SQLite then starts from the sentinels
		}
	case surehook.AnyKind:
	}
	return endpoints.page(ctx, s.db, q, `e.key`, p)
}

// CountDeadLetters counts the dead letters of each endpoint that has any.
func (s Store) CountDeadLetters(ctx context.Context) (map[int64]int64, error) {
	counts := make(map[int64]int64)
	return counts, s.db.Read(ctx, func(tx Tx) error {
		clear(counts)
		var endpoint, n int64
		return tx.Query(`SELECT endpoint_key, count(*) FROM surehook.dead_letters GROUP BY endpoint_key`, nil, []any{&endpoint, &n},
			func() { counts[endpoint] = n })
	})
}
