package integrate

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/surehook/surehook/client"
	"github.com/surehook/surehook/internal/testkit"
	"github.com/surehook/surehook/internal/testkit/nodetest"
	"github.com/surehook/surehook/internal/testkit/outboxtest"
)

// note has characters that drivers treat specially, and is longer than MySQL's text type.
var note = `100% 'é😀' "\" ? $1 :name %s ` + strings.Repeat("x", 70_000)

// checkDrained starts a server, which must turn the table's rows into events with note as their data.
func checkDrained(t *testing.T, db *outboxtest.Database, want int) {
	t.Helper()
	node := startNode(t, "", "SUREHOOK_OUTBOX="+db.URL)
	node.Call(http.MethodPost, "/v1/webhooks", `{"tenant_id":"42","target":"pull"}`) // a new store takes no row without an endpoint
	testkit.WaitFor(t, patience, "the table to be drained", func() bool {
		return db.Int("SELECT count(*) FROM surehook_outbox WHERE error IS NULL") == 0
	})
	events := node.Call(http.MethodGet, "/v1/events?tenant_id=42", "").Get("items").Array()
	if len(events) != want {
		t.Errorf("the server has %d events, want %d: %s", len(events), want, events)
	}
	for _, event := range events {
		if data := node.Call(http.MethodGet, "/v1/events/"+event.Get("id").Str, "").Get("data"); data.Str != note {
			t.Errorf("an event has the data %.60s, want %.60q", data.Raw, note)
		}
	}
	checkNoWarning(t, node)
}

// openNewTables does what a data API's provider does. A source drains only a table that is closed nevertheless.
func openNewTables(db *outboxtest.Database) {
	if db.Kind == outboxtest.Postgres {
		db.Exec("ALTER DEFAULT PRIVILEGES GRANT SELECT, INSERT, UPDATE, DELETE ON TABLES TO PUBLIC")
	}
}

// checkNoWarning fails if a table that has been drained lacks something, such as its index.
func checkNoWarning(t *testing.T, node *nodetest.Node) {
	t.Helper()
	var sources string
	if !testkit.Eventually(patience, func() bool { // the warning of a store without an endpoint takes a moment to end
		response := node.Call(http.MethodGet, "/v1/sources", "")
		sources = response.Raw
		return response.Get("items.0.warning").Raw == "null"
	}) {
		t.Errorf("the sources are %s, want one without a warning", sources)
	}
}

func TestPythonORMsEnqueueInTheirTransaction(t *testing.T) {
	t.Parallel()
	p := pythonProject(t).with("NOTE=" + note)
	p.copy(t, "testdata/orm_*.py")
	for orm, events := range map[string]int{"django": 1, "sqlalchemy": 5} {
		t.Run(orm, func(t *testing.T) {
			outboxtest.Each(t, func(t *testing.T, db *outboxtest.Database) {
				openNewTables(db)
				p.with("DATABASE_URL="+db.URL).run(t, "python orm_"+orm+".py")
				checkDrained(t, db, events)
			})
		})
	}
}

func TestTypeScriptORMsEnqueueInTheirTransaction(t *testing.T) {
	t.Parallel()
	p := nodeProject(t).with("NOTE=" + note)
	p.copy(t, "testdata/{orms.ts,env.ts}")
	p.write(t, "schema.prisma", `generator client {
		  provider = "prisma-client"
		  output = "generated"
		}
		datasource db {
		  provider = "postgresql"
		}
		`+manual(t, "sdk.md", "@db.Timestamptz"))
	// Prisma would download its migration engine, which generating a client does not use.
	p.run(t, `PRISMA_SCHEMA_ENGINE_BINARY=$(type -P false) CHECKPOINT_DISABLE=1 prisma generate; tsc`)
	events := map[string]int{outboxtest.Postgres: 3, outboxtest.MySQL: 1, outboxtest.SQLite: 1}
	outboxtest.Each(t, func(t *testing.T, db *outboxtest.Database) {
		db.CreateTable()
		check(t, db.DB.Close()) // sql.js reads and writes the whole file
		p.with("DATABASE_URL="+db.URL).run(t, "tsx orms.ts")
		checkDrained(t, outboxtest.Connect(t, db.URL), events[db.Kind])
	})
}

