package outbox_test

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/tidwall/gjson"

	"github.com/surehook/surehook/internal/testkit/receivertest"
)

// TestRowIsTheBodyOfThePublishRoute runs its checks in order on one server. Each uses its own
// event types and IDs, and leaves the table empty.
func TestRowIsTheBodyOfThePublishRoute(t *testing.T) {
	eachTable(t, func(t *testing.T, db *table) {
		s := newServer(t, db.URL)
		s.env = append(s.env, "SUREHOOK_CARRY_TRACEPARENT=true")
		s.start()
		checkAllFields(t, db, s)
		checkExactData(t, db, s)
		checkExplicitIDs(t, db, s)
		checkApplicationUID(t, db, s)
		checkSchedule(t, db, s)
		checkSchema(t, db, s)
		checkForgottenTenant(t, db, s)
		checkIntegerIdentifiers(t, db, s)
		checkTraceparent(t, db, s)
		checkQuotaAndSuspension(t, db, s)
	})
}

// subscribe creates an endpoint for one event type of a tenant.
func (s *server) subscribe(tenant, eventType string) *receivertest.Receiver {
	s.t.Helper()
	receiver := receivertest.New(s.t, nil)
	s.call(http.MethodPost, "/v1/webhooks", fmt.Sprintf(`{"tenant_id":%q,"url":%q,"event_types":[%q]}`, tenant, receiver.URL, eventType))
	return receiver
}

func checkAllFields(t *testing.T, db *table, s *server) {
	receiver := s.subscribe("acme", "fields")
	occurred := time.Now().Add(-time.Hour).UTC().Format(time.RFC3339)
	body := func(id string) string {
		return fmt.Sprintf(`{"id":%q,"type":"fields","tenant_id":"acme","identity_id":"ann","owner":"A-17","subjects":["shop:1","shop:2"],
			"occurred_at":%q,"headers":{"X-Shop":"north"},"data":{"order":"A-17"}}`, id, occurred)
	}
	s.call(http.MethodPost, "/v1/events", body("from-api"))
	db.Insert(body("from-row"))
	db.awaitEmpty()

	const fields = "{type,tenant_id,identity_id,owner,subjects,occurred_at,headers,data}"
	if got, want := s.get("/v1/events/from-row").Get(fields).Raw, s.get("/v1/events/from-api").Get(fields).Raw; got != want {
		t.Errorf("the row became %s, want %s as from the API", got, want)
	}
	requests := receiver.Wait(t, 2)
	if !slices.ContainsFunc(requests, func(r receivertest.Request) bool { return r.ID() == "from-row" && r.Get("X-Shop") == "north" }) {
		t.Errorf("the receiver got %q and %q, want a request with the row's ID and header", requests[0].Header, requests[1].Header)
	}
}

// checkExactData uses data that jsonb would rewrite, that utf8mb3 would damage, and that is too long for MySQL's text.
func checkExactData(t *testing.T, db *table, s *server) {
	data := `{"z": 1.10,  "a":"🙂 é \u00e9 \u0000 \\ ' ? %s","a":1e2,"long":"` + strings.Repeat("🚀", 20_000) + `"}`
	db.Insert(`{"id":"exact","type":"exact","tenant_id":"acme","data":` + data + `}`)
	db.awaitEmpty()
	if got := s.get("/v1/events/exact").Get("data").Raw; got != data {
		t.Errorf("the event's data is %.100s (%d bytes), want %.100s (%d bytes)", got, len(got), data, len(data))
	}
}

func checkExplicitIDs(t *testing.T, db *table, s *server) {
	const first = `{"id":"once","type":"once","tenant_id":"acme","data":1}`
	db.Insert(first, first)
	db.awaitEmpty()
	db.Insert(first, `{"id":"once","type":"once","tenant_id":"acme","data":2}`)
	db.awaitRows(0, 1)
	if got := db.texts("SELECT event FROM surehook_outbox")[0]; got == first {
		t.Errorf("the repeated row is refused, want the row with the same ID and other data")
	}
	if got := s.get("/v1/events?type=once").Get("items.#").Int(); got != 1 {
		t.Errorf("four rows with one ID became %d events, want 1", got)
	}
	db.Exec("DELETE FROM surehook_outbox")
}

