package engine_test

import (
	"errors"
	"fmt"
	"runtime"
	"strings"
	"testing"

	"github.com/ncruces/go-sqlite3"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/engine"
	"github.com/surehook/surehook/internal/core/engineparts"
	"github.com/surehook/surehook/internal/core/storage"
	"github.com/surehook/surehook/internal/testkit"
	"github.com/surehook/surehook/internal/testkit/enginetest"
	"github.com/surehook/surehook/internal/testkit/receivertest"
)

// restartAfter runs SQL between a stop and a start.
func (b *bed) restartAfter(sql string) {
	b.t.Helper()
	b.close()
	if b.dsn != "" {
		b.sql(sql)
	} else {
		db, err := sqlite3.Open(b.path)
		b.require(err)
		b.require(errors.Join(db.Exec(strings.ReplaceAll(sql, "surehook.", "")), db.Close()))
	}
	b.open()
}

// clones is several times the size of a page.
const clones = 1 << 13

// cloneSQL copies the newest endpoint until there are clones, each for its own tenant, in one
// configuration version. The keys of the copies follow the original's.
func cloneSQL(ep *surehook.Endpoint) string {
	var sql strings.Builder
	for n := 1; n < clones; n *= 2 {
		fmt.Fprintf(&sql, `CREATE TEMP TABLE e AS SELECT * FROM surehook.endpoints WHERE key >= %[1]d;
			CREATE TEMP TABLE s AS SELECT * FROM surehook.endpoint_secrets WHERE endpoint_key >= %[1]d;
			UPDATE e SET key = key + %[2]d, id = 'whk_0123456789' || (key + %[2]d), tenant = 'tenant_' || (key + %[2]d);
			UPDATE s SET endpoint_key = endpoint_key + %[2]d;
			INSERT INTO surehook.endpoints SELECT * FROM e;
			INSERT INTO surehook.endpoint_secrets SELECT * FROM s;
			DROP TABLE e; DROP TABLE s;`, ep.Key, n)
	}
	fmt.Fprintf(&sql, `UPDATE surehook.counters SET value = value + %d WHERE name = 'key';`, clones)
	return sql.String()
}

func liveHeap() int64 {
	runtime.GC()
	runtime.GC() // empties the pools
	var m runtime.MemStats
	runtime.ReadMemStats(&m)
	return int64(m.HeapAlloc)
}

func TestAnIdleEndpointTakesLittleMemory(t *testing.T) {
	testkit.SkipUnderRace(t, "it measures memory, to which the detector adds")
	// An endpoint takes about 1,495 bytes on SQLite and 1,525 on PostgreSQL. Of those, 896 are the
	// allocator's size class for surehook.Endpoint, which is too large for the class of 768 even
	// without padding. The rest is its strings, its index entries, and about 75 bytes of the
	// engine's fixed memory, a share that grows with fewer clones.
	// The server's heap grows to 1.4 times the live data, so this is 2.2 KB of RSS.
	const maxBytes = 1550
	enginetest.EachStore(t, func(t *testing.T, dsn string) {
		b := startOn(t, dsn)
		ep, _ := b.hook(receivertest.New(t, nil), func(w *engine.Webhook) {
			w.Tenant = "tenant_0"
			w.EventTypes = []string{"order.paid", "invoice.*"}
		})
		b.restartAfter(cloneSQL(ep))
		if n := b.Stats().Lanes; n != clones {
			t.Fatalf("%d endpoints were loaded, want %d", n, clones)
		}
		before := liveHeap()
		second := enginetest.Start(t, b.opt)
		perEndpoint := (liveHeap() - before) / clones
		t.Logf("%d bytes per endpoint", perEndpoint)
		if perEndpoint > maxBytes {
			t.Errorf("%d bytes per endpoint, want at most %d", perEndpoint, maxBytes)
		}
		b.require(second.Stop(t.Context()))
	})
}

func TestChangesAreReadInPages(t *testing.T) {
	for name, changed := range map[string]string{
		"one version":   `1`,
		"many versions": `1 + (key - %d)`,
		"large groups":  `1 + (key - %d) / 700`,
		"a late group":  `1 + CASE WHEN key - %[1]d < 3000 THEN key - %[1]d ELSE 3000 END`,
	} {
		t.Run(name, func(t *testing.T) {
			enginetest.EachStore(t, func(t *testing.T, dsn string) {
				b := startOn(t, dsn)
				ep, _ := b.hook(receivertest.New(t, nil))
				version := strings.NewReplacer("%d", fmt.Sprint(ep.Key), "%[1]d", fmt.Sprint(ep.Key)).Replace(changed)
				b.restartAfter(cloneSQL(ep) + `UPDATE surehook.endpoints SET deleted = key % 2 = 0, changed = ` + version + `;
					UPDATE surehook.counters SET value = (SELECT max(changed) FROM surehook.endpoints) WHERE name = 'config'`)
				if n := b.Stats().Lanes; n != clones/2 {
					t.Errorf("%d endpoints were loaded, want %d", n, clones/2)
				}
				seen := make(map[int64]bool)
				_, err := engineparts.Of(b.Engine).Store.VisitChanges(t.Context(), 0, func(page []*surehook.Endpoint) {
					if len(page) > clones/4 {
						t.Errorf("a page has %d endpoints", len(page))
					}
					for _, e := range page {
						seen[e.Key] = true
					}
				})
				b.require(err)
				if len(seen) != clones {
					t.Errorf("%d endpoints have changed, want %d", len(seen), clones)
				}
			})
		})
	}
}

