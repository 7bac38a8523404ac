package console_test

import (
	"net/http"
	"regexp"
	"strings"
	"testing"

	"github.com/chromedp/chromedp"

	"github.com/surehook/surehook/internal/testkit/receivertest"
)

var settingsTab = regexp.MustCompile(`/console/endpoints/\w+\?tab=settings`)

func TestFormsLeadToTheirEndpointTab(t *testing.T) {
	s := lite(t)
	page := "/console/endpoints/" + s.hook(`{"url":"http://127.0.0.1:9/in"}`)
	b := s.signIn(adminKey)
	on := func(tab string, p answer) {
		t.Helper()
		if !strings.Contains(p.Body, `?tab=`+tab+`" aria-current="page"`) {
			t.Errorf("%s (%d) is not on the %s tab", p.URL, p.Status, tab)
		}
	}
	on("overview", b.get(page+"?tab=unknown"))
	on("overview", b.get(page+"?outcome=failed"))
	on("settings", b.post(page+"/rotate", "overlap_hours", "1"))
	on("settings", b.post(page+"/revoke-previous", "sure", "yes"))
	on("settings", b.get(page+"?tab=signing"))
	on("replay", b.post(page+"/replay", "since", "never"))
	on("settings", b.post(page+"/delete"))
	on("settings", b.get(page+"?done=saved"))
	on("overview", b.post(page+"/disable"))
	on("overview", s.signIn(s.key("", "read")).get(page+"?tab=replay"))
}

func TestPortalRevealsOnlySvixSecrets(t *testing.T) {
	s := lite(t)
	made := s.rest("POST", "/v1/webhooks", `{"url":"http://127.0.0.1:9/svix","tenant_id":"acme","profile":"svix"}`)
	page, secret := "/portal/endpoints/"+made["id"].(string), made["secret"].(string)
	b := s.portal("acme", "read", "webhooks:manage")
	b.lacks(b.get(page+"?tab=settings"), "are not retried")
	p := b.get(page + "?tab=signing")
	b.sees(p, http.StatusOK, "Reveal secret")
	b.lacks(p, "only once", secret)
	b.sees(b.post(page+"/secret"), http.StatusOK, strings.ReplaceAll(secret, "+", "&#43;"))
	if audit := s.ask("GET", "/v1/audit-log", "").Body.String(); !strings.Contains(audit, "webhook.read_secret") {
		t.Errorf("the audit log has no entry: %s", audit)
	}

	standard := "/portal/endpoints/" + s.hook(`{"url":"http://127.0.0.1:9/standard","tenant_id":"acme"}`)
	b.lacks(b.get(standard+"?tab=signing"), "Reveal secret")
	b.sees(b.post(standard+"/secret"), http.StatusForbidden, "cannot be revealed")
	b.sees(s.portal("acme", "read").post(page+"/secret"), http.StatusForbidden)
	b.sees(s.portal("other", "read", "webhooks:manage").post(page+"/secret"), http.StatusNotFound)
}

func TestTheExpressionEditorHidesRestrictedData(t *testing.T) {
	s := lite(t)
	s.rest("PUT", "/v1/event-types/mail.received", `{"requires":"mail:read"}`)
	editor := "/portal/endpoints/" + s.hook(`{"url":"http://127.0.0.1:9/in","tenant_id":"acme","event_types":["order.*"]}`) + "/expressions?event=event_id%3D"
	other := s.publish(`{"type":"order.paid","tenant_id":"other","data":"of another tenant"}`)
	mail := s.publish(`{"type":"mail.received","tenant_id":"acme","data":"a private letter"}`)
	b := s.portal("acme", "read", "webhooks:manage")
	b.lacks(b.get(editor+mail), "a private letter")
	b.lacks(b.get(editor+other+"%26tenant_id%3Dother"), "of another tenant")
	b.sees(s.portal("acme", "read", "mail:read").get(editor+mail), http.StatusOK, "a private letter")
}

func TestBrowserEndpointPages(t *testing.T) {
	t.Parallel()
	s := lite(t)
	page := "/console/endpoints/" + s.hook(`{"url":"`+receivertest.New(t, nil).URL+`"}`)
	first := s.publish(`{"type":"order.paid","data":{"order":"A-1"}}`)
	s.publish(`{"type":"order.paid","data":{"order":"A-2"}}`)
	b := s.tab(t)
	b.name = "pages"
	b.signIn(adminKey)
	b.open(page + "#rotate")
	b.see("Rotate secret")

	b.open(page + "/expressions")
	b.see(`"order": "A-2"`)
	ask[bool](b, `(s => (s.value = "event_id=`+first+`&tenant_id=", s.dispatchEvent(new Event("change"))))(document.querySelector("#event"))`)
	b.see(`"order": "A-1"`)

	b.do(chromedp.EmulateViewport(360, 700))
	b.open("/console/events?type=order.paid")
	b.see("More filters")
	b.wait(`document.querySelector("#f-type").checkVisibility() && !document.querySelector("#f-subject").checkVisibility()`)
	b.picture("filters-collapsed")
	b.press("More filters")
	b.wait(`document.querySelector("#f-subject").checkVisibility()`)
	b.quiet()
}

func TestATestThatFailsInTheTransformExplainsItsData(t *testing.T) {
	s := lite(t)
	s.rest("PUT", "/v1/event-types/order.paid", `{"example":{"total":250}}`)
	hook := s.hook(`{"url":"` + receivertest.New(t, nil).URL + `","event_types":["order.*"],"transform":"event.data.total"}`)
	b, form := s.signIn(adminKey), "/console/endpoints/"+hook+"/test"
	b.sees(b.get(form+"?type=order.paid"), http.StatusOK, "<option selected>order.paid", "250")
	p := b.post(form, "type", "", "data", "{}")
	b.sees(p, http.StatusOK, "Test failed", "the fields that the transform reads")
	b.lacks(p, "replay the delivery")
}
