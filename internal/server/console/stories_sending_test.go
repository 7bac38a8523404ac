package console_test

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/chromedp/cdproto/cdp"
	"github.com/chromedp/cdproto/page"
	"github.com/chromedp/chromedp"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/storage"
	"github.com/surehook/surehook/internal/testkit/enginetest"
	"github.com/surehook/surehook/internal/testkit/receivertest"
)

// many publishes n events at once.
func (s *site) many(n int, event string) {
	s.t.Helper()
	for ; n > 0; n -= 100 {
		s.rest("POST", "/v1/events/batch", `{"events":[`+strings.TrimSuffix(strings.Repeat(event+",", min(n, 100)), ",")+`]}`)
	}
}

// An endpoint moves to another URL, which a test has to pass first; its old secret is
// ended, it is disabled, enabled, gets what it missed, and is deleted.
func TestBrowserAnEndpointMoves(t *testing.T) {
	stories(t, func(t *testing.T, s *site) {
		r := receivertest.New(t, nil)
		hook := s.hook(`{"url":"` + r.URL + `/old","description":"the shop"}`)
		b := s.tab(t)
		b.signIn(adminKey)
		b.open("/console/endpoints/" + hook)
		b.press("Settings")
		b.press("Edit")
		b.see("A new URL holds all events until a test passes")
		b.holds("#description", "the shop")
		b.fill("#url", r.URL+"/new")
		b.press("Save")
		b.told("Changes saved")
		b.see("URL was changed")
		b.picture("url-changed")
		r.Use(func(int, receivertest.Request) receivertest.Answer { return receivertest.Answer{Status: 404} })
		b.press("Send test event")
		b.press("Send")
		b.see("Test failed")
		b.see("URL was changed")
		r.Use(nil)
		b.press("Send test event")
		b.press("Send")
		b.see("Test succeeded")
		b.wait(`document.querySelector("h1 .badge.unproven")`) // enabled, and a test is not a delivery
		b.press("Settings")
		b.press("Rotate secret")
		b.see("Your new signing secret")
		b.tick(`form[action$="/revoke-previous"] input[name="sure"]`)
		b.press("Revoke previous secret")
		b.told("The previous secret no longer signs")
		b.press("Disable")
		b.see("disabled manually")
		missed := s.publish(`{"type":"order.paid","data":1}`)
		b.press("Enable")
		b.told("Endpoint enabled")
		b.see("1 event was skipped")
		b.picture("skipped")
		b.press("Replay events")
		b.press("Replay") // as the form stands
		b.see("1 delivery queued")
		if got := r.Wait(t, 3)[2]; got.ID() != missed {
			t.Errorf("%s came, not %s", got.ID(), missed)
		}
		b.open("/console/endpoints/" + hook + "?tab=settings")
		b.tick(`form[action$="/delete"] input[name="sure"]`)
		b.press("Delete")
		b.told("Deleted")
		b.see("No endpoints yet")
		b.quiet()
	})
}

// gated is a store that lets a replay's second step wait.
type gated struct {
	storage.Store
	steps atomic.Int32
	open  chan struct{}
}

func (g *gated) AdvanceReplay(ctx context.Context, step storage.ReplayStep) (*surehook.Replay, error) {
	if g.steps.Add(1) == 2 {
		select {
		case <-g.open:
		case <-ctx.Done():
			return nil, ctx.Err()
		}
	}
	return g.Store.AdvanceReplay(ctx, step)
}

// A replay is cancelled while it runs: what it queued is delivered, and nothing else.
func TestBrowserAReplayIsCancelled(t *testing.T) {
	t.Parallel()
	enginetest.EachStore(t, func(t *testing.T, dsn string) {
		t.Parallel()
		slow := &gated{Store: enginetest.Open(t, dsn), open: make(chan struct{})}
		s := open(t, slow)
		s.many(600, `{"type":"order.paid","data":1}`)
		r := receivertest.New(t, nil)
		hook := s.hook(`{"url":"` + r.URL + `/in"}`)
		b := s.tab(t)
		b.signIn(adminKey)
		b.open("/console/endpoints/" + hook + "?tab=replay")
		b.do(chromedp.SetValue("#r-since", "2026-01-01T00:00"), chromedp.SetValue("#r-status", ""))
		b.press("Replay")
		b.see("500 deliveries queued")
		b.wait(`document.querySelector("#progress .badge.running")`)
		b.picture("replay-running")
		b.press("Cancel")
		b.told("Replay canceled. Deliveries that were already queued will still be sent")
		b.wait(`document.querySelector("#progress .badge.cancelled")`)
		close(slow.open)
		r.Wait(t, 500)
		b.menu("Replays")
		b.see("cancelled")
		b.quiet()
	})
}

