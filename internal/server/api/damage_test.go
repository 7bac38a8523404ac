package api_test

import (
	"strings"
	"testing"

	"github.com/jackc/pgx/v5"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/testkit/enginetest"
)

// It uses PostgreSQL, whose rows can be changed beneath a running server.
func TestDamagedRowsAreNamedAndCanBeRemoved(t *testing.T) {
	dsn := enginetest.Database(t)
	s := newSite(t, dsn)
	event := s.publish(`{"type":"a","tenant_id":"acme","data":1}`)
	hook := s.hook(`{"target":"pull"}`)
	conn, err := pgx.Connect(t.Context(), dsn)
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close(t.Context()) //nolint:errcheck // nothing is left to lose
	if _, err := conn.Exec(t.Context(), `UPDATE surehook.events SET original_size = 9; UPDATE surehook.endpoints SET metadata = '{'`); err != nil {
		t.Fatal(err)
	}
	s.admin("GET", "/v1/events/"+event, "").refused(409, surehook.Conflict, "")
	s.do(s.key("other", "read"), "GET", "/v1/events/"+event, "").refused(404, surehook.NotFound, "")
	for _, path := range []string{"/v1/events?search=1", "/v1/events/" + event + "/attempts", "/v1/webhooks"} {
		if a := s.admin("GET", path, ""); a.Status != 200 {
			t.Errorf("%s gave %s, want 200", path, a.Raw)
		}
	}
	s.admin("PATCH", "/v1/webhooks/"+hook, `{"description":"reloads the endpoint"}`)
	if a := s.admin("GET", "/v1/problems", ""); !strings.Contains(string(a.Raw), hook+" (metadata)") {
		t.Errorf("the problems are %s, want one that names %s", a.Raw, hook)
	}
	if a := s.admin("DELETE", "/v1/webhooks/"+hook, ""); a.Status >= 300 {
		t.Errorf("deleting gave %s, want a success", a.Raw)
	}
}