func checkApplicationUID(t *testing.T, db *table, s *server) {
	application := s.call(http.MethodPost, "/api/v1/app", `{"name":"Initech","uid":"initech"}`).Get("id").Str
	db.Insert(`{"id":"by-uid","type":"uid","tenant_id":"initech","data":{}}`)
	db.awaitEmpty()
	if got := s.get("/v1/events/by-uid").Get("tenant_id").Str; got != application {
		t.Errorf("the event's tenant is %q, want the application %q that has the uid", got, application)
	}
}

func checkSchedule(t *testing.T, db *table, s *server) {
	due := time.Now().Add(48 * time.Hour).Truncate(time.Second)
	db.Insert(fmt.Sprintf(`{"id":"later","type":"later","tenant_id":"acme","deliver_at":%q,"data":{}}`, due.Format(time.RFC3339)))
	db.awaitEmpty()
	if got := s.get("/v1/events/later"); got.Get("status").Str != "scheduled" || !got.Get("deliver_at").Time().Equal(due) {
		t.Errorf("the event is %s, want it scheduled for %v", got.Raw, due)
	}
}

func checkSchema(t *testing.T, db *table, s *server) {
	s.call(http.MethodPut, "/v1/event-types/checked", `{"validate":true,"schema":{"type":"object","required":["order"]}}`)
	db.Insert(event("checked"), `{"id":"valid","type":"checked","data":{"order":1}}`)
	db.awaitRows(0, 1)
	if got := db.reasons()[0]; !strings.Contains(got, "order") {
		t.Errorf("the reason is %q, want it to name the missing property", got)
	}
	s.get("/v1/events/valid")
	db.Exec("DELETE FROM surehook_outbox")
}

func checkForgottenTenant(t *testing.T, db *table, s *server) {
	s.subscribe("acme", "scoped")
	db.Insert(`{"type":"scoped","data":{}}`, `{"id":"stated","type":"scoped","platform":true,"data":{}}`)
	db.awaitRows(0, 1)
	if got := db.reasons()[0]; !strings.Contains(got, "tenant_id") || !strings.Contains(got, "platform") {
		t.Errorf("the reason is %q, want it to name both remedies", got)
	}
	s.get("/v1/events/stated")
	db.Exec("DELETE FROM surehook_outbox")
}

func checkIntegerIdentifiers(t *testing.T, db *table, s *server) {
	const big = "123456789012345678901234567890"
	body := func(id string) string {
		return fmt.Sprintf(`{"id":%s,"type":"integers","tenant_id":42,"identity_id":9007199254740993,"owner":%s,"data":{}}`, id, big)
	}
	db.Insert(body("1"))
	s.call(http.MethodPost, "/v1/events", body("2"))
	s.call(http.MethodPost, "/v1/events/batch", `{"events":[`+body("3")+`]}`)
	db.awaitEmpty()
	for _, id := range []string{"1", "2", "3"} {
		got := s.get("/v1/events/" + id).Get("[tenant_id,identity_id,owner]").Raw
		if want := `["42","9007199254740993","` + big + `"]`; got != want {
			t.Errorf("event %s has the identifiers %s, want %s", id, got, want)
		}
	}
	if got := s.call(http.MethodPost, "/v1/events", body(`"1"`)); !got.Get("duplicate").Bool() {
		t.Errorf("the receipt for the same ID as a string is %s, want a duplicate", got.Raw)
	}
}

func checkTraceparent(t *testing.T, db *table, s *server) {
	const trace = "00-4bf92f3577b34da6a3ce929d0e0e4736-00f067aa0ba902b7-01"
	receiver := s.subscribe("acme", "traced")
	body := func(id, traceparent string) string {
		return fmt.Sprintf(`{"id":%q,"type":"traced","tenant_id":"acme","traceparent":%q,"data":{}}`, id, traceparent)
	}
	db.Insert(body("traced-row", trace), body("untraced", "invalid"))
	s.call(http.MethodPost, "/v1/events", body("traced-api", trace))
	s.call(http.MethodPost, "/v1/events/batch", `{"events":[`+body("traced-batch", trace)+`]}`)
	for _, r := range receiver.Wait(t, 4) {
		want := trace
		if r.ID() == "untraced" {
			want = ""
		}
		if got := r.Get("traceparent"); got != want {
			t.Errorf("%s arrived with the traceparent %q, want %q", r.ID(), got, want)
		}
	}
	db.awaitEmpty()
}

