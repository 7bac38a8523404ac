package operations

import (
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/tidwall/gjson"

	"github.com/surehook/surehook/internal/testkit"
	"github.com/surehook/surehook/internal/testkit/enginetest"
	"github.com/surehook/surehook/internal/testkit/nodetest"
	"github.com/surehook/surehook/internal/testkit/outboxtest"
	"github.com/surehook/surehook/internal/testkit/receivertest"
)

const carryOverOwners = 40

// carryOver is an installation with an outbox table, which the manual's commands restore.
type carryOver struct {
	t        *testing.T
	dsn      string
	since    string
	files    *backups
	node     *nodetest.Node
	app      *outboxtest.Database
	receiver *receivertest.Receiver
	endpoint string
	rows     int
}

func TestTheManualsRestoreKeepsWhatHappenedSinceTheBackup(t *testing.T) {
	t.Parallel()
	enginetest.EachStore(t, func(t *testing.T, dsn string) {
		c := newCarryOver(t, dsn)
		c.insertRows(20)
		c.waitDrained()
		kept := c.publishVariety("old")
		key := c.node.Call("POST", "/v1/keys", `{"tenant_id":"acme","permissions":["read"]}`)
		c.run(c.forStore(c.blocks("Backup and restore")))

		c.insertRows(testkit.Size(1200, 5000)) // several pages and batches
		c.waitDrained()
		c.node.Call("PUT", "/v1/tenants/initech", `{"name":"Initech"}`)
		added := c.node.Call("POST", "/v1/webhooks", `{"tenant_id":"initech","target":"pull","event_types":["c.d"]}`).Get("id").Str
		publish(t, c.node, `{"id":"for-added","type":"c.d","tenant_id":"initech","data":1}`)
		kept = append(kept, c.publishVariety("new")...)
		c.withdrawEvents()
		c.node.Call("DELETE", "/v1/keys/"+key.Get("id").Str, "")
		c.node.Call("PATCH", "/v1/webhooks/"+c.endpoint, `{"description":"not carried over"}`)
		before := c.read(kept)

		c.node.Stop()
		c.insertRows(carryOverOwners)
		sent := len(c.receiver.Requests())
		c.receiver.Use(func(int, receivertest.Request) receivertest.Answer { return receivertest.Answer{} })
		c.run(c.forStore([]string{c.blocks("Restore on SQLite")[0], c.blocks("Restore on PostgreSQL")[0]}))
		c.node.Start()
		for i, after := range c.read(kept) {
			if after != before[i] {
				t.Errorf("the copy of %s is\n%s\nwant\n%s", kept[i], after, before[i])
			}
		}
		if status, _, _ := c.node.Request(key.Get("key").Str, "GET", "/v1/events", ""); status != http.StatusUnauthorized {
			t.Errorf("the revoked key got %d, want 401", status)
		}
		if n := c.app.Int(`SELECT count(*) FROM surehook_outbox`); n != carryOverOwners || len(c.receiver.Requests()) != sent {
			t.Fatalf("%d rows wait in the table after %d requests, want nothing read or sent before the resumption", n, len(c.receiver.Requests())-sent)
		}

		resume(t, c.node)
		c.expectEveryRowInOrder(sent)
		if got := c.node.Call("GET", "/v1/webhooks/"+added+"/events", "").Get("items.#.id").Raw; got != `["for-added"]` {
			t.Errorf("the new endpoint's inbox has %s, want its event", got)
		}
	})
}

func newCarryOver(t *testing.T, dsn string) *carryOver {
	t.Helper()
	c := &carryOver{t: t, dsn: dsn, files: newBackups(t), node: nodetest.New(t, dsn), app: outboxtest.New(t, outboxtest.SQLite)}
	c.since = time.Now().Add(-time.Hour).Format(time.RFC3339)
	c.receiver = receivertest.New(t, func(int, receivertest.Request) receivertest.Answer {
		return receivertest.Answer{Status: http.StatusServiceUnavailable}
	})
	check(t, os.Symlink(testkit.Binary(t), filepath.Join(c.files.dir, "surehook")))
	c.app.CreateTable()
	c.node.Env = append(c.node.Env, "SUREHOOK_OUTBOX="+c.app.URL)
	c.node.Start()
	c.endpoint = c.node.Call("POST", "/v1/webhooks",
		fmt.Sprintf(`{"url":%q,"tenant_id":"acme","event_types":["row.*"],"ordering":"sequence"}`, c.receiver.URL)).Get("id").String()
	c.node.Call("POST", "/v1/webhooks", `{"platform":true,"target":"pull","event_types":["surehook:endpoint.created"]}`)
	return c
}

func (c *carryOver) blocks(heading string) []string {
	return manualBlocks(c.t, "backup.md", heading, "sh")
}

// forStore chooses between a command for SQLite and one for PostgreSQL.
func (c *carryOver) forStore(commands []string) string {
	if c.dsn == "" {
		return commands[0]
	}
	return commands[1]
}

// run runs commands of the manual, with the test's paths.
func (c *carryOver) run(script string) {
	c.t.Helper()
	script = strings.NewReplacer("/var/lib/surehook", c.node.Data, "/backup/", "").Replace(script)
	env := []string{"SUREHOOK_MASTER_KEY=" + nodetest.MasterKey, "SUREHOOK_DATABASE_RESERVE=false"}
	if c.dsn != "" {
		env = append(env, "SUREHOOK_DATABASE="+c.dsn)
	}
	check(c.t, runScript(c.t, c.files.dir, `PATH="$PWD:$PATH"; `+script, env...))
}

