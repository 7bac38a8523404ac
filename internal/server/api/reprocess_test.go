package api_test

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/tidwall/gjson"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/engine"
	"github.com/surehook/surehook/internal/core/engineparts"
	"github.com/surehook/surehook/internal/core/event/expr"
	"github.com/surehook/surehook/internal/core/storage"
	"github.com/surehook/surehook/internal/server/api"
	"github.com/surehook/surehook/internal/server/broker"
	"github.com/surehook/surehook/internal/service"
	"github.com/surehook/surehook/internal/source"
	"github.com/surehook/surehook/internal/testkit/enginetest"
)

const (
	brokenTransform = `{"type": body.kynd, "data": body}`
	fixedTransform  = `body.kind == "ping" ? null : {"type": body.kind, "owner": key, "subjects": [headers.shop], "data": body}`
	refusalsPath    = "/v1/sources/shop/refusals"
	reprocessPath   = "/v1/sources/shop/reprocess"
	previewPath     = "/v1/sources/preview"
)

// oneBatch is a broker that delivers one batch.
type oneBatch struct {
	batch   []broker.Message
	settled chan struct{}
}

func (b *oneBatch) Next(ctx context.Context) ([]broker.Message, error) {
	if b.batch == nil {
		<-ctx.Done()
	}
	return b.batch, ctx.Err()
}

func (b *oneBatch) Settle(context.Context, []broker.Message, broker.Keep) error {
	b.batch = nil
	close(b.settled)
	return nil
}

func (*oneBatch) Inspect(context.Context) (broker.Report, error) { return broker.Report{}, nil }
func (*oneBatch) Close()                                         {}

// sourceNode is a node with the source "shop". All nodes of a test share a site's store.
type sourceNode struct {
	site    *site
	config  source.Config
	status  *source.Status
	handler *api.Handler
}

func newSourceNode(t *testing.T, s *site, store storage.Sources, transform string) *sourceNode {
	return newTenantSourceNode(t, s, store, "acme", transform)
}

func newTenantSourceNode(t *testing.T, s *site, store storage.Sources, tenant, transform string) *sourceNode {
	mapping, err := expr.CompileMapping(transform)
	if err != nil {
		t.Fatal(err)
	}
	config := source.Config{Name: "shop", Type: source.TypeKafka, Tenant: tenant, Transform: mapping}
	tracker := source.NewTracker(source.TrackerOptions{Sources: []source.Config{config}, Store: store})
	return &sourceNode{site: s, config: config, status: tracker.Statuses()["shop"], handler: api.New(api.Options{Engine: s.e, Sources: tracker})}
}

func (n *sourceNode) consume(t *testing.T, batch []broker.Message) {
	b := &oneBatch{batch: batch, settled: make(chan struct{})}
	intake := broker.Start(t.Context(), broker.Options{Source: &n.config, Status: n.status, Logger: slog.New(slog.DiscardHandler), MaxBytes: 1 << 20,
		Intake: service.New(service.Options{Engine: n.site.e}).Intake, Open: func(context.Context) (broker.Consumer, error) { return b, nil }})
	<-b.settled
	if err := intake.Stop(t.Context()); err != nil {
		t.Fatal(err)
	}
}

func (n *sourceNode) call(key, method, path, body string) (int, gjson.Result) {
	r := httptest.NewRequestWithContext(context.Background(), method, path, strings.NewReader(body))
	r.Header.Set("Authorization", "Bearer "+key)
	r.Header.Set("Content-Type", "application/json")
	w := httptest.NewRecorder()
	n.handler.ServeHTTP(w, r)
	return w.Code, gjson.Parse(w.Body.String())
}

func (n *sourceNode) expect(t *testing.T, method, path, body, query, want string) {
	t.Helper()
	if _, got := n.call(adminKey, method, path, body); got.Get(query).Raw != want {
		t.Errorf("%s %s %s: %s is %s, want %s in %.600s", method, path, body, query, got.Get(query).Raw, want, got.Raw)
	}
}

func shopMessage(position int, body string) broker.Message {
	return broker.Message{Identity: fmt.Sprint("\xff", position), Position: fmt.Sprint("shop/0/", position), Time: time.UnixMilli(int64(position)),
		Key: []byte("order-7"), Headers: map[string]string{"shop": "north"}, Body: []byte(body)}
}

