package console_test

import (
	"testing"

	"github.com/surehook/surehook/internal/testkit/enginetest"
)

func TestATenantsTextLimitIsEditedAndKept(t *testing.T) {
	enginetest.OneStore(t, func(t *testing.T, dsn string) {
		s := newSite(t, dsn)
		b := s.signIn(adminKey)
		wantLimit := func(after string, want any) {
			t.Helper()
			if got := s.rest("GET", "/v1/tenants/acme", "")["text_bytes"]; got != want {
				t.Errorf("after %s, the limit is %v, want %v", after, got, want)
			}
		}
		s.rest("PUT", "/v1/tenants/acme", `{"text_bytes":2048}`)
		s.rest("PUT", "/v1/tenants/acme", `{"name":"Acme"}`)
		wantLimit("a PUT without it", 2048.0)
		save := func(value string) answer {
			return b.formIn(b.get("/console/tenants/acme"), "name").submit("text_bytes", value)
		}
		b.seesFieldError(save("many"), "text_bytes", "must be a whole number of bytes")
		b.sees(save("65537"), 400, "65536")
		save("100")
		wantLimit("an edit", 100.0)
		save("")
		wantLimit("clearing it", nil)
	})
}
