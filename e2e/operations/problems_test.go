package operations

import (
	"crypto/hmac"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"html"
	"io"
	"net/http"
	"net/http/cookiejar"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/surehook/surehook/internal/source"
	"github.com/surehook/surehook/internal/testkit"
	"github.com/surehook/surehook/internal/testkit/alerttest"
	"github.com/surehook/surehook/internal/testkit/enginetest"
	"github.com/surehook/surehook/internal/testkit/nodetest"
	"github.com/surehook/surehook/internal/testkit/receivertest"
)

const anyEvent = `{"type":"a.created","tenant_id":"acme","data":{}}`

// overview signs in to the console, and returns the text of its first page.
func overview(t *testing.T, node *nodetest.Node) string {
	t.Helper()
	jar, err := cookiejar.New(nil)
	check(t, err)
	form := url.Values{"key": {nodetest.AdminKey}}.Encode()
	req, err := http.NewRequestWithContext(t.Context(), http.MethodPost, "http://"+node.Addr+"/console/login", strings.NewReader(form))
	check(t, err)
	req.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	res, err := (&http.Client{Jar: jar}).Do(req)
	check(t, err)
	defer func() { _ = res.Body.Close() }()
	page, err := io.ReadAll(res.Body)
	check(t, err)
	if !strings.Contains(string(page), "<h1>Overview</h1>") {
		t.Fatalf("the overview has status %d:\n%s", res.StatusCode, page)
	}
	return html.UnescapeString(string(page))
}

// expectProblem checks that the log and the overview name a cause, that exactly the
// given alerts fire, and that the node stays ready.
func expectProblem(t *testing.T, node *nodetest.Node, cause string, alerts ...string) {
	t.Helper()
	testkit.WaitFor(t, patience, "the problem to be listed", func() bool {
		return strings.Contains(node.Call("GET", "/v1/problems", "").Get("items.0.message").String(), cause)
	})
	testkit.WaitFor(t, patience, "the log to name the cause", func() bool { return strings.Contains(node.Log.String(), cause) })
	if !strings.Contains(overview(t, node), cause) {
		t.Errorf("the overview does not say %q", cause)
	}
	problem := node.Call("GET", "/v1/problems", "").Get("items.0")
	runbook := problem.Get("runbook_url").Str
	section := "/docs/alerts.md#" + problem.Get("code").Str
	if want := "http://" + node.Addr + section; runbook != want {
		t.Errorf("the runbook is %q, want %q", runbook, want)
	}
	if !strings.Contains(overview(t, node), `href="`+section+`"`) {
		t.Errorf("the overview has no link to %s", section)
	}
	alerttest.Expect(t, []string{node.Addr}, alerts...)
	node.Call("GET", "/readyz", "")
}

func expectNoProblem(t *testing.T, node *nodetest.Node) {
	t.Helper()
	testkit.WaitFor(t, patience, "the problem to end", func() bool {
		return node.Call("GET", "/v1/problems", "").Get("items.#").Int() == 0
	})
	testkit.WaitFor(t, patience, "the overview to show no problem", func() bool { return strings.Contains(overview(t, node), "Surehook is healthy") })
}

// refuseInserts makes a table fail with an error. A volume that can really fill up would need root.
func refuseInserts(t *testing.T, dsn, table, condition string) {
	t.Helper()
	column(t, dsn, `CREATE FUNCTION refuse() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN RAISE `+condition+`; END'`)
	column(t, dsn, `CREATE TRIGGER refuse BEFORE INSERT ON surehook.`+table+` EXECUTE FUNCTION refuse()`)
}

func TestStoreThatRefusesOnlyEventsIsReported(t *testing.T) {
	for state, want := range map[string]struct{ cause, alert string }{
		"disk_full":      {"the database's disk is full", "SurehookDiskFull"},
		"query_canceled": {"the database is busy", "SurehookPublishFailing"},
	} {
		t.Run(state, func(t *testing.T) {
			t.Parallel()
			dsn := enginetest.Database(t)
			node := nodetest.New(t, dsn)
			node.Start()
			refuseInserts(t, dsn, "event_keys", state)
			status, _, err := node.Request(nodetest.AdminKey, "POST", "/v1/events", anyEvent)
			check(t, err)
			if status != http.StatusServiceUnavailable {
				t.Fatalf("publishing returned %d", status)
			}
			expectProblem(t, node, want.cause, want.alert)
			if down := strings.Contains(alerttest.Metrics(t, node.Addr), "\nsurehook_store_up 0\n"); down != (state == "disk_full") {
				t.Errorf("surehook_store_up is 0: %v", down)
			}

			if state == "disk_full" {
				other := nodetest.New(t, dsn)
				other.Start()
				testkit.WaitFor(t, patience, "another node to show it", func() bool { return strings.Contains(overview(t, other), want.cause) })
			}

			column(t, dsn, `DROP TRIGGER refuse ON surehook.event_keys`)
			publish(t, node, anyEvent)
			expectNoProblem(t, node)
		})
	}
}