func TestEveryTenantsPartnerAndRetentionIsRead(t *testing.T) {
	const tenants = 4500
	enginetest.EachStore(t, func(t *testing.T, dsn string) {
		b := startOn(t, dsn)
		b.restartAfter(fmt.Sprintf(`INSERT INTO surehook.tenants (key, id, name, partner, events_days, created_at)
			WITH RECURSIVE n (i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < %d)
			SELECT i, 't' || i, '', 'p' || (i %% 3), 7, 0 FROM n`, tenants))
		for i := 1; i <= tenants; i++ {
			if got := b.Partner(fmt.Sprint("t", i)); got != fmt.Sprint("p", i%3) {
				t.Fatalf("tenant %d has the partner %q", i, got)
			}
		}
		days := 0
		b.require(engineparts.Of(b.Engine).Store.VisitRetentions(t.Context(), func(_ string, n int) error {
			days += n
			return nil
		}))
		if days != 7*tenants {
			t.Errorf("%d days in all, want %d", days, 7*tenants)
		}
		if b.dsn == "" {
			return // only PostgreSQL has other nodes that move tenants
		}
		b.sql(`INSERT INTO surehook.partner_changes SELECT id, 1 + key / 700 FROM surehook.tenants`)
		moved, err := b.store.PartnerChanges(t.Context(), 0)
		b.require(err)
		if len(moved) != tenants {
			t.Errorf("%d tenants have moved, want %d", len(moved), tenants)
		}
	})
}

// The row is damaged, so that any read of it is logged.
func TestAStartDoesNotReadOldDeletedEndpoints(t *testing.T) {
	enginetest.EachStore(t, func(t *testing.T, dsn string) {
		b := startOn(t, dsn)
		ep, _ := b.hook(receivertest.New(t, nil))
		b.require(b.DeleteWebhook(t.Context(), ep.ID, engine.Actor{}))
		b.restart()
		b.restartAfter(`UPDATE surehook.endpoints SET headers = 'damaged'`)
		if logs := b.logs.String(); strings.Contains(logs, "a stored value is damaged") {
			t.Error(logs)
		}
	})
}

func TestAStartEndsTheDeliveriesOfADeletedEndpoint(t *testing.T) {
	enginetest.EachStore(t, func(t *testing.T, dsn string) {
		b := startOn(t, dsn)
		r := receivertest.New(t, nil)
		b.hook(r, func(w *engine.Webhook) { w.Limits.Paused = true })
		b.publish("a", "1")
		b.restartAfter(`UPDATE surehook.endpoints SET deleted = true, enabled = false`)
		b.idle()
		b.until("the lane is dropped", func() bool { return b.Stats().Lanes == 0 })
		if n := len(r.Requests()); n > 0 {
			t.Errorf("%d requests", n)
		}
	})
}

func TestTheScanFindsEveryEndpointWithDeliveries(t *testing.T) {
	enginetest.EachStore(t, func(t *testing.T, dsn string) {
		b := startOn(t, dsn)
		ep, _ := b.hook(receivertest.New(t, nil), func(w *engine.Webhook) { w.Limits.Paused = true })
		b.restartAfter(cloneSQL(ep))
		item := storage.Append{Event: &surehook.Event{ID: "evt_1", Type: "a", Data: []byte("1"), OccurredAt: b.now()}}
		for i := range int64(clones) {
			item.Targets = append(item.Targets, storage.Target{EndpointKey: ep.Key + i})
		}
		_, err := b.store.Append(t.Context(), storage.AppendRequest{Version: 1, Items: []storage.Append{item}})
		b.require(err)
		due, err := b.store.DueEndpoints(t.Context())
		b.require(err)
		if len(due) != clones {
			t.Errorf("%d endpoints have deliveries, want %d", len(due), clones)
		}
	})
}

func TestALaterStartSealsWhatWasWrittenWithoutKeys(t *testing.T) {
	enginetest.EachStore(t, func(t *testing.T, dsn string) {
		b := startOn(t, dsn)
		b.hook(receivertest.New(t, nil), withCredentials)
		b.restart()
		b.wrap = func(s storage.Store) storage.Store { // the store has no keys yet
			b.require(s.CreateEndpoint(t.Context(), &surehook.Endpoint{ID: "whk_1", URL: "https://hooks.example.com" + tokenPath}, 0, nil))
			return s
		}
		b.restart()
		if n := b.clearTextCopies(); n > 0 {
			t.Errorf("%d copies in clear text", n)
		}
	})
}
