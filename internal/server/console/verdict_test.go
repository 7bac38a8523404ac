package console_test

import (
	"fmt"
	"net/http"
	"strings"
	"testing"

	"github.com/tidwall/gjson"

	"github.com/surehook/surehook/internal/testkit"
	"github.com/surehook/surehook/internal/testkit/enginetest"
	"github.com/surehook/surehook/internal/testkit/nodetest"
	"github.com/surehook/surehook/internal/testkit/outboxtest"
	"github.com/surehook/surehook/internal/testkit/pgserver"
	"github.com/surehook/surehook/internal/testkit/receivertest"
)

// expectVerdict waits until `surehook status --json` has a value at a path. It then checks the exit code, and that
// the command's text, the overview and the System page have the summary and each problem with its remedy.
func (b *tab) expectVerdict(t *testing.T, exit int, path, value string) {
	t.Helper()
	connect := "export SUREHOOK_URL=" + b.s.srv.URL + " SUREHOOK_KEY=" + nodetest.AdminKey
	var status gjson.Result
	testkit.WaitFor(t, waitTimeout, "the status to have "+value+" at "+path, func() bool {
		out, _ := paste(t, "", connect, "surehook status --json")
		status = gjson.Parse(out)
		return status.Get(path).String() == value
	})
	printed, code := paste(t, "", connect, "surehook status")
	if code != exit {
		t.Errorf("surehook status exited with %d, want %d:\n%s", code, exit, printed)
	}
	texts := map[string]string{"surehook status": printed}
	for _, page := range []string{"/console/system", "/console/"} {
		b.open(page)
		texts[page] = b.text("#verdict")
	}
	wants := []string{"Surehook is healthy."}
	if exit != 0 {
		wants = []string{"Surehook is not healthy", status.Get("problems.0.remedy").Str}
	}
	for where, text := range texts {
		for _, want := range wants {
			if want == "" || !strings.Contains(text, want) {
				t.Errorf("%s lacks %q:\n%s", where, want, text)
			}
		}
	}
}

// followRunbook opens the first problem's section, which must be on the server itself.
func (b *tab) followRunbook(code string) {
	b.t.Helper()
	b.press("What to do")
	b.wait(fmt.Sprintf(`location.origin === %q && document.querySelector("h3:target")?.textContent === %q`, b.s.srv.URL, code))
}

func TestBrowserVerdictSeparatesOwnProblemsFromReceivers(t *testing.T) {
	findBrowser(t)
	t.Parallel()
	enginetest.OneStore(t, func(t *testing.T, dsn string) {
		application := outboxtest.New(t, outboxtest.SQLite)
		application.CreateTable()
		node := nodetest.New(t, dsn)
		node.Env = append(node.Env, "SUREHOOK_OUTBOX="+application.URL)
		node.Start()
		node.Call("POST", "/v1/webhooks", fmt.Sprintf(`{"url":%q,"tenant_id":"acme"}`, receivertest.New(t, nil).URL))
		application.Insert(`{"type":"order.paid","tenant_id":"acme","data":{}}`)
		b := tabOn(t, node)
		b.expectVerdict(t, 0, "deliveries.delay.deliveries", "1")
		b.see("95% within")

		failing := receivertest.New(t, func(int, receivertest.Request) receivertest.Answer {
			return receivertest.Answer{Status: http.StatusInternalServerError}
		})
		node.Call("POST", "/v1/webhooks", fmt.Sprintf(`{"url":%q,"tenant_id":"globex"}`, failing.URL))
		application.Insert(`{"type":"order.paid","tenant_id":"globex","data":{}}`)
		b.expectVerdict(t, 0, "deliveries.needs_attention.0.tenant_id", "globex")
		if got := b.text("#attention"); !strings.Contains(got, "globex") || !strings.Contains(got, "500") {
			t.Errorf("the endpoints that need attention are %q, want globex's with its status 500", got)
		}

		application.Insert(`{"tenant_id":"acme","data":{}}`)
		b.expectVerdict(t, 1, "problems.0.code", "outbox_rows_refused")
		b.looks("an unhealthy overview", "console-unhealthy", true)
		b.followRunbook("outbox_rows_refused")
		b.looks("the runbook", "runbook", false)
	})
}

func TestBrowserVerdictOfADeadDatabase(t *testing.T) {
	findBrowser(t)
	testkit.NeedsPostgres(t)
	t.Parallel()
	server, err := pgserver.Start(t.Context(), pgserver.Config{Settings: map[string]string{"fsync": "off"}})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = server.Close() })
	node := nodetest.New(t, server.DSN("postgres"))
	node.Start()
	b := tabOn(t, node)
	b.see("Surehook is healthy")

	if err := server.Stop(pgserver.Immediate); err != nil {
		t.Fatal(err)
	}
	b.see("Surehook is not healthy") // the open page refreshes its verdict
	b.expectVerdict(t, 1, "problems.0.code", "store_failing")
	b.looks("the overview without a database", "console-outage", true)
	b.followRunbook("store_failing")

	if err := server.Restart(t.Context()); err != nil {
		t.Fatal(err)
	}
	testkit.WaitFor(t, 3*waitTimeout, "the node to recover", func() bool { return node.Call("GET", "/v1/status", "").Get("healthy").Bool() })

	b.open("/console/")
	node.Kill()
	b.see("The server does not respond")
}