// failingRemoval stops reprocessing where a crash would do most harm: after the events are stored.
type failingRemoval struct{ storage.Sources }

func (failingRemoval) RemoveRefusals(context.Context, string, []string) error {
	return errors.New("interrupted")
}

func TestReprocessingCreatesNoDuplicates(t *testing.T) {
	const messages = 6
	batch := func() (out []broker.Message) {
		for i := range messages {
			out = append(out, shopMessage(i, fmt.Sprintf(`{"kind":"paid","n":%d}`, i)))
		}
		return out
	}
	enginetest.EachStore(t, func(t *testing.T, dsn string) {
		s := newSite(t, dsn)
		store := engineparts.Of(s.e).Store
		newSourceNode(t, s, store, brokenTransform).consume(t, batch())
		interrupted := newSourceNode(t, s, failingRemoval{store}, fixedTransform)
		_, listed := interrupted.call(adminKey, "GET", refusalsPath, "")
		oldest := `{"ids":[` + listed.Get("items.@reverse.0.id").Raw + `]}`
		if status, _ := interrupted.call(adminKey, "POST", reprocessPath, oldest); status != http.StatusInternalServerError {
			t.Fatalf("an interrupted call: %d", status)
		}
		interrupted.expect(t, "GET", "/v1/audit-log?limit=1", "", "items.0.[action,target]", `["source.reprocess","shop"]`)

		nodes := []*sourceNode{newSourceNode(t, s, store, fixedTransform), newSourceNode(t, s, store, fixedTransform)}
		var calls sync.WaitGroup
		for _, n := range nodes {
			calls.Go(func() { n.expect(t, "POST", reprocessPath, "{}", "remaining", "[]") })
		}
		calls.Wait()
		nodes[0].expect(t, "POST", reprocessPath, "{}", "[accepted,duplicate]", "[0,0]")
		nodes[0].expect(t, "GET", refusalsPath, "", "items.#", "0")

		redelivered := newSourceNode(t, s, store, `{"type": "changed.again", "data": 1}`)
		redelivered.consume(t, batch())
		if _, _, counts := redelivered.status.Local(); counts != (source.Counts{Duplicate: messages}) {
			t.Errorf("the redelivery: %+v", counts)
		}
		nodes[0].expect(t, "GET", "/v1/events?type=paid", "", "items.#", fmt.Sprint(messages))
	})
}

func TestPreviewAndReprocessRefusals(t *testing.T) {
	enginetest.EachStore(t, func(t *testing.T, dsn string) {
		s := newSite(t, dsn)
		const paid = `{"kind":"paid"}`
		batch := []broker.Message{shopMessage(0, paid), shopMessage(1, `{"kind":"ping"}`), shopMessage(2, `{"kind":"not a type"}`),
			shopMessage(3, paid+strings.Repeat(" ", source.MaxRefusalBody)), shopMessage(4, paid), shopMessage(5, paid), {Position: "gap", Refusal: errors.New("deleted")}}
		batch[4].Headers["large"] = strings.Repeat("x", source.MaxRefusalBody)
		batch[5].Identity = ""
		store := engineparts.Of(s.e).Store
		old := newSourceNode(t, s, store, brokenTransform)
		old.consume(t, batch)
		old.expect(t, "GET", refusalsPath, "", "items.@reverse.#.whole", "[true,true,true,true,true,true,false]")

		_, listed := old.call(adminKey, "GET", refusalsPath, "")
		preview := func(position int) string {
			return fmt.Sprintf(`{"source":"shop","transform":%q,"refusal_id":%s}`, fixedTransform, listed.Get(fmt.Sprintf("items.@reverse.%d.id", position)).Raw)
		}
		old.expect(t, "POST", previewPath, preview(0), "event.[type,tenant_id,owner,subjects,data]", `["paid","acme","order-7",["north"],`+paid+`]`)
		old.expect(t, "POST", previewPath, preview(1), "result", `"skipped"`)
		old.expect(t, "POST", previewPath, preview(2), "result", `"refused"`)
		old.expect(t, "POST", previewPath, `{"source":"shop","message":{"body":"{}"}}`, "reason", listed.Get("items.@reverse.0.reason").Raw)
		old.expect(t, "POST", previewPath, `{"tenant_id":"acme","message":{"body":"{\"type\":\"a\",\"data\":1,\"tenant_id\":\"b\"}"}}`, "result", `"refused"`)
		old.expect(t, "GET", "/v1/events", "", "items.#", "0")
		reader := gjson.GetBytes(s.admin("POST", "/v1/keys", `{"platform":true,"name":"reader","permissions":["read","webhooks:manage"]}`).Raw, "key").Str
		for _, c := range []struct {
			key, path, body string
			status          int
		}{
			{reader, previewPath, preview(0), http.StatusForbidden}, {reader, reprocessPath, "{}", http.StatusForbidden},
			{adminKey, previewPath, preview(6), http.StatusBadRequest}, {adminKey, previewPath, "{}", http.StatusBadRequest},
			{adminKey, reprocessPath, `{"ids":[]}`, http.StatusBadRequest}, {adminKey, reprocessPath, `{"ids":["x"]}`, http.StatusNotFound},
			{adminKey, "/v1/sources/absent/reprocess", "{}", http.StatusNotFound},
		} {
			if status, got := old.call(c.key, "POST", c.path, c.body); status != c.status {
				t.Errorf("%s %s: %d %s", c.path, c.body, status, got.Raw)
			}
		}

		_, previewed := old.call(adminKey, "POST", previewPath, preview(0))
		fixed := newSourceNode(t, s, store, fixedTransform)
		fixed.expect(t, "POST", reprocessPath, "{}", "[accepted,skipped,remaining.#.position]", `[3,1,["shop/0/2","shop/0/5","gap"]]`)
		fixed.expect(t, "GET", "/v1/events", "", "items.@reverse.0.id", previewed.Get("event.id").Raw)
		fixed.expect(t, "GET", refusalsPath, "", "items.#", "3")
	})
}

