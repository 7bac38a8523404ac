package admin

import (
	"cmp"
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/storage"
)

const (
	refusalIsWhole    = `length(envelope) > 0`
	refusalIsOnlyCopy = `(` + refusalIsWhole + ` AND digest NOT LIKE '` + storage.CopiedPrefix + `%')`
	refusalBytes      = `CAST(coalesce(sum(size + length(envelope)), 0) AS bigint)`
)

func refusalColumns(r *storage.SourceRefusal) columns {
	return columns{
		{"key", &r.Key}, {"digest", &r.Digest}, {"place", &r.Position}, {"reason", &r.Reason},
		{"size", &r.Size}, {refusalIsWhole, &r.Whole}, {"created_at", &r.CreatedAt},
	}
}

var (
	refusalStart = fmt.Sprintf(`CASE WHEN size > %[1]d THEN substr(body, 1, %[1]d) ELSE body END`, storage.RefusalStart)

	listedRefusals = source[storage.SourceRefusal]{from: `source_refusals`, columns: func(r *storage.SourceRefusal) columns {
		return append(refusalColumns(r), columns{{refusalStart, &r.Body}}...)
	}}
	keptRefusals = source[storage.SourceRefusal]{from: `source_refusals`, what: "refusal", columns: func(r *storage.SourceRefusal) columns {
		return append(refusalColumns(r), columns{{"body", &r.Body}, {"envelope", &r.Envelope}}...)
	}}
)

func (s eventSources) AddRefusals(ctx context.Context, id storage.SourceID, refusals []storage.SourceRefusal, limits storage.RefusalLimits) (storage.Refused, error) {
	var list refusalList
	err := s.db.Write(ctx, func(tx Tx) error {
		list = refusalList{tx: tx, source: id, limits: limits}
		if err := list.lock(); err != nil {
			return err
		}
		for i, r := range refusals {
			full, err := list.add(r)
			if err != nil {
				return err
			}
			if full {
				list.result.Left = len(refusals) - i
				break
			}
		}
		if _, err := tx.Exec(`UPDATE surehook.source_totals SET refused = refused + $2 WHERE name = $1`, id.Name, list.result.Added); err != nil {
			return err
		}
		return list.trim()
	})
	return list.result, err
}

// refusalList adds to one source's refusals within a transaction.
type refusalList struct {
	tx      Tx
	source  storage.SourceID
	limits  storage.RefusalLimits
	lastKey int64
	only    storage.RefusalUsage // of the only copies
	copied  storage.RefusalUsage // of the other whole messages
	result  storage.Refused
}

// lock locks the source and reads its state. A new key is also above those that erasures cover.
func (l *refusalList) lock() error {
	if err := lockSource(l.tx, l.source); err != nil {
		return err
	}
	var only bool
	var used storage.RefusalUsage
	err := l.tx.Query(`SELECT `+refusalIsOnlyCopy+`, count(*), `+refusalBytes+` FROM surehook.source_refusals WHERE source = $1 AND `+refusalIsWhole+` GROUP BY 1`,
		[]any{l.source.Name}, []any{&only, &used.Messages, &used.Bytes}, func() { *l.usage(only) = used })
	if err != nil {
		return err
	}
	var listed, erased int64
	err = l.tx.Query(`SELECT (SELECT coalesce(max(key), 0) FROM surehook.source_refusals WHERE source = $1),
		(SELECT coalesce(max(last_key), 0) FROM surehook.source_erasures WHERE source = $1)`,
		[]any{l.source.Name}, []any{&listed, &erased}, func() {})
	l.lastKey = max(listed, erased)
	return err
}

func (l *refusalList) usage(onlyCopies bool) *storage.RefusalUsage {
	if onlyCopies {
		return &l.only
	}
	return &l.copied
}

