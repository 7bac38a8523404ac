package console_test

import (
	"fmt"
	"net/http"
	"net/url"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/engine"
	"github.com/surehook/surehook/internal/core/event/svixid"
	"github.com/surehook/surehook/internal/server/api"
	"github.com/surehook/surehook/internal/testkit/enginetest"
	"github.com/surehook/surehook/internal/testkit/receivertest"
)

func (b *browser) search(text string) answer {
	b.s.t.Helper()
	return b.get("/console/search?q=" + url.QueryEscape(text))
}

// svixApplication creates an application with the endpoint prod-hook and the message inv-777.
func (s *site) svixApplication(name, uid string) (app, hook, message string) {
	s.t.Helper()
	app, hook, message = svixid.New(svixid.App), svixid.New(svixid.Endpoint), svixid.New(svixid.Message)
	if _, err := s.e.SaveApplication(s.t.Context(), app, engine.ApplicationPatch{Create: true, Name: &name, UID: &uid}, engine.Actor{}); err != nil {
		s.t.Fatal(err)
	}
	w := engine.SvixWebhook{ID: hook, UID: "prod-hook", Webhook: engine.Webhook{Tenant: app, URL: receivertest.New(s.t, nil).URL}}
	if _, err := s.e.CreateSvixWebhook(s.t.Context(), w, engine.Actor{}); err != nil {
		s.t.Fatal(err)
	}
	ev := surehook.Event{ID: message, Tenant: app, Type: "invoice.paid", Data: []byte(`{"total":"99.5"}`), Message: &surehook.Message{UID: "inv-777"}}
	if _, err := s.e.Publish(s.t.Context(), ev); err != nil {
		s.t.Fatal(err)
	}
	return app, hook, message
}

func TestSearchFindsSvixNames(t *testing.T) {
	enginetest.EachStore(t, func(t *testing.T, dsn string) {
		s := newSite(t, dsn)
		app, hook, message := s.svixApplication("Hooli Inc", "cust-42")
		otherApp, otherHook, otherMessage := s.svixApplication("Initech", "cust-43")
		b := s.signIn(adminKey)
		for text, link := range map[string]string{"hooli": "/tenants/" + app, "CUST-42": "/tenants/" + app, app: "/tenants/" + app,
			hook: "/endpoints/" + hook, " " + message + " ": "/events/" + message, "Hooli invoice 99.5": "/events/" + message} {
			page := b.search(text)
			b.sees(page, http.StatusOK, link)
			b.lacks(page, otherApp, otherHook, otherMessage)
		}
		b.sees(b.search("prod-hook"), http.StatusOK, hook, otherHook)
		b.sees(b.search("127.0.0.1"), http.StatusOK, hook, otherHook)
		b.sees(b.search("inv-777"), http.StatusOK, message, otherMessage)
		b.sees(b.get("/console/events?id=inv-777"), http.StatusOK, message, otherMessage)
		b.sees(b.get("/console/events?id=inv-777&tenant_id=cust-42"), http.StatusOK, "Delivery timeline", message)
		for path, id := range map[string]string{"/events?tenant_id=cust-42": message, "/endpoints?tenant_id=cust-42&search=PROD-hook": hook} {
			page := b.get("/console" + path)
			b.sees(page, http.StatusOK, id)
			b.lacks(page, otherApp)
		}

		portal := s.portal(app, "read")
		portal.sees(portal.get("/portal/events?id=inv-777"), http.StatusOK, "Delivery timeline", message)
		portal.sees(portal.get("/portal/events?search="+message), http.StatusOK, "Delivery timeline", message)
		portal.sees(portal.get("/portal/events?search="+otherMessage), http.StatusOK, "No matching events")
		own := s.signIn(s.key(app, "read"))
		for text, id := range map[string]string{"inv-777": message, "prod-hook": hook, "99.5": message, "Initech": "No results"} {
			page := own.search(text)
			own.sees(page, http.StatusOK, id)
			own.lacks(page, otherApp, otherHook, otherMessage)
		}
	})
}

func TestPortalSearchSkipsRestrictedData(t *testing.T) {
	s := lite(t)
	s.rest("PUT", "/v1/event-types/mail.received", `{"requires":"mail:read"}`)
	id := s.publish(`{"type":"mail.received","tenant_id":"acme","owner":"inbox-1","data":{"subject":"payroll"}}`)
	denied, allowed := s.portal("acme", "read"), s.portal("acme", "read", "mail:read")
	denied.sees(denied.get("/portal/events?search=payroll"), http.StatusOK, "No matching events")
	denied.sees(denied.get("/portal/events?search=inbox"), http.StatusOK, id)
	allowed.sees(allowed.get("/portal/events?search=payroll"), http.StatusOK, id)
}