const perTenantTransform = `body.map(tenant, {"type": "paid", "tenant_id": tenant, "data": 1})`

func TestReprocessingDoesNotUndoAnErasure(t *testing.T) {
	enginetest.EachStore(t, func(t *testing.T, dsn string) {
		s := newSite(t, dsn)
		store := engineparts.Of(s.e).Store
		broken := newTenantSourceNode(t, s, store, "", brokenTransform)
		fixed := newTenantSourceNode(t, s, store, "", perTenantTransform)
		broken.consume(t, []broker.Message{shopMessage(0, `["acme","globex"]`), shopMessage(1, `["acme"]`)})
		s.admin("POST", "/v1/erasures", `{"tenant_id":"acme"}`)
		if err := store.ExpireSources(t.Context(), storage.SourceRetention{Sources: time.Hour, Refusals: time.Hour}); err != nil {
			t.Fatal(err)
		}
		_, listed := fixed.call(adminKey, "GET", refusalsPath, "")
		fixed.expect(t, "POST", previewPath, `{"source":"shop","refusal_id":`+listed.Get("items.0.id").Raw+`}`, "result", `"skipped"`)
		fixed.expect(t, "POST", reprocessPath, "{}", "[accepted,skipped,erased,remaining]", "[1,1,2,[]]")
		fixed.expect(t, "GET", "/v1/events", "", "items.#.tenant_id", `["globex"]`)
		fixed.expect(t, "GET", refusalsPath, "", "items.#", "0")

		broken.consume(t, []broker.Message{shopMessage(2, `["acme"]`)}) // it arrives after the erasure
		fixed.expect(t, "POST", reprocessPath, "{}", "[accepted,erased]", "[1,0]")
		if err := store.ExpireSources(t.Context(), storage.SourceRetention{Sources: time.Hour, Refusals: time.Hour}); err != nil {
			t.Fatal(err)
		}
		if erased, err := store.SourceErasures(t.Context(), "shop"); err != nil || len(erased) > 0 {
			t.Errorf("without refusals, these erasures remain: %v, %v", erased, err)
		}
	})
}