func rowData(n int) string { return fmt.Sprintf(`{"n": %d, "text": "<é\u00e9>", "total": 1.50}`, n) }

func (c *carryOver) insertRows(n int) {
	rows := make([]string, n)
	for i := range rows {
		rows[i] = fmt.Sprintf(`{"type":"row.added","tenant_id":"acme","owner":"o%d","data":%s}`, c.rows%carryOverOwners, rowData(c.rows))
		c.rows++
	}
	c.app.Insert(rows...)
}

func (c *carryOver) waitDrained() {
	testkit.WaitFor(c.t, patience, "the table to be empty", func() bool { return c.app.Int(`SELECT count(*) FROM surehook_outbox`) == 0 })
}

// publishVariety publishes events of every kind, and returns the IDs of those that a restore must keep, with a query if they need one.
func (c *carryOver) publishVariety(prefix string) []string {
	later := time.Now().Add(24 * time.Hour).Format(time.RFC3339)
	own := strings.NewReplacer("ID", prefix, "LATER", later, "ENDPOINT", c.endpoint, "EARLIER", c.since)
	for _, event := range []string{
		`{"id":"ID-full","type":"a.b","tenant_id":"acme","identity_id":"ann","subjects":["b","a"],"occurred_at":"EARLIER",
			"headers":{"X-Shop":"café & co"},"webhook_ids":["ENDPOINT"],"data":[ 1e400,	12345678901234567890, "\/" ]}`,
		`{"id":"ID-owned","type":"a.b","tenant_id":"acme","identity_id":"ann","owner":"ann","data":{}}`,
		`{"id":"ID-scheduled","type":"a.b","tenant_id":"acme","owner":"o","deliver_at":"LATER","data":null}`,
		`{"id":"-ID-shared","type":"a.b","tenant_id":"acme","data":1}`,
		`{"id":"-ID-shared","type":"a.b","tenant_id":"o'neil","data":2}`,
		`{"id":"-ID-shared","type":"a.b","data":3}`,
		`{"id":"ID-canceled","type":"a.b","tenant_id":"acme","deliver_at":"LATER","data":{}}`,
		`{"id":"ID-platform","type":"a.b","deliver_at":"LATER","data":{}}`,
		`{"id":"ID-erased","type":"a.b","tenant_id":"acme","data":{}}`,
	} {
		c.node.Call("POST", "/v1/events", own.Replace(event))
	}
	for _, members := range []string{
		`"id":"ID-cloud","subject":"s","time":"EARLIER","seq":7,"data":{"a": 1}`,
		`"id":"ID-binary","datacontenttype":"image/png","data_base64":"AAEC"`,
		`"id":"ID-text","datacontenttype":"text/plain","data":"AAEC"`,
		`"id":"ID.empty"`,
	} {
		c.app.Insert(own.Replace(`{"specversion":"1.0","source":"/shop?a&b","type":"a.b","tenantid":"acme",` + members + `}`))
	}
	c.waitDrained()
	return strings.Fields(own.Replace(`ID-full ID-owned ID-scheduled -ID-shared?tenant_id=acme -ID-shared?tenant_id=o'neil ID-cloud ID-binary ID-text
		ID-canceled ID-platform ID-erased`))
}

// withdrawEvents cancels and erases events from before and after the backup, and causes events of Surehook's own.
func (c *carryOver) withdrawEvents() {
	for _, id := range []string{"old-canceled", "old-platform", "new-canceled"} {
		c.node.Call("POST", "/v1/events/"+id+"/cancel", "")
	}
	c.node.Call("POST", "/v1/erasures", `{"ids":["old-erased","new-erased"]}`)
	c.node.Call("POST", "/v1/webhooks/"+c.endpoint+"/test", "{}")
	c.node.Call("POST", "/v1/webhooks", `{"platform":true,"target":"pull","event_types":["other"]}`)
	testkit.WaitFor(c.t, patience, "an operational event", func() bool {
		return c.node.Call("GET", "/v1/events?type=surehook:*", "").Get("items.#").Int() > 0
	})
}

// read returns each event as the API shows it.
func (c *carryOver) read(paths []string) (events []string) {
	for _, path := range paths {
		events = append(events, c.node.Call("GET", "/v1/events/"+path, "").Raw)
	}
	return events
}

// expectEveryRowInOrder checks the requests that follow those which the receiver refused.
func (c *carryOver) expectEveryRowInOrder(refused int) {
	var arrived []int
	testkit.WaitFor(c.t, patience, "every row to reach the receiver", func() bool {
		arrived = nil
		for _, r := range c.receiver.Requests()[refused:] {
			data := gjson.GetBytes(r.Body, "data")
			n := int(data.Get("n").Int())
			if data.Raw != rowData(n) {
				c.t.Fatalf("the receiver got %s, want %s", data.Raw, rowData(n))
			}
			arrived = append(arrived, n)
		}
		return len(slices.Compact(slices.Sorted(slices.Values(arrived)))) == c.rows
	})
	latest := map[int]int{}
	for _, n := range arrived {
		owner := n % carryOverOwners
		if n < latest[owner] {
			c.t.Fatalf("row %d arrived after row %d of the same owner, want the table's order", n, latest[owner])
		}
		latest[owner] = n
	}
}
