package outbox_test

import (
	"net/http"
	"path/filepath"
	"runtime"
	"testing"
	"time"

	"github.com/surehook/surehook/internal/app"
	"github.com/surehook/surehook/internal/testkit"
	"github.com/surehook/surehook/internal/testkit/outboxtest"
	"github.com/surehook/surehook/internal/testkit/receivertest"
)

const noEndpointWarning = "until this store has an endpoint"

func (s *server) takeOver() {
	s.t.Helper()
	s.call(http.MethodPost, "/v1/sources/shop/take-over", "")
}

func (s *server) awaitExclusion() {
	s.t.Helper()
	s.awaitFailure("disconnected", "second_reader", "surehook sources take-over shop")
}

// startEmpty starts a server on a new store without an endpoint.
func startEmpty(t *testing.T, url string) *server {
	t.Helper()
	s := newServer(t, url)
	s.noEndpoint = true
	return s.start()
}

// startReader returns a server that has read one event, "first".
func startReader(t *testing.T, db *table) *server {
	t.Helper()
	if db.Kind == sqlite && runtime.GOOS != "linux" {
		t.Skip("a SQLite file has markers only on Linux")
	}
	s := newServer(t, db.URL).start()
	db.Insert(event("first"))
	db.awaitEmpty()
	return s
}

func TestNewStoreTakesNoRowUntilItHasAnEndpoint(t *testing.T) {
	eachTable(t, func(t *testing.T, db *table) {
		db.Insert(`{"type":"waiting","tenant_id":"acme","data":{}}`)
		s := startEmpty(t, db.URL)
		s.awaitWarning(noEndpointWarning)

		t.Log("neither a takeover nor a restart makes it the reader")
		s.takeOver()
		s.stop()
		s.start().awaitWarning(noEndpointWarning)
		if status := s.await("state", "running"); status.Get("lag").Raw != "null" {
			t.Errorf("the source is %s, want no lag, which would raise an alert", status.Raw)
		}
		if got := s.get("/v1/status").Get("sources.0.warning").Str; !containsFold(got, noEndpointWarning) {
			t.Errorf("the status has the warning %q, want one about the endpoint", got)
		}
		s.awaitProblems()
		db.expectRows(1, 0)

		receiver := receivertest.New(t, nil)
		endpoint := s.call(http.MethodPost, "/v1/webhooks", `{"tenant_id":"acme","url":"`+receiver.URL+`"}`).Get("id").Str
		receiver.Wait(t, 1)
		db.awaitEmpty()

		t.Log("a reader needs no endpoint")
		s.call(http.MethodDelete, "/v1/webhooks/"+endpoint, "")
		s.stop()
		db.Insert(event("later"))
		s.start()
		db.awaitEmpty()
	})
}

func TestNewStoreStaysOutUntilItTakesOver(t *testing.T) {
	eachTable(t, func(t *testing.T, db *table) {
		original := startReader(t, db)
		second := startEmpty(t, db.URL)
		second.awaitExclusion()
		second.ensureEndpoint()

		t.Log("both restart")
		original.stop()
		second.stop()
		db.Insert(event("second"))
		second.start().awaitExclusion()
		db.expectRows(1, 0)
		original.start()
		db.awaitEmpty()
		original.expectEvents("first", "second")
		original.awaitProblems()

		original.stop()
		db.Insert(event("third"))
		second.takeOver()
		db.awaitEmpty()
		second.expectEvents("third")
		second.awaitProblems()
		if got := second.get("/v1/audit-log?limit=1").Get("items.0.[action,target]").Raw; got != `["source.take_over","shop"]` {
			t.Errorf("the last audit entry is %s, want the takeover", got)
		}
	})
}

func TestWaitingStoreSeesAReaderThatReturns(t *testing.T) {
	eachTable(t, func(t *testing.T, db *table) {
		original := startReader(t, db)
		original.stop()
		second := startEmpty(t, db.URL)
		second.awaitWarning(noEndpointWarning)
		original.start()
		second.awaitExclusion()
	})
}

func TestReaderOfAnotherTableStaysOut(t *testing.T) {
	eachTable(t, func(t *testing.T, db *table) {
		needsMarkers(t, db)
		production := startReader(t, db)
		own := newTable(t, outboxtest.New(t, db.Kind))
		staging := startReader(t, own)
		staging.stop()
		staging.url = db.URL
		staging.start()
		db.Insert(event("second"))
		staging.awaitExclusion()
		db.awaitEmpty()
		production.expectEvents("first", "second")

		t.Log("it is still the reader of its own table")
		staging.stop()
		staging.url = own.URL
		own.Insert(event("own"))
		staging.start()
		own.awaitEmpty()
		staging.expectEvents("first", "own")
	})
}

func TestUpgradedAndMovedStoresRemainTheReader(t *testing.T) {
	eachTable(t, func(t *testing.T, db *table) {
		s := startEmpty(t, db.URL)
		s.awaitWarning(noEndpointWarning)
		s.stop()
		store := outboxtest.OnSQLite(t, filepath.Join(s.data, app.StoreFile))
		store.Exec("DELETE FROM settings WHERE name = 'outbox_roles:shop'") // as 1.3 leaves it
		check(t, store.DB.Close())
		db.Insert(event("upgraded"))
		s.start()
		db.awaitEmpty()
		s.stop()

		moved := newNode(t, db.URL, "")
		moved.noEndpoint = true
		copyStore(t, s.data, moved.data)
		db.Insert(event("moved"))
		moved.start()
		db.awaitEmpty()
		moved.expectEvents("upgraded", "moved")
	})
}

func TestWaitingStoreFollowsTheIdleInterval(t *testing.T) {
	eachServerTable(t, func(t *testing.T, db *table) {
		db.Insert(event("waiting"))
		network := newProxy(t, db.URL)
		s := newServer(t, network.url)
		s.noEndpoint = true
		s.reconnect = time.Second
		s.env = append(s.env, "SUREHOOK_OUTBOX_IDLE_INTERVAL=8s")
		s.start().awaitWarning(noEndpointWarning)
		testkit.WaitFor(t, patience, "the source should close its connection", func() bool { return network.connections() == 0 })
		s.ensureEndpoint()
		db.awaitEmpty()
		if got := s.status().Get("last_error").Str; got != "" {
			t.Errorf("the source had the error %q, want none", got)
		}
	})
}