func TestReprocessingDoesNotUndoTheErasureOfAnIdentity(t *testing.T) {
	enginetest.EachStore(t, func(t *testing.T, dsn string) {
		s := newSite(t, dsn)
		store := engineparts.Of(s.e).Store
		broken := newTenantSourceNode(t, s, store, "", brokenTransform)
		fixed := newTenantSourceNode(t, s, store, "", `body.map(x, {"type": "paid", "tenant_id": x[0], "identity_id": x[1], "data": 1})`)
		broken.consume(t, []broker.Message{shopMessage(0, `[["acme","ann"],["acme","bob"],["globex","ann"]]`)})
		s.admin("POST", "/v1/erasures", `{"tenant_id":"acme","identity_id":"ann"}`)
		broken.consume(t, []broker.Message{shopMessage(1, `[["acme","ann"]]`)}) // it arrives after the erasure
		fixed.expect(t, "POST", reprocessPath, "{}", "[accepted,erased]", "[2,1]")
		fixed.expect(t, "GET", "/v1/events?tenant_id=acme", "", "items.#.identity_id", `["ann","bob"]`)
		fixed.expect(t, "GET", "/v1/events?tenant_id=globex", "", "items.#.identity_id", `["ann"]`)
	})
}

// racingErasure erases acme after reprocessing has read a refusal, and before it stores the events.
type racingErasure struct {
	storage.Sources
	e *engine.Engine
}

func (r racingErasure) Refusal(ctx context.Context, name, digest string, maxAge time.Duration) (*storage.SourceRefusal, error) {
	row, err := r.Sources.Refusal(ctx, name, digest, maxAge)
	_, eraseErr := r.e.Erase(ctx, engine.EraseRequest{Tenant: "acme"}, engine.Actor{})
	return row, errors.Join(err, eraseErr)
}

func TestAnErasureDuringReprocessingCoversItsEvents(t *testing.T) {
	enginetest.EachStore(t, func(t *testing.T, dsn string) {
		s := newSite(t, dsn)
		store := engineparts.Of(s.e).Store
		newTenantSourceNode(t, s, store, "", brokenTransform).consume(t, []broker.Message{shopMessage(0, `["acme","globex"]`)})
		fixed := newTenantSourceNode(t, s, racingErasure{store, s.e}, "", perTenantTransform)
		fixed.expect(t, "POST", reprocessPath, "{}", "remaining", "[]")
		for tenant, want := range map[string]string{"acme": "", "globex": "1"} {
			_, events := fixed.call(adminKey, "GET", "/v1/events?tenant_id="+tenant, "")
			fixed.expect(t, "GET", "/v1/events/"+events.Get("items.0.id").Str, "", "data", want)
		}
	})
}

func TestErasureFindsRefusalsUnderEachNameOfATenant(t *testing.T) {
	enginetest.EachStore(t, func(t *testing.T, dsn string) {
		s := newSite(t, dsn)
		store := engineparts.Of(s.e).Store
		for i, c := range []struct{ sourceTenant, transform, erase string }{
			{"uid-0", brokenTransform, "app_0"},
			{"app_1", brokenTransform, "uid-1"},
			{"", `{"type": "not a type", "tenant_id": "uid-2", "data": 1}`, "app_2"},
		} {
			setUID := func(app *surehook.Tenant) { app.UID = fmt.Sprint("uid-", i) }
			if _, err := engineparts.Of(s.e).Store.SaveApplication(t.Context(), fmt.Sprint("app_", i), true, setUID, nil); err != nil {
				t.Fatal(err)
			}
			n := newTenantSourceNode(t, s, store, c.sourceTenant, c.transform)
			n.consume(t, []broker.Message{shopMessage(i, `{}`)})
			n.expect(t, "GET", refusalsPath, "", "items.#", "1")
			s.admin("POST", "/v1/erasures", fmt.Sprintf(`{"tenant_id":%q}`, c.erase))
			n.expect(t, "GET", refusalsPath, "", "items.#", "0")
		}

		if _, err := engineparts.Of(s.e).Store.PutSetting(t.Context(), storage.DeletedUIDSetting+"gone", []byte("app_gone"), true); err != nil {
			t.Fatal(err)
		}
		newTenantSourceNode(t, s, store, "", brokenTransform).consume(t, []broker.Message{shopMessage(3, `["gone"]`)})
		s.admin("POST", "/v1/erasures", `{"tenant_id":"app_gone"}`)
		newTenantSourceNode(t, s, store, "", perTenantTransform).expect(t, "POST", reprocessPath, "{}", "[accepted,erased]", "[0,1]")
	})
}