// Events are found by what somebody knows of them; the address of what was found shows
// the same to somebody else, and older ones are a page further.
func TestBrowserEventsAreFound(t *testing.T) {
	stories(t, func(t *testing.T, s *site) {
		s.many(55, `{"type":"order.paid","data":1}`)
		one := s.publish(`{"type":"invoice.sent","tenant_id":"acme","subjects":["invoice:7"],"data":1}`)
		two := s.publish(`{"type":"invoice.paid","subjects":["invoice:8"],"data":1}`)
		b := s.tab(t)
		b.signIn(adminKey)
		b.menu("Events")
		newest := b.rows()
		b.press("Older →")
		older := b.other(newest)
		if len(newest) != 50 || len(older) != 7 || slices.Contains(older, newest[49]) {
			t.Errorf("%d rows, then %d", len(newest), len(older))
		}
		find := func(want []string, fields ...string) {
			t.Helper()
			b.menu("Events")
			b.fill(fields...)
			b.press("Search")
			if got := b.other(newest); !slices.Equal(got, want) {
				t.Errorf("%q: %q, not %q", fields, got, want)
			}
			b.holds(fields...)
		}
		find([]string{two, one}, "#f-type", "invoice.*")
		find([]string{one}, "#f-tenant", "acme")
		find([]string{two}, "#f-type", "invoice.*", "#f-subject", "invoice:8")
		other := s.tab(t)
		other.signIn(adminKey)
		other.open(ask[string](b, `location.pathname + location.search`))
		if got := other.rows(); !slices.Equal(got, []string{two}) {
			t.Errorf("somebody else sees %q", got)
		}
		other.holds("#f-type", "invoice.*", "#f-subject", "invoice:8")

		b.menu("Events")
		b.fill("#f-id", "evt_mistyped", "#f-tenant", "acme")
		b.press("Search")
		b.see("Event not found")
		b.holds("#f-id", "evt_mistyped", "#f-tenant", "acme")
		b.fill("#f-id", one)
		b.press("Search")
		b.see("Delivery timeline")

		b.menu("Events")
		hourAgo := ask[string](b, `new Date(Date.now() - new Date().getTimezoneOffset() * 60000 - 3600000).toISOString().slice(0, 16)`)
		b.do(chromedp.SetValue("#f-until", hourAgo))
		b.press("Search")
		b.see("No matching events")
		b.do(chromedp.SetValue("#f-until", ""), chromedp.SetValue("#f-since", hourAgo))
		b.press("Search")
		b.wait(`document.querySelectorAll("main tbody tr").length === 50`)
		b.fill("#f-id", one)
		b.press("Search")
		b.see("Delivery timeline")
		b.see("invoice:7")
		b.quiet()
	})
}

// keep has each page of the tab leave what an element says, for after it is gone.
func (b *tab) keep(element string) (kept func() []string) {
	b.t.Helper()
	b.do(func(ctx context.Context, at *chromedp.Target) (chromedp.Void, error) {
		_, err := cdp.Call(ctx, at, page.AddScriptToEvaluateOnNewDocument, page.AddScriptToEvaluateOnNewDocumentParams{
			Source: fmt.Sprintf(`addEventListener("pagehide", () => { const e = document.querySelector(%q); if (e) sessionStorage.kept = (sessionStorage.kept || "") + e.innerText + "\n" })`, element)})
		return chromedp.Void{}, err
	})
	return func() []string {
		return strings.Split(strings.TrimSpace(ask[string](b, `sessionStorage.kept || ""`)), "\n")
	}
}

// To discard dead letters takes being sure, and asking for it costs nobody the choice;
// all of a filter, and no others, are done in steps that tell how far they are.
func TestBrowserDeadLettersAreSorted(t *testing.T) {
	stories(t, func(t *testing.T, s *site) {
		r := receivertest.New(t, nil)
		hook, other := s.hook(`{"url":"`+r.URL+`/in"}`), s.hook(`{"url":"`+r.URL+`/other","event_types":["order.sent"]}`)
		for _, id := range []string{hook, other} { // what waits there dies when they are disabled
			s.rest("PATCH", "/v1/webhooks/"+id, `{"paused":true}`)
		}
		const n = 602
		s.many(n-1, `{"type":"order.paid","data":1}`)
		s.publish(`{"type":"order.sent","data":1}`)
		for _, id := range []string{hook, other} {
			s.rest("PATCH", "/v1/webhooks/"+id, `{"enabled":false,"paused":false}`)
		}
		s.until("all are dead", func() bool { return s.rest("GET", "/v1/overview", "")["dead_letters"] == float64(n+1) })
		s.rest("PATCH", "/v1/webhooks/"+hook, `{"enabled":true}`)
		s.rest("PATCH", "/v1/webhooks/"+other, `{"enabled":true}`)
		b := s.tab(t)
		said := b.keep("section[role=status] h2")
		b.signIn(adminKey)
		b.open("/console/dead-letters?webhook_id=" + hook)
		b.tick(`tr:nth-child(1) input[name="ids"]`, `tr:nth-child(3) input[name="ids"]`)
		b.press("Discard")
		b.told("Select Confirm to discard")
		if got := ask[string](b, `[...document.querySelectorAll("input[name=ids]")].slice(0, 4).map(x => x.checked).join()`); got != "true,false,true,false" {
			t.Errorf("ticked are %s", got)
		}
		b.picture("discard-unsure")
		b.tick(`input[name="sure"]`)
		b.press("Discard")
		b.see("2 deliveries discarded")
		b.holds("#f-hook", hook)
		b.tick(`input[name="all"]`)
		b.press("Replay")
		b.wait(`sessionStorage.kept.includes("deliveries queued for replay")`) // after a first step; a slow machine makes more of them
		b.see("600 deliveries queued for replay")
		if got := said(); got[0] != "2 deliveries discarded" || got[1] == "600 deliveries queued for replay" {
			t.Errorf("before, it said %q", got)
		}
		b.see("No matching deliveries")
		r.Wait(t, n-2)
		b.press("Clear filters")
		b.see("order.sent")
		b.quiet()
	})
}