func TestGoEnqueuesInItsTransaction(t *testing.T) {
	t.Parallel()
	data, err := json.Marshal(note)
	check(t, err)
	outboxtest.Each(t, func(t *testing.T, db *outboxtest.Database) {
		db.CreateTable()
		for _, commit := range []bool{false, true} {
			tx, err := db.DB.BeginTx(t.Context(), nil)
			check(t, err)
			id, err := client.Outbox{Database: db.Kind}.Enqueue(t.Context(), tx, client.Event{Type: "a.b", TenantID: "42", Data: data})
			check(t, err)
			var row []byte
			check(t, tx.QueryRowContext(t.Context(), "SELECT event FROM surehook_outbox").Scan(&row))
			if event, err := client.ParseEvent(row); err != nil || event.ID != id {
				t.Errorf("the row has the ID %q (%v), want %q", event.ID, err, id)
			}
			if commit {
				check(t, tx.Commit())
			} else {
				check(t, tx.Rollback())
			}
		}
		checkDrained(t, db, 1)
	})
}

var longestUID = strings.Repeat("a.-_", 64)

// A row that a client accepts and the server refuses is noticed only after the commit.
func TestClientsAndTheServerRefuseTheSameEvents(t *testing.T) {
	t.Parallel()
	events := borderlineEvents(rand.New(rand.NewPCG(1, 2)))
	rows := map[string][]string{"Python": exchange[string](t, "rows.py", events), "TypeScript": exchange[string](t, "rows.mjs", events)}
	for _, event := range events {
		row, _ := client.Outbox{}.Row(event) // empty after an error
		rows["Go"] = append(rows["Go"], row)
	}
	node := startNode(t, "")
	node.Call(http.MethodPost, "/v1/webhooks", `{"tenant_id":"acme","target":"pull","uid":"`+longestUID+`"}`)
	for i, event := range events {
		body, err := json.Marshal(event)
		check(t, err)
		status, _, err := node.Request(nodetest.AdminKey, http.MethodPost, "/v1/events", string(body))
		check(t, err)
		for name := range rows {
			row := rows[name][i]
			if accepted := row != ""; accepted != (status == http.StatusAccepted) {
				t.Errorf("%s accepts: %t, but the server responds with %d to %.400s", name, accepted, status, body)
			} else if accepted && !node.Call(http.MethodPost, "/v1/events", row).Get("duplicate").Bool() {
				t.Errorf("%s wrote %.400s, want the same event as %.400s", name, row, body)
			}
		}
	}
}

func borderlineEvents(random *rand.Rand) []client.Event {
	texts := []string{"webhook.test", "webhook.tests", "webhook.disabled", "surehook:a", "surehook.a", "/", "a\n", strings.Repeat("é", 129)}
	for _, length := range []int{128, 129, 200, 201, 256, 257} {
		texts = append(texts, strings.Repeat("a", length))
	}
	alphabet := []rune("aZ9..-_:/*~ \"\\\x00\x7fé٣")
	for range 40 {
		text := make([]rune, 1+random.IntN(3))
		for i := range text {
			text[i] = alphabet[random.IntN(len(alphabet))]
		}
		texts = append(texts, string(text))
	}
	var events []client.Event
	add := func(change func(*client.Event)) {
		event := client.Event{ID: fmt.Sprint("event-", len(events)), Type: "a.b", TenantID: "acme", Data: []byte(`{"a":["é😀\u0000\ud83d",1.5,null]}`)}
		change(&event)
		events = append(events, event)
	}
	for _, text := range texts {
		add(func(e *client.Event) { e.Type = text })
		add(func(e *client.Event) { e.ID = text })
		add(func(e *client.Event) { e.TenantID = text })
		add(func(e *client.Event) { e.Owner = text })
		add(func(e *client.Event) { e.IdentityID = text })
		add(func(e *client.Event) { e.Subjects = []string{text} })
	}
	add(func(e *client.Event) { e.WebhookIDs = []string{} })
	add(func(e *client.Event) { e.WebhookIDs = []string{"a:b"} })
	for over := range 2 {
		add(func(e *client.Event) { e.WebhookIDs = slices.Repeat([]string{longestUID}, 20+over) })
		add(func(e *client.Event) { e.WebhookIDs = []string{longestUID + "a"[:over]} })
		add(func(e *client.Event) { e.Data = []byte(`"` + strings.Repeat("x", 1<<20-2+over) + `"`) })
		add(func(e *client.Event) { e.Subjects = strings.Split("abcdefghijklmnopq"[:16+over], "") })
		add(func(e *client.Event) { e.Headers = map[string]string{"X-A": strings.Repeat("x", 8192-3+over)} })
		add(func(e *client.Event) { e.DeliverAt = time.Now().AddDate(0, 0, 29+2*over).Format(time.RFC3339) })
	}
	return events
}
