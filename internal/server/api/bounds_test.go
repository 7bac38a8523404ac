package api_test

import (
	"strings"
	"testing"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/testkit/enginetest"
	"github.com/surehook/surehook/internal/testkit/receivertest"
)

// A time in a zone of its own may be in a year of five digits in UTC, or before the
// first: the answers that hold it can be read all the same.
func TestTimesPastAllYears(t *testing.T) {
	enginetest.EachStore(t, func(t *testing.T, dsn string) {
		s := newSite(t, dsn)
		hook := s.admin("POST", "/v1/webhooks", `{"platform":true,"url":"`+receivertest.New(t, nil).URL+`/in"}`).field("id").(string)
		for given, want := range map[string]string{"9999-12-31T23:59:59-14:00": "9999-12-31T23:59:59.999Z", "0000-01-01T00:00:00+14:00": "0000-01-01T00:00:00.000Z"} {
			job := s.admin("POST", "/v1/webhooks/"+hook+"/replay", `{"since":"`+given+`","background":true}`).field("replay").(map[string]any)
			if job["since"] != want {
				t.Errorf("since %s: %v", given, job["since"])
			}
			if a := s.admin("GET", "/v1/replays/"+job["id"].(string), ""); a.Status != 200 || a.field("since") != want {
				t.Errorf("stored, since %s: %d %s", given, a.Status, a.Raw)
			}
		}
	})
}

// Names that stand in addresses are none that lead elsewhere there: browsers and other
// clients take them away before they ask.
func TestNamesThatLeadElsewhere(t *testing.T) {
	enginetest.OneStore(t, func(t *testing.T, dsn string) {
		s := newSite(t, dsn)
		for _, name := range []string{".", ".."} {
			in := strings.ReplaceAll(name, ".", "%2e")
			s.admin("PUT", "/v1/partners/"+in, `{"name":"x"}`).refused(400, surehook.InvalidRequest, "id")
			s.admin("PUT", "/v1/sessions/"+in, "").refused(400, surehook.InvalidRequest, "session_id")
			s.admin("GET", "/v1/sessions/"+in+"/events", "").refused(400, surehook.InvalidRequest, "session_id")
		}
		if a := s.admin("PUT", "/v1/sessions/a..b", ""); a.Status != 200 && a.Status != 201 {
			t.Errorf("%d %s", a.Status, a.Raw)
		}
	})
}
