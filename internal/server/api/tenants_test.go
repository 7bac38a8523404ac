package api_test

import (
	"strings"
	"sync"
	"testing"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/testkit/enginetest"
)

func TestUpdatesKeepOmittedFields(t *testing.T) {
	enginetest.OneStore(t, func(t *testing.T, dsn string) {
		s := newSite(t, dsn)
		for _, c := range []struct{ method, path, body, want, partner string }{
			{"PATCH", "tenants/t", `{"partner_id":"p","events_days":365}`, `"name":"","partner_id":"p","events_days":365`, "p"},
			{"PATCH", "tenants/t", `{"name":"n"}`, `"name":"n","partner_id":"p","events_days":365`, "p"},
			{"PATCH", "tenants/t", `{"name":"` + strings.Repeat("n", 201) + `"}`, `invalid_request`, "p"},
			{"PATCH", "tenants/t", `{"events_days":-1}`, `invalid_request`, "p"},
			{"PATCH", "tenants/t", `{"partner_id":null}`, `invalid_request`, "p"},
			{"PATCH", "tenants/t", `{"clear":["name"]}`, `invalid_request`, "p"},
			{"PATCH", "tenants/t", `{"clear":["partner_id"]}`, `"name":"n","partner_id":null,"events_days":365`, ""},
			{"PUT", "tenants/t", `{"name":"m","partner_id":""}`, `"name":"m","partner_id":null,"events_days":365`, ""},
			{"PUT", "partners/p", `{"name":"P"}`, `"name":"P","status":"active"`, ""},
			{"PUT", "partners/p", `{"status":"suspended"}`, `"name":"P","status":"suspended"`, ""},
			{"PUT", "partners/p", `{"name":""}`, `"name":"","status":"suspended"`, ""},
		} {
			if a := s.admin(c.method, "/v1/"+c.path, c.body); !strings.Contains(string(a.Raw), c.want) || s.e.Partner("t") != c.partner {
				t.Errorf("%s %s: %s, routed to %q", c.method, c.body, a.Raw, s.e.Partner("t"))
			}
		}
	})
}

func TestConcurrentTenantUpdatesAreNotLost(t *testing.T) {
	enginetest.EachStore(t, func(t *testing.T, dsn string) {
		s := newSite(t, dsn)
		increment := func() {
			if _, err := s.store.UpdateTenant(t.Context(), "t", func(x *surehook.Tenant) { x.EventsDays++ }, nil); err != nil {
				t.Error(err)
			}
		}
		var wg sync.WaitGroup
		for range 11 {
			wg.Go(increment)
		}
		wg.Wait()
		if days := s.admin("GET", "/v1/tenants/t", "").field("events_days"); days != 11.0 {
			t.Errorf("%v of 11 updates were kept", days)
		}
	})
}