func TestFullDiskThatStopsOnlyDeliveriesIsReported(t *testing.T) {
	t.Parallel()
	dsn := enginetest.Database(t)
	node := nodetest.New(t, dsn)
	node.Start()
	node.Call("POST", "/v1/webhooks", fmt.Sprintf(`{"platform":true,"url":%q}`, receivertest.New(t, nil).URL))
	refuseInserts(t, dsn, "attempts", "disk_full")
	publish(t, node, anyEvent)
	expectProblem(t, node, "the database's disk is full", "SurehookDiskFull")

	column(t, dsn, `DROP TRIGGER refuse ON surehook.attempts`)
	expectNoProblem(t, node)
}

func TestMissingDeliveryNodeIsReported(t *testing.T) {
	t.Parallel()
	dsn := enginetest.Database(t)
	sender := nodetest.New(t, dsn)
	sender.Start()
	api := nodetest.New(t, dsn)
	api.Args = append(api.Args, "--deliver=false")
	api.Start()
	receiver := receivertest.New(t, nil)
	api.Call("POST", "/v1/webhooks", fmt.Sprintf(`{"platform":true,"url":%q}`, receiver.URL))
	expectNoProblem(t, api)

	sender.Stop()
	publish(t, api, anyEvent)
	expectProblem(t, api, "No delivering node is running", "SurehookNoDeliveringNode")

	sender.Start()
	receiver.Wait(t, 1)
	expectNoProblem(t, api)
}

func TestSMTPOutageIsReported(t *testing.T) {
	t.Parallel()
	node := nodetest.New(t, "")
	node.Args = append(node.Args, "--smtp-url", "smtp://"+testkit.FreeAddr(t), "--smtp-from", "hooks@example.com", "--notify-email", "operator@example.com")
	node.Start()
	gone := receivertest.New(t, func(int, receivertest.Request) receivertest.Answer {
		return receivertest.Answer{Status: http.StatusGone}
	})
	node.Call("POST", "/v1/webhooks", fmt.Sprintf(`{"platform":true,"url":%q}`, gone.URL))
	publish(t, node, anyEvent)
	expectProblem(t, node, "connection refused", "SurehookEmailFailing", "SurehookDeadLettersGrowing")
}

// sendFromGitHub sends a webhook to the source "orders", and returns the status.
func sendFromGitHub(t *testing.T, node *nodetest.Node, secret, body string) int {
	t.Helper()
	mac := hmac.New(sha256.New, []byte(secret))
	mac.Write([]byte(body))
	req, err := http.NewRequestWithContext(t.Context(), http.MethodPost, "http://"+node.Addr+"/inbound/orders", strings.NewReader(body))
	check(t, err)
	req.Header.Set("Content-Type", "application/json")
	req.Header.Set("X-GitHub-Delivery", "1")
	req.Header.Set("X-GitHub-Event", "push")
	req.Header.Set("X-Hub-Signature-256", "sha256="+hex.EncodeToString(mac.Sum(nil)))
	res, err := http.DefaultClient.Do(req)
	check(t, err)
	check(t, res.Body.Close())
	return res.StatusCode
}

func TestRefusalsThatFillTheirBudgetAreReported(t *testing.T) {
	t.Parallel()
	sources := filepath.Join(t.TempDir(), "sources.yaml")
	check(t, os.WriteFile(sources, []byte(`sources: [{name: orders, type: webhook, provider: github, secret_env: SECRET, transform: body.fields}]`), 0o600))
	node := nodetest.New(t, "")
	node.Args = append(node.Args, "--sources", sources)
	node.Env = append(node.Env, "SECRET=a-secret")
	node.Start()
	const size = 1_000_000
	padding := strings.Repeat("x", size)
	refuse := func(from, to, want int) {
		t.Helper()
		for i := from; i < to; i++ {
			if status := sendFromGitHub(t, node, "a-secret", fmt.Sprintf(`{"n":%d,"padding":%q}`, i, padding)); status != want {
				t.Fatalf("webhook %d got %d, want %d", i, status, want)
			}
		}
		if status := sendFromGitHub(t, node, "a-secret", `{"fields":{}}`); status != http.StatusOK {
			t.Fatalf("a valid webhook got %d", status)
		}
	}
	const fit = source.MaxWholeBytes / size
	refuse(0, fit/2+1, http.StatusBadRequest)
	expectProblem(t, node, "of its budget for refused messages", "SurehookSourceRefusalsAtRisk")
	refuse(fit/2+1, fit, http.StatusBadRequest)
	refuse(fit, fit+1, http.StatusServiceUnavailable)
	refuse(0, 1, http.StatusBadRequest) // the oldest is still kept
}

