package console_test

import (
	"strings"
	"testing"
)

func TestNarrowPermissionsWorkInTheConsole(t *testing.T) {
	s := lite(t)
	admin := s.signIn(adminKey)
	admin.sees(admin.get("/console/keys"), 200, `value="portal:create"`, `value="catalog:write"`)

	links := s.signIn(s.key("", "read", "portal:create"))
	page := links.get("/console/tenants/acme")
	links.sees(page, 200, "Open portal")
	if strings.Contains(page.Body, "Offboard") {
		t.Error("the page offers an action that needs admin")
	}
	links.sees(links.post("/console/tenants/acme/portal"), 200, "/portal/open?token=")
	links.sees(links.post("/console/event-types", "name", "order.paid"), 403)

	catalog := s.signIn(s.key("", "read", "catalog:write"))
	catalog.sees(catalog.get("/console/event-types"), 200, `method="post" action="/console/event-types"`)
	catalog.post("/console/event-types", "name", "order.paid")
	s.rest("GET", "/v1/event-types/order.paid", "")
	catalog.sees(catalog.post("/console/tenants/acme/portal"), 403)
}
