package console_test

import (
	"testing"

	"github.com/surehook/surehook/engine"
	"github.com/surehook/surehook/internal/core/event/svixid"
	"github.com/surehook/surehook/internal/testkit/receivertest"
)

func TestSvixApplicationsInTheConsoleAndPortal(t *testing.T) {
	s, url := lite(t), receivertest.New(t, nil).URL
	app, hook := svixid.New(svixid.App), svixid.New(svixid.Endpoint)
	if _, err := s.e.SaveApplication(t.Context(), app, engine.ApplicationPatch{Create: true, UID: new("shop-uid")}, engine.Actor{}); err != nil {
		t.Fatal(err)
	}
	w := engine.SvixWebhook{ID: hook, UID: "hook-uid", Webhook: engine.Webhook{Tenant: app, URL: url}}
	if _, err := s.e.CreateSvixWebhook(t.Context(), w, engine.Actor{}); err != nil {
		t.Fatal(err)
	}
	b, page := s.signIn(adminKey), "/console/endpoints/"+hook
	b.sees(b.get("/console/tenants"), 200, "shop-uid")
	b.sees(b.get("/console/tenants?search=SHOP-UID"), 200, "/tenants/"+app)
	b.sees(b.get("/console/tenants/shop-uid"), 200, "<h1>shop-uid</h1>", "hook-uid")
	b.sees(b.get("/console/endpoints"), 200, "hook-uid", ">shop-uid</a>")
	b.sees(b.get(page+"/edit"), 200, "applies at once")
	b.post(page, "url", url+"/new", "envelope", "payload", "other_types", "odd..name")
	b.sees(b.get(page+"?tab=settings"), 200, "hook-uid", "odd..name")
	b.sees(b.get(page+"?tab=history"), 200, "Changed: URL")

	s.portal(app, "read", "webhooks:manage").post("/portal/endpoints", "url", url)
	items := s.rest("GET", "/v1/webhooks", "")["items"].([]any)
	for _, item := range items {
		if e := item.(map[string]any); len(items) != 2 || e["profile"] != "svix" || e["envelope"] != "payload" || e["enabled"] != true {
			t.Errorf("%d endpoints: %v", len(items), e)
		}
	}
}