// add lists a message, or completes the entry of a message that did not fit before. It does
// neither if it reports that the list is full.
func (l *refusalList) add(r storage.SourceRefusal) (full bool, err error) {
	var listed, whole bool
	err = l.tx.Query(`SELECT `+refusalIsWhole+` FROM surehook.source_refusals WHERE source = $1 AND digest = $2`,
		[]any{l.source.Name, r.Digest}, []any{&whole}, func() { listed = true })
	if err != nil || whole {
		return false, err
	}
	only := !strings.HasPrefix(r.Digest, storage.CopiedPrefix)
	bytes := r.Size + int64(len(r.Envelope))
	if len(r.Envelope) > 0 && !l.reserve(l.usage(only), bytes) {
		if l.limits.StopWhenFull && only && bytes <= l.limits.WholeBytes {
			return true, nil
		}
		l.result.NotWhole++
		r.Envelope = nil
	}
	if len(r.Envelope) == 0 {
		r.Body = r.Body[:min(len(r.Body), storage.RefusalStart)]
	}
	if listed {
		_, err = l.tx.Exec(`UPDATE surehook.source_refusals SET body = $3, envelope = $4 WHERE source = $1 AND digest = $2`,
			l.source.Name, r.Digest, orEmpty(r.Body), orEmpty(r.Envelope))
		return false, err
	}
	l.lastKey++
	l.result.Added++
	_, err = l.tx.Exec(`INSERT INTO surehook.source_refusals (source, key, tenant, digest, place, reason, body, size, envelope, created_at)
		VALUES ($1, $2, $3, $4, $5, $6, $7, $8, $9, surehook.clock())`,
		l.source.Name, l.lastKey, cmp.Or(l.source.Tenant, r.Tenant), r.Digest, r.Position, r.Reason, orEmpty(r.Body), r.Size, orEmpty(r.Envelope))
	return false, err
}

// reserve reports whether a message can be kept whole, and counts it if so.
func (l *refusalList) reserve(used *storage.RefusalUsage, bytes int64) bool {
	if used.Bytes+bytes > l.limits.WholeBytes || used.Messages >= l.limits.WholeMessages {
		return false
	}
	used.Bytes += bytes
	used.Messages++
	return true
}

// trim deletes the oldest entries that are not only copies.
func (l *refusalList) trim() error {
	const entries = `surehook.source_refusals WHERE source = $1 AND NOT ` + refusalIsOnlyCopy
	_, err := l.tx.Exec(`DELETE FROM `+entries+` AND key <= (SELECT key FROM `+entries+` ORDER BY key DESC LIMIT 1 OFFSET $2)`, l.source.Name, l.limits.Newest)
	return err
}

func refusalsOf(name string, maxAge time.Duration) Query {
	var q Query
	q.Add(`source = ? AND (created_at > surehook.clock() - ? OR `+refusalIsOnlyCopy+`)`, name, maxAge.Milliseconds())
	return q
}

func (s eventSources) Refusals(ctx context.Context, name string, maxAge time.Duration, p surehook.Page) ([]storage.SourceRefusal, error) {
	return values(listedRefusals.page(ctx, s.db, refusalsOf(name, maxAge), `key`, p))
}

func (s eventSources) RefusalDigests(ctx context.Context, name string, maxAge time.Duration) ([]string, error) {
	q := refusalsOf(name, maxAge)
	return readValue(ctx, s.db, func(tx Tx) ([]string, error) {
		var digests []string
		var digest string
		err := tx.Query(`SELECT digest FROM surehook.source_refusals`+q.Where()+` ORDER BY key`, q.Args, []any{&digest}, func() {
			digests = append(digests, digest)
		})
		return digests, err
	})
}

func (s eventSources) Refusal(ctx context.Context, name, digest string, maxAge time.Duration) (*storage.SourceRefusal, error) {
	q := refusalsOf(name, maxAge)
	q.Add(`digest = ?`, digest)
	return keptRefusals.find(ctx, s.db, q.Where(), q.Args...)
}