func TestFailingSourceIsReported(t *testing.T) {
	for name, c := range map[string]struct{ source, secret, cause string }{
		"unreachable broker": {`type: kafka, topic: orders, group: surehook, brokers: ["` + testkit.FreeAddr(t) + `"]`, "", "connection refused"},
		"wrong secret":       {`type: webhook, provider: github, secret_env: SECRET`, "wrong", "signature"},
		"invalid bodies":     {`type: webhook, provider: github, secret_env: SECRET`, "another-secret", "authentic webhooks in a row were refused"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			sources := filepath.Join(t.TempDir(), "sources.yaml")
			check(t, os.WriteFile(sources, []byte(`sources: [{name: orders, `+c.source+`}]`), 0o600))
			node := nodetest.New(t, "")
			node.Args = append(node.Args, "--sources", sources)
			node.Env = append(node.Env, "SECRET=another-secret")
			node.Start()
			for i := range 20 {
				sendFromGitHub(t, node, c.secret, fmt.Sprint("not JSON ", i))
			}
			expectProblem(t, node, c.cause, "SurehookSourceFailing")
		})
	}
}

func TestHealthyServerFiresNoAlert(t *testing.T) {
	t.Parallel()
	enginetest.EachStore(t, func(t *testing.T, dsn string) {
		const batches, batchSize = 10, 100
		node := nodetest.New(t, dsn)
		node.Start()
		receiver := receivertest.New(t, nil)
		node.Call("POST", "/v1/webhooks", fmt.Sprintf(`{"platform":true,"url":%q}`, receiver.URL))
		// A backdated event is not a slow delivery.
		event := fmt.Sprintf(`{"type":"a.created","occurred_at":%q,"data":{}}`, time.Now().Add(-time.Hour).Format(time.RFC3339))
		for range batches {
			node.Call("POST", "/v1/events/batch", `{"events":[`+strings.Repeat(event+",", batchSize-1)+event+`]}`)
		}
		receiver.Wait(t, batches*batchSize/2)
		alerttest.Expect(t, []string{node.Addr})
		expectNoProblem(t, node)
	})
}

func TestSuspensionIsNotASlowDelivery(t *testing.T) {
	t.Parallel()
	node := nodetest.New(t, "")
	node.Start()
	receiver := receivertest.New(t, nil)
	node.Call("PUT", "/v1/partners/hub", `{"status":"suspended"}`)
	node.Call("PUT", "/v1/tenants/acme", `{"partner_id":"hub"}`)
	for _, tenant := range []string{"acme", "globex"} {
		node.Call("POST", "/v1/webhooks", fmt.Sprintf(`{"url":%q,"tenant_id":%q}`, receiver.URL, tenant))
		publish(t, node, fmt.Sprintf(`{"type":"a.created","tenant_id":%q,"data":{}}`, tenant))
	}
	node.Call("PUT", "/v1/partners/hub", `{"status":"active"}`)
	testkit.WaitFor(t, patience, "both deliveries to be recorded", func() bool {
		return strings.Contains(alerttest.Metrics(t, node.Addr), `webhook_delivery_latency_seconds_count{event_class="other",first_attempt="succeeded"} 2`+"\n")
	})
	if want := `surehook_queue_delay_seconds_count{event_class="other"} 1` + "\n"; !strings.Contains(alerttest.Metrics(t, node.Addr), want) {
		t.Errorf("the metrics lack %s", want)
	}
}

func TestStatusDoesNotListACrashedNodeAsRunning(t *testing.T) {
	t.Parallel()
	dsn := enginetest.Database(t)
	sender := nodetest.New(t, dsn)
	sender.Start()
	api := nodetest.New(t, dsn)
	api.Args = append(api.Args, "--deliver=false")
	api.Start()
	if name := api.Call("GET", "/v1/status", "").Get("nodes.0.name").Str; !strings.Contains(name, sender.Addr) {
		t.Errorf("the first node is %q, want a name with its address %s", name, sender.Addr)
	}

	sender.Kill()
	testkit.WaitFor(t, patience, "the status to say that no node delivers", func() bool {
		status := api.Call("GET", "/v1/status", "")
		if !status.Get(`problems.#(code=="no_delivering_node")`).Exists() {
			return false
		}
		if running := status.Get("nodes.#(lost==false)#").Array(); len(running) != 1 {
			t.Errorf("the running nodes are %v, want only the API node", running)
		}
		return true
	})
}
