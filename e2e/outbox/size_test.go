package outbox_test

import (
	"fmt"
	"strings"
	"testing"
)

const (
	kib = 1 << 10
	mib = 1 << 20
)

// largeEvent returns an SQL expression for a row whose data repeats a character.
func (db *table) largeEvent(character string, count int) string {
	const before, after = `'{"type":"large","data":"'`, `'"}'`
	if db.Kind == sqlite {
		return fmt.Sprintf("%s || replace(hex(zeroblob(%d)), '00', '%s') || %s", before, count, character, after)
	}
	return fmt.Sprintf("concat(%s, repeat('%s', %d), %s)", before, character, count, after)
}

// watchTraffic returns a URL for Surehook, and a function that checks how much the database
// has sent there. The function does nothing on SQLite.
func (db *table) watchTraffic() (url string, expectBelow func(limit int64)) {
	if db.Kind == sqlite {
		return db.URL, func(int64) {}
	}
	network := db.countingProxy()
	return network.url, func(limit int64) {
		db.t.Helper()
		if got := network.received.Load(); got >= limit {
			db.t.Errorf("the database has sent %d bytes, want less than %d", got, limit)
		}
	}
}

func TestHugeRowsAreRefusedUnread(t *testing.T) {
	eachTable(t, func(t *testing.T, db *table) {
		db.insertMany(1, "event", db.largeEvent("x", 3*mib))
		db.insertMany(4, "event", db.largeEvent("🙂", 150*kib)) // too large in bytes, but not in characters
		url, expectTrafficBelow := db.watchTraffic()
		s := newServer(t, url)
		s.env = append(s.env, "SUREHOOK_MAX_EVENT_BYTES=128KiB")
		s.start()
		db.awaitRows(0, 5)
		for _, refusal := range s.list("/v1/sources/shop/refusals", 10) {
			if !refusal.Get("truncated").Bool() || !strings.Contains(refusal.Get("reason").Str, "max-event-bytes") {
				t.Errorf("a refusal is %.300s, want it truncated, with a reason that names max-event-bytes", refusal.Raw)
			}
		}
		expectTrafficBelow(2 * mib)

		t.Log("the limit is that of the API, and applies to the data")
		db.insertMany(1, "event", db.largeEvent("x", 128*kib-len(`""`)+1))
		db.insertMany(1, "event", db.largeEvent("x", 128*kib-len(`""`)))
		db.awaitRows(0, 6)
		s.expectEvents("large")
	})
}

func TestBatchesAreBoundedByBytes(t *testing.T) {
	eachServerTable(t, func(t *testing.T, db *table) {
		const count = 24
		db.insertMany(count, "event", db.largeEvent("x", mib-kib))
		url, expectTrafficBelow := db.watchTraffic()
		s := newServer(t, url)
		s.store.set(holdWrites)
		s.start()
		s.store.awaitWrites(t, 1)
		expectTrafficBelow(18 * mib) // one batch of 8 MiB, and one that is read ahead
		s.store.release()
		db.awaitEmpty()
		if got := len(s.list("/v1/events", 100)); got != count {
			t.Errorf("%d events are stored, want %d", got, count)
		}
	})
}

// countingProxy returns a proxy whose counts leave out the overhead of TLS, which MySQL offers by default.
func (db *table) countingProxy() *proxy {
	network := newProxy(db.t, db.URL)
	if db.Kind == mysql {
		network.url += "?ssl-mode=DISABLED"
	}
	return network
}