func (s eventSources) RefusalUsage(ctx context.Context) (map[string]storage.RefusalUsage, error) {
	return readValue(ctx, s.db, func(tx Tx) (map[string]storage.RefusalUsage, error) {
		usage := map[string]storage.RefusalUsage{}
		var name string
		var used storage.RefusalUsage
		err := tx.Query(`SELECT source, count(*), `+refusalBytes+` FROM surehook.source_refusals WHERE `+refusalIsOnlyCopy+` GROUP BY source`,
			nil, []any{&name, &used.Messages, &used.Bytes}, func() { usage[name] = used })
		return usage, err
	})
}

func (s eventSources) EraseRefusals(ctx context.Context, tenant string) error {
	return s.erase(ctx, tenant, func(tx Tx, name string) error {
		if _, err := tx.Exec(`DELETE FROM surehook.source_refusals WHERE tenant = $1 AND tenant <> ''`, name); err != nil {
			return err
		}
		// The tenant's own entry covers those of its identities, which start with its name and a space.
		if _, err := tx.Exec(`DELETE FROM surehook.source_erasures WHERE substr(tenant, 1, length(CAST($1 AS text))) = $1`, name+" "); err != nil {
			return err
		}
		return noteErasure(tx, name)
	})
}

func (s eventSources) NoteErasedIdentity(ctx context.Context, tenant, identity string) error {
	return s.erase(ctx, tenant, func(tx Tx, name string) error { return noteErasure(tx, storage.ErasedIdentity(name, identity)) })
}

// erase calls f for each name of a tenant, while no source can list a refusal.
func (s eventSources) erase(ctx context.Context, tenant string, f func(tx Tx, name string) error) error {
	return s.db.Write(ctx, func(tx Tx) error {
		names, err := namesOfTenant(tx, tenant)
		if err != nil {
			return err
		}
		// Refuse chooses keys under these locks, which all nodes take in this order.
		var source string
		if err := tx.Query(`SELECT name FROM surehook.source_totals ORDER BY name COLLATE "C" FOR UPDATE`, nil, []any{&source}, func() {}); err != nil {
			return err
		}
		for _, name := range names {
			if err := f(tx, name); err != nil {
				return err
			}
		}
		return nil
	})
}

// noteErasure stores an entry of storage.Erasures for each source that lists refusals.
func noteErasure(tx Tx, name string) error {
	_, err := tx.Exec(`INSERT INTO surehook.source_erasures (source, tenant, last_key)
		SELECT source, CAST($1 AS text), max(key) FROM surehook.source_refusals WHERE true GROUP BY source
		ON CONFLICT (source, tenant) DO UPDATE SET last_key = excluded.last_key`, name)
	return err
}

// namesOfTenant returns a tenant's ID and its application's uid, even if the application is
// deleted. It leaves out a uid that now means another tenant.
func namesOfTenant(tx Tx, id string) ([]string, error) {
	names := []string{id}
	var name string
	err := tx.Query(`SELECT n.uid FROM (
			SELECT uid FROM surehook.tenants WHERE id = $1 AND uid <> ''
			UNION SELECT substr(name, length(CAST($2 AS text)) + 1) FROM surehook.settings WHERE name LIKE $2 || '%' AND value = $3) n
		WHERE NOT EXISTS (SELECT 1 FROM surehook.tenants t WHERE t.uid = n.uid AND t.uid <> '' AND t.id <> $1)
		AND NOT EXISTS (SELECT 1 FROM surehook.endpoints e WHERE e.tenant = n.uid AND e.deleted = false)`,
		[]any{id, storage.DeletedUIDSetting, []byte(id)}, []any{&name}, func() { names = append(names, name) })
	return names, err
}

func (s eventSources) SourceErasures(ctx context.Context, name string) (storage.Erasures, error) {
	return readValue(ctx, s.db, func(tx Tx) (storage.Erasures, error) {
		erased := storage.Erasures{}
		var tenant string
		var lastKey int64
		err := tx.Query(`SELECT tenant, last_key FROM surehook.source_erasures WHERE source = $1`, []any{name}, []any{&tenant, &lastKey}, func() {
			erased[tenant] = lastKey
		})
		return erased, err
	})
}