func checkQuotaAndSuspension(t *testing.T, db *table, s *server) {
	s.call(http.MethodPut, "/v1/tenants/limited", `{"name":"Limited","quota":{"events_per_day":1}}`)
	s.call(http.MethodPut, "/v1/tenants/suspended", `{"name":"Suspended","status":"suspended"}`)
	const limited = `{"type":"limit","tenant_id":"limited","data":{}}`
	db.Insert(limited, limited, limited, `{"type":"limit","tenant_id":"suspended","data":{}}`)
	db.awaitEmpty()
	if got := s.get("/v1/events?type=limit").Get("items.#").Int(); got != 4 {
		t.Errorf("the rows of a tenant over its quota and of a suspended tenant became %d events, want 4", got)
	}
}

func TestSourceTenantAppliesToEveryRow(t *testing.T) {
	eachTable(t, func(t *testing.T, db *table) {
		db.Insert(`{"type":"unnamed","data":{}}`, event("named"), `{"type":"foreign","tenant_id":"globex","data":{}}`)
		s := newServer(t, db.URL)
		s.fields = "tenant: acme"
		s.start()
		db.awaitRows(0, 1)
		s.expectEvents("unnamed", "named")
		if got := s.get("/v1/events").Get("items.#.tenant_id").Raw; got != `["acme","acme"]` {
			t.Errorf("the events' tenants are %s, want acme for both", got)
		}
	})
}

func TestSourceReadsOnlyItsOwnTable(t *testing.T) {
	eachTable(t, func(t *testing.T, db *table) {
		name := map[string]string{postgres: "billing.order_events", mysql: db.Name + ".order_events", sqlite: "order_events"}[db.Kind]
		if db.Kind == postgres {
			db.Exec("CREATE SCHEMA billing")
		}
		db.Exec(db.schema(name))
		db.Insert(event("default_table"))
		db.Exec("INSERT INTO "+name+" (event) VALUES (?), (?)", badRow, event("named_table"))
		s := newServer(t, db.URL)
		s.fields = "table: " + name
		s.start()
		status := s.awaitStatus("one refused row and no lag", func(status gjson.Result) bool {
			return status.Get("[refused_rows,lag]").Raw == "[1,0]"
		})
		if warning := status.Get("warning").Str; warning != "" {
			t.Errorf("the printed schema gives the warning %q, want none", warning)
		}
		s.expectEvents("named_table")
		db.expectRows(1, 0)
	})
}

func TestOutboxSettingNeedsNoSourcesFile(t *testing.T) {
	eachTable(t, func(t *testing.T, db *table) {
		s := newServer(t, "")
		s.env = append(s.env, "SUREHOOK_OUTBOX="+db.URL)
		s.start()
		db.Insert(event("first"))
		db.awaitEmpty()
		s.expectEvents("first")
		if got, want := s.status().Get("[name,type]").Raw, `["outbox","outbox"]`; got != want {
			t.Errorf("the source's name and type are %s, want %s", got, want)
		}
	})
}

func TestOwnerKeepsItsOrderAcrossBatches(t *testing.T) {
	eachTable(t, func(t *testing.T, db *table) {
		const count = 1100
		values := make([]string, count)
		for i := range values {
			values[i] = fmt.Sprintf(`('{"type":"step","tenant_id":"acme","owner":"A-17","subjects":["%d"],"data":{}}')`, i+1)
		}
		db.Exec("INSERT INTO surehook_outbox (event) VALUES " + strings.Join(values, ","))
		if db.Kind == postgres {
			db.Exec("UPDATE surehook_outbox SET event = event WHERE id % 7 = 0") // moves rows to the end of the heap
		}
		s := newServer(t, db.URL).start()
		db.awaitEmpty()
		events := s.list("/v1/events", 100)
		if len(events) != count {
			t.Fatalf("%d events are stored, want %d", len(events), count)
		}
		for _, stored := range events {
			if got, want := stored.Get("sequence").Int(), stored.Get("subjects.0").Int(); got != want {
				t.Fatalf("row %d has the sequence number %d, want its own place", want, got)
			}
		}
	})
}