func TestSearchPageLimits(t *testing.T) {
	s := lite(t)
	receiver := receivertest.New(t, func(int, receivertest.Request) receivertest.Answer { return receivertest.Answer{Status: 500} })
	s.hook(`{"url":"` + receiver.URL + `","tenant_id":"drop-in","limits":{"attempts":1}}`)
	failed := s.publish(`{"type":"a.b","tenant_id":"drop-in","data":1}`)
	s.until("the delivery has failed", func() bool { return s.rest("GET", "/v1/overview", "")["dead_letters"] == 1.0 })
	oldest := s.publish(`{"type":"a.b","platform":true,"data":"needle"}`)
	for range 4 {
		s.publish(`{"type":"a.b","platform":true,"data":1}`)
	}
	s.serveAPI(api.Options{LookThrough: 3})
	b := s.signIn(adminKey)
	b.sees(b.search("drop-"), http.StatusOK, "/tenants/drop-in", "not registered", "/console/events?search=drop-")
	b.sees(b.search(s.rest("GET", "/v1/dead-letters", "")["items"].([]any)[0].(map[string]any)["id"].(string)), http.StatusOK, failed)
	b.sees(b.search(strings.Repeat("x", 201)), http.StatusBadRequest, "at most 200 characters")
	b.sees(b.search("a\x00b"), http.StatusBadRequest, "cannot be searched")
	b.lacks(b.search("<i>x</i>"), "<i>")

	page := b.search("needle")
	b.sees(page, http.StatusOK, "No matches among the newest events")
	_, older, _ := strings.Cut(page.Body, "/console/events?cursor=")
	cursor, _, _ := strings.Cut(older, "&")
	b.sees(b.get("/console/events?search=needle&cursor="+cursor), http.StatusOK, oldest)
}

// All that support knows is: "Globex says that order A-17 never arrived."
func TestBrowserSupportResendsAnOrderInThreeClicks(t *testing.T) {
	t.Parallel()
	s := lite(t)
	var repaired atomic.Bool
	receiver := receivertest.New(t, func(int, receivertest.Request) receivertest.Answer {
		if repaired.Load() {
			return receivertest.Answer{}
		}
		return receivertest.Answer{Status: http.StatusInternalServerError}
	})
	s.rest("PUT", "/v1/tenants/t-1042", `{"name":"Globex Corporation"}`)
	s.hook(`{"tenant_id":"t-1042","url":"` + receiver.URL + `/orders","limits":{"attempts":1}}`)
	order := s.publish(`{"type":"order.paid","tenant_id":"t-1042","identity_id":"user-7","data":{"order":"A-17"}}`)
	for i := range 120 {
		s.publish(fmt.Sprintf(`{"type":"order.paid","tenant_id":"t-%d","owner":"A-%d","data":{}}`, i, 10+i%10))
	}
	s.until("the delivery has failed", func() bool { return s.rest("GET", "/v1/overview", "")["dead_letters"] == 1.0 })
	repaired.Store(true)

	b := s.tab(t)
	b.signIn(adminKey)
	b.fill("#search", "Globex order A-17")
	b.click(`[role=search] button`)
	b.see("for Globex Corporation")
	b.looks("search results", "search", true)
	b.press("order.paid")
	b.see("HTTP 500")
	b.press("Replay")
	s.until("the order has arrived", func() bool {
		deliveries := s.rest("GET", "/v1/events/"+order+"/deliveries", "")["items"].([]any)
		return deliveries[0].(map[string]any)["status"] == "succeeded"
	})
	b.quiet()
}

func TestADisabledOrderedEndpointWarnsAgainstEnablingFirst(t *testing.T) {
	s := lite(t)
	receiver := receivertest.New(t, nil)
	b := s.signIn(adminKey)
	for ordering, advice := range map[string]string{
		"sequence": "new events would arrive before the missed ones",
		"none":     "Enable it to receive events again",
	} {
		hook := s.hook(`{"url":"` + receiver.URL + `","tenant_id":"` + ordering + `","ordering":"` + ordering + `"}`)
		s.rest("PATCH", "/v1/webhooks/"+hook, `{"enabled":false}`)
		b.sees(b.get("/console/endpoints/"+hook), http.StatusOK, advice)
		s.publish(`{"type":"a.b","tenant_id":"` + ordering + `","owner":"o","data":1}`)
		b.sees(b.get("/console/endpoints/"+hook), http.StatusOK, advice, "Review and send")
	}
}

func TestAnEventThatADisabledEndpointSkippedIsFoundAndSent(t *testing.T) {
	s := lite(t)
	receiver := receivertest.New(t, nil)
	hook := s.hook(`{"url":"` + receiver.URL + `","tenant_id":"unregistered"}`)
	s.rest("PATCH", "/v1/webhooks/"+hook, `{"enabled":false}`)
	first := s.publish(`{"type":"a.b","tenant_id":"unregistered","data":"B-9"}`)
	second := s.publish(`{"type":"a.b","tenant_id":"unregistered","data":"B-10"}`)
	b := s.signIn(adminKey)
	b.sees(b.search("unregistered order B-9"), http.StatusOK, first)
	b.sees(b.get("/console/events/"+first), http.StatusOK, "Enable and send")
	b.sees(b.post("/console/events/"+first+"/replay", "webhook_id", hook, "enable", "yes"), http.StatusOK)
	if got := receiver.Wait(t, 1)[0].ID(); got != first {
		t.Errorf("received %s", got)
	}
	b.sees(b.get("/console/events/"+second), http.StatusOK, "Send to this endpoint")
}
