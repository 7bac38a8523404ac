package console_test

import (
	"net/http"
	"net/url"
	"testing"

	"github.com/surehook/surehook/internal/core/engineparts"
	"github.com/surehook/surehook/internal/server/api"
	"github.com/surehook/surehook/internal/server/broker/outbox"
	"github.com/surehook/surehook/internal/source"
	"github.com/surehook/surehook/internal/testkit/outboxtest"
)

const (
	shopPage    = "/console/sources/shop"
	shopRetry   = shopPage + "/retry"
	refusedRows = "SELECT count(*) FROM surehook_outbox WHERE error IS NOT NULL"
)

// withRefusedRows restarts a site with an outbox source that has three refused rows and no reader.
func (s *site) withRefusedRows() *outboxtest.Database {
	db := outboxtest.New(s.t, outboxtest.SQLite)
	db.CreateTable()
	db.Insert(`{"data":1}`, `{"data":2}`, `{"data":3}`)
	db.Exec("UPDATE surehook_outbox SET error = 'type: is required'")
	table, err := source.ParseOutboxTable(db.URL)
	if err != nil {
		s.t.Fatal(err)
	}
	tracker := source.NewTracker(source.TrackerOptions{Store: engineparts.Of(s.e).Store,
		Sources: []source.Config{{Name: "shop", Type: source.TypeOutbox, Outbox: table}}})
	s.serveAPI(api.Options{Sources: tracker, RefusedRows: outbox.NewRefusals(1 << 20)})
	return db
}

func TestRefusedRowsCanBeRetried(t *testing.T) {
	s := lite(t)
	db := s.withRefusedRows()
	b := s.signIn(adminKey)
	b.sees(b.get(shopPage), http.StatusOK, "Retry all", "Retry row 2")

	page := b.post(shopRetry, "id", "2")
	b.sees(page, http.StatusOK, "Retry started", "Retry row 1", "Retry row 3")
	b.sees(page, http.StatusOK, "<dt>Refused rows</dt><dd>2</dd>", `hx-select="#source"`, "outbox.md#refused-rows")
	b.lacks(page, "Retry row 2")
	b.sees(b.post(shopRetry, "id", "2"), http.StatusNotFound)

	b.get(shopPage)
	page = b.post(shopRetry, "all", "yes")
	b.sees(page, http.StatusOK, "Retry started", "No messages are listed")
	b.lacks(page, "Retry all")
	if got := db.Int(refusedRows); got != 0 {
		t.Errorf("%d rows are still refused, want none", got)
	}
	b.sees(b.get("/console/audit"), http.StatusOK, "source.reprocess")
}

func TestRetryNeedsThePermissionTheFormAndASelection(t *testing.T) {
	s := lite(t)
	db := s.withRefusedRows()
	reader := s.signIn(s.key("", "read"))
	reader.lacks(reader.get(shopPage), "Retry all", "Retry row")
	reader.sees(reader.post(shopRetry, "all", "yes"), http.StatusForbidden)

	b := s.signIn(adminKey)
	b.sees(b.do(http.MethodPost, shopRetry, url.Values{"all": {"yes"}}), http.StatusForbidden)
	b.get(shopPage)
	b.sees(b.post(shopRetry, "id", ""), http.StatusBadRequest)
	if got := db.Int(refusedRows); got != 3 {
		t.Errorf("%d rows are still refused, want all 3", got)
	}
}

func TestOnlyAnOutboxOffersRetry(t *testing.T) {
	s := lite(t)
	s.withSource()
	b := s.signIn(adminKey)
	b.lacks(b.get("/console/sources/orders"), "Retry all", "Retry row")
	b.sees(b.post("/console/sources/orders/retry", "all", "yes"), http.StatusNotFound)
}

func TestBrowserRetriesARefusedRow(t *testing.T) {
	t.Parallel()
	s := lite(t)
	db := s.withRefusedRows()
	b := s.tab(t)
	b.signIn(adminKey)
	b.open(shopPage)
	b.click(`button[aria-label="Retry row 2"]`)
	b.see("Retry started")
	b.looks("an outbox source", "console-outbox", false)
	if got := db.Int(refusedRows); got != 2 {
		t.Errorf("%d rows are still refused, want the 2 others", got)
	}
	db.Exec("UPDATE surehook_outbox SET error = 'refused again' WHERE id = 2")
	b.see("refused again")
}
