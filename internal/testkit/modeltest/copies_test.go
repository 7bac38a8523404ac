package modeltest

import (
	"bytes"
	"fmt"
	"net/http"
	"strings"
	"time"

	"github.com/tidwall/gjson"

	"github.com/surehook/surehook/internal/app"
	"github.com/surehook/surehook/internal/cli"
	"github.com/surehook/surehook/internal/config"
	"github.com/surehook/surehook/internal/testkit/apptest"
	"github.com/surehook/surehook/internal/testkit/enginetest"
)

// run runs a command against the caller's server, and returns its exit code and output.
func (c *caller) run(stdin string, args ...string) (code int, stdout, stderr string) {
	var out, problems bytes.Buffer
	code = cli.Main(c.w.t.Context(), cli.Env{Args: append(args, "--json", "--server", c.url), Environ: []string{"SUREHOOK_KEY=" + c.token},
		Stdin: strings.NewReader(stdin), Stdout: &out, Stderr: &problems})
	return code, out.String(), problems.String()
}

// copyEvent pipes events get into events publish, with a new ID and marker.
func (w *world) copyEvent(t *tenant) {
	scheduled := oneOf(w, true, true, false)
	original := pick(w, w.events, func(ev *event) bool {
		return ev.tenant == t && ev.toAll && !ev.erased && ev.deliverAt.IsZero() != scheduled
	})
	if original == nil {
		return
	}
	_, text, _ := w.admin.run("", "events", "get", original.id)
	id := fmt.Sprint("copy-", len(w.events))
	text = strings.NewReplacer(original.id, id, fmt.Sprintf("DATA-%d-", original.number), fmt.Sprintf("DATA-%d-", len(w.events))).Replace(text)
	w.note("copy event %d", original.number)
	if !original.canceled {
		ev, _ := w.newEvent(t, original.eventType)
		ev.id = id
		ev.deliverAt = original.deliverAt
		w.expectEverywhere(ev)
	}
	code, _, problems := w.admin.run(text, "events", "publish", "--lines", "-")
	if refused := strings.Contains(problems, "was canceled"); refused != original.canceled || (code != 0) != refused {
		w.t.Fatalf("copying event %d: exit code %d: %s", original.number, code, problems)
	}
}

// repeatEvent publishes an event again with another time. The receipt must describe the stored one.
func (w *world) repeatEvent(t *tenant) {
	ev := pick(w, w.events, func(ev *event) bool { return ev.tenant == t && ev.native && !ev.erased && ev.isDistant() })
	if ev == nil {
		return
	}
	w.note("repeat event %d", ev.number)
	receipt := w.admin.call("POST", "/v1/events", `{"id":%q,"type":%q,"data":{"text":"DATA-%d-"},"tenant_id":%q}`, ev.id, ev.eventType, ev.number, t.id)
	want := map[bool]string{false: "scheduled", true: "canceled"}[ev.canceled]
	if receipt.Get("status").Str != want || !receipt.Get("deliver_at").Time().Equal(ev.deliverAt) {
		w.t.Errorf("repeating event %d: %s", ev.number, receipt.Raw)
	}
}

// checkImport imports the server into a new one, where the endpoints are paused for want of
// their passwords. Every message that waits must keep its time.
func (w *world) checkImport() {
	waiting := w.scheduleImportable()
	cfg := config.Default()
	cfg.AllowNetworks = enginetest.Loopback()
	server := apptest.Start(w.t, cfg, app.Options{})
	to := &caller{w: w, client: http.DefaultClient, url: "http://" + server.Addr.String(), token: server.AdminKey}
	_, report, problems := to.run(w.admin.token, "import", "svix", "--undelivered", "--url", w.url, "--token-file", "-")
	if !gjson.Get(report, "finished").Bool() {
		w.t.Fatalf("the import did not finish: %s %s", report, problems)
	}
	for _, ev := range w.events {
		status, text := to.send("GET", "/api/v1/app/"+ev.tenant.id+"/msg/"+ev.id, "")
		if status != http.StatusOK && ev != waiting {
			continue
		}
		if ev.canceled || ev.isDistant() && !gjson.Get(text, "deliverAt").Time().Equal(ev.deliverAt) {
			w.t.Errorf("event %d was imported without its schedule: %s", ev.number, text)
		}
	}
}

// scheduleImportable makes sure that an import has a scheduled message to copy.
func (w *world) scheduleImportable() *event {
	t := w.tenants[0]
	if t.deleted {
		w.register(t)
	}
	w.createEndpoint(t, true)
	for {
		if ev := w.publishAt(t, time.Now().Add(distant).Truncate(time.Millisecond)); !ev.native {
			return ev
		}
	}
}

// editThroughSvix replaces an endpoint as Svix's clients do. That must not end a hold.
func (w *world) editThroughSvix(ep *endpoint) {
	w.awaitSchedule() // so that no delivery disables the endpoint meanwhile
	before := w.admin.call("GET", ep.path(), "")
	reason := before.Get("disabled_reason").Str
	disabled := reason != "" && reason != "url_changed"
	w.note("replace endpoint %d through the Svix API, disabled: %t", ep.number, disabled)
	w.admin.call("PUT", "/api/v1/app/"+w.name(ep.tenant)+"/endpoint/"+ep.id, `{"url":%s,"description":%q,"disabled":%t}`,
		before.Get("url").Raw, fmt.Sprint("edit ", len(w.history)), disabled)
	if after := w.admin.call("GET", ep.path(), "").Get("disabled_reason").Str; after != reason {
		w.t.Errorf("replacing endpoint %d changed its state from %q to %q", ep.number, reason, after)
	}
}
