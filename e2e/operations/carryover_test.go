package operations

import (
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/tidwall/gjson"

	"github.com/surehook/surehook/internal/testkit"
	"github.com/surehook/surehook/internal/testkit/enginetest"
	"github.com/surehook/surehook/internal/testkit/nodetest"
	"github.com/surehook/surehook/internal/testkit/outboxtest"
	"github.com/surehook/surehook/internal/testkit/pgserver"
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

func TestTheManualsRestoreKeepsTheEventsSinceTheBackup(t *testing.T) {
	t.Parallel()
	testkit.Program(t, "jq")
	enginetest.EachStore(t, func(t *testing.T, dsn string) {
		c := newCarryOver(t, dsn)
		c.insertRows(20)
		c.waitDrained()
		c.publishVariety("old")
		c.run(c.forStore(c.blocks("Backup and restore")))

		c.insertRows(testkit.Size(600, 5000)) // several pages and batches
		c.waitDrained()
		kept := append(c.publishVariety("new"), "old-full", "old-cloud")
		before := c.read(kept)
		c.withdrawEvents()

		c.node.Stop()
		c.insertRows(carryOverOwners)
		c.run(c.forStore(c.blocks("Before a restore")))
		c.run(c.forStore([]string{c.blocks("Restore on SQLite")[0], c.files.restore}))
		c.exportFromSavedStore()
		c.publishToRestoredStore()

		sent := len(c.receiver.Requests())
		c.receiver.Use(func(int, receivertest.Request) receivertest.Answer { return receivertest.Answer{} })
		c.node.Start()
		c.expectEveryRowInOrder(sent)
		for i, after := range c.read(kept) {
			if after != before[i] {
				t.Errorf("the copy of %s is\n%s\nwant\n%s", kept[i], after, before[i])
			}
		}
		c.expectWithdrawn()
	})
}

// In a cluster, an event that is listed as the older one can have the higher sequence number.
func TestTheManualsExportFollowsEachOwnersSequence(t *testing.T) {
	t.Parallel()
	testkit.Program(t, "jq")
	const newestFirst = `{"id":"last","type":"a"}
		{"id":"one","type":"a","owner":"o","sequence":1}
		{"id":"other","type":"a","owner":"o","tenant_id":"acme","sequence":9}
		{"id":"two","type":"a","owner":"o","sequence":2}
		{"id":"first","type":"a"}`
	dir := t.TempDir()
	check(t, os.WriteFile(filepath.Join(dir, "listed.jsonl"), []byte(newestFirst), 0o600))
	export := manualBlocks(t, "backup.md", "After a restore", "sh")[0]
	check(t, runScript(t, dir, regexp.MustCompile(`(?s)jq .*>ids.txt`).FindString(export)))
	ids, err := os.ReadFile(filepath.Join(dir, "ids.txt"))
	check(t, err)
	if want := "first\none\nother\ntwo\nlast\n"; string(ids) != want {
		t.Errorf("the order is %q, want %q", ids, want)
	}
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
	check(c.t, runScript(c.t, c.files.dir, `PATH="$PWD:$PATH"; `+script,
		"SUREHOOK_DATABASE="+c.dsn, "SUREHOOK_KEY="+nodetest.AdminKey, "SINCE="+c.since))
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
	return strings.Fields(own.Replace(`ID-full ID-owned ID-scheduled -ID-shared?tenant_id=acme -ID-shared?tenant_id=o'neil ID-cloud ID-binary ID-text`))
}

// withdrawEvents cancels and erases events from before and after the backup, and causes events of Surehook's own.
func (c *carryOver) withdrawEvents() {
	for _, id := range []string{"old-canceled", "old-platform", "new-canceled"} {
		c.node.Call("POST", "/v1/events/"+id+"/cancel", "")
	}
	c.node.Call("POST", "/v1/erasures", `{"ids":["new-erased"]}`)
	c.node.Call("POST", "/v1/webhooks/"+c.endpoint+"/test", "{}")
	c.node.Call("POST", "/v1/webhooks", `{"platform":true,"target":"pull","event_types":["other"]}`)
	testkit.WaitFor(c.t, patience, "an operational event", func() bool {
		return c.node.Call("GET", "/v1/events?type=surehook:*", "").Get("items.#").Int() > 0
	})
}

func (c *carryOver) expectWithdrawn() {
	for _, id := range []string{"old-canceled", "old-platform"} {
		if status := c.node.Call("GET", "/v1/events/"+id, "").Get("status").String(); status != "canceled" {
			c.t.Errorf("%s has the status %q, want canceled as before the restore", id, status)
		}
	}
	for _, id := range []string{"new-canceled", "new-erased"} {
		status, _, err := c.node.Request(nodetest.AdminKey, "GET", "/v1/events/"+id, "")
		check(c.t, err)
		if status != http.StatusNotFound {
			c.t.Errorf("reading %s returned %d, want 404", id, status)
		}
	}
}

// read returns the fields of each event that a copy must keep.
func (c *carryOver) read(paths []string) (events []string) {
	const fields = `[id,type,tenant_id,identity_id,owner,subjects,occurred_at,deliver_at,headers,webhook_ids,cloudevent,data]`
	for _, path := range paths {
		events = append(events, c.node.Call("GET", "/v1/events/"+path, "").Get(fields).Raw)
	}
	return events
}

func (c *carryOver) exportFromSavedStore() {
	var saved *nodetest.Node
	if c.dsn == "" {
		saved = rehearsalNode(c.t, 1, "")
		saved.Run("restore", "--data", saved.Data, filepath.Join(c.files.dir, "saved.db"))
	} else {
		spare := pgserver.Database(c.t)
		column(c.t, spare, `CREATE SCHEMA surehook`)
		c.files.run(spare, strings.Replace(c.files.restore, "surehook.dump", "saved.dump", 1))
		saved = rehearsalNode(c.t, 0, spare)
	}
	saved.Start()
	c.run(strings.Replace(c.blocks("After a restore")[0], "127.0.0.1:8081", saved.Addr, 1))
	saved.Stop()
}

func (c *carryOver) publishToRestoredStore() {
	steps := c.blocks("After a restore")
	addr := c.node.Addr
	noDelivery := c.forStore([]string{"--egress-proxy http://" + testkit.FreeAddr(c.t), "--deliver=false"})
	flags := strings.NewReplacer("surehook serve", "", "127.0.0.1:8082", addr, "--deliver=false", noDelivery).Replace(steps[1])
	usual := c.node.Args
	c.node.Args = slices.Concat(usual, strings.Fields(flags))
	c.node.Start()
	c.run(strings.Replace(steps[2], "127.0.0.1:8082", addr, 1)) // it fails if a line is rejected
	c.node.Stop()
	c.node.Args = usual
	if n := c.app.Int(`SELECT count(*) FROM surehook_outbox`); n != carryOverOwners {
		c.t.Fatalf("%d rows wait in the table, want all %d that were inserted during the restore", n, carryOverOwners)
	}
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
