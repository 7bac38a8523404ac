package console_test

import (
	"fmt"
	"net/http"
	"strings"
	"testing"

	"github.com/surehook/surehook/internal/testkit/enginetest"
	"github.com/surehook/surehook/internal/testkit/receivertest"
)

func TestAnOrderedEndpointWarnsAboutEventsWithoutAnOwner(t *testing.T) {
	enginetest.OneStore(t, func(t *testing.T, dsn string) {
		s := newSite(t, dsn)
		r := receivertest.New(t, nil)
		hook := s.hook(`{"url":"` + r.URL + `","tenant_id":"acme","ordering":"sequence","event_types":["order.*"]}`)
		unordered := s.hook(`{"url":"` + r.URL + `","tenant_id":"acme"}`)
		warnings := func(id string) any { return s.rest("GET", "/v1/webhooks/"+id, "")["warnings"] }
		const owned = `{"type":"order.paid","tenant_id":"acme","owner":"A-17","data":1}`

		s.rest("POST", "/v1/webhooks/"+hook+"/test", `{}`)
		s.publish(owned)
		s.publish(`{"type":"invoice.paid","tenant_id":"acme","data":1}`)
		s.publish(`{"type":"order.paid","tenant_id":"globex","data":1}`)
		if got := warnings(hook); got != nil {
			t.Errorf("tests and the events of others gave %v", got)
		}

		s.publish(`{"type":"order.paid","tenant_id":"acme","data":1}`)
		s.until("it warns", func() bool { return strings.Contains(fmt.Sprint(warnings(hook)), "1 of the latest 2") })
		if got := warnings(unordered); got != nil {
			t.Errorf("an unordered endpoint has %v", got)
		}
		b := s.portal("acme", "read", "webhooks:manage")
		b.sees(b.get("/portal/endpoints/"+hook), http.StatusOK, "Recent events have no owner")
		b.sees(b.get("/portal/endpoints/new"), http.StatusOK, "In order, per owner", "Events without one arrive in any order")

		s.many(20, owned)
		s.until("the warning ends", func() bool { return warnings(hook) == nil })
	})
}
