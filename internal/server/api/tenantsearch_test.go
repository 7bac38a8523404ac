package api_test

import (
	"net/url"
	"slices"
	"strings"
	"testing"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/testkit/enginetest"
)

func TestTenantSearch(t *testing.T) {
	padded := " snake "
	enginetest.EachStore(t, func(t *testing.T, dsn string) {
		s := newSite(t, dsn)
		s.admin("PUT", "/v1/tenants/school", `{"name":"Grande école","partner_id":"p"}`).succeeded()
		s.admin("PUT", "/v1/tenants/street", `{"name":"Straße 100%"}`).succeeded()
		s.admin("PUT", "/v1/tenants/Snake_Case", `{}`).succeeded()
		for search, want := range map[string][]string{
			"ÉCOLE": {"school"}, "e\u0301cole": {"school"}, "STRASSE": {"street"}, "%": {"street"}, "_": {"Snake_Case"},
			padded: {"Snake_Case"}, "s": {"Snake_Case", "school", "street"}, "schoolgrande": nil,
		} {
			got := s.admin("GET", "/v1/tenants?search="+url.QueryEscape(search), "").ids()
			slices.Sort(got)
			if !slices.Equal(got, want) {
				t.Errorf("%q found %v, want %v", search, got, want)
			}
		}
		s.admin("GET", "/v1/tenants?search="+strings.Repeat("x", 201), "").refused(400, surehook.InvalidRequest, "search")

		next, _ := s.admin("GET", "/v1/tenants?search=R&limit=1", "").field("next").(string)
		last := s.admin("GET", "/v1/tenants?search=R&limit=1&cursor="+next, "")
		if !slices.Equal(last.ids(), []string{"school"}) || last.field("next") != nil {
			t.Errorf("the second page is %s", last.Raw)
		}

		partner, _ := s.admin("POST", "/v1/keys", `{"permissions":["read"],"partner_id":"p"}`).field("key").(string)
		if got := s.do(partner, "GET", "/v1/tenants?search=s", "").ids(); !slices.Equal(got, []string{"school"}) {
			t.Errorf("a partner found %v", got)
		}
	})
}

func TestTenantContactEmails(t *testing.T) {
	enginetest.OneStore(t, func(t *testing.T, dsn string) {
		s := newSite(t, dsn)
		const five = `["a@example.com","b@example.com","c@example.com","d@example.com","e@example.com"]`
		stored := func(want int) {
			t.Helper()
			got, _ := s.admin("GET", "/v1/tenants/t", "").field("contact_emails").([]any)
			if len(got) != want {
				t.Fatalf("the contacts are %v, want %d", got, want)
			}
		}
		for _, method := range []string{"PUT", "PATCH"} {
			for _, none := range []string{`[]`, `null`} {
				s.admin(method, "/v1/tenants/t", `{"contact_emails":`+five+`}`).succeeded()
				s.admin(method, "/v1/tenants/t", `{"name":"T"}`).succeeded()
				stored(5)
				s.admin(method, "/v1/tenants/t", `{"contact_emails":`+none+`}`).succeeded()
				stored(0)
			}
		}

		s.admin("PUT", "/v1/tenants/t", `{"partner_id":"p","contact_emails":["a@example.com","b@example.com"]}`).succeeded()
		for _, method := range []string{"PUT", "PATCH"} {
			for _, bad := range []string{
				strings.Replace(five, "[", `["f@example.com",`, 1), `["nobody"]`, `[""]`, `["A <a@example.com>"]`, `["a@example.com,b@example.com"]`,
				`["a@example.com\r\nBcc: b@example.com"]`, `["` + strings.Repeat("a", 300) + `@example.com"]`, `"a@example.com"`,
			} {
				a := s.admin(method, "/v1/tenants/t", `{"contact_emails":`+bad+`}`)
				if a.Status != 400 || !strings.Contains(string(a.Raw), "contact_emails") {
					t.Errorf("%s %s: %d %s", method, bad, a.Status, a.Raw)
				}
			}
			for _, scope := range []string{`"tenant_id":"t"`, `"partner_id":"p"`} {
				key, _ := s.admin("POST", "/v1/keys", `{"permissions":["read","webhooks:manage"],`+scope+`}`).field("key").(string)
				s.do(key, method, "/v1/tenants/t", `{"contact_emails":["x@example.com"]}`).refused(403, surehook.Forbidden, "")
			}
		}
		stored(2)
	})
}
