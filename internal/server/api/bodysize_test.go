package api_test

import (
	"runtime"
	"strings"
	"testing"

	"github.com/tidwall/gjson"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/testkit"
)

func TestLongListsAreRefusedBeforeTheyAreDecoded(t *testing.T) {
	testkit.SkipUnderRace(t, "it measures allocations")
	s := open(t)
	items := "[" + strings.Repeat("{},", 210_000) + "{}]"
	for _, c := range []struct{ method, path, body, field string }{
		{"POST", "/v1/webhooks/import", `{"endpoints":` + items + `}`, "endpoints"},
		{"POST", "/v1/webhooks/import", `{"\u0045ndpoints":` + items + `}`, "Endpoints"},
		{"POST", "/v1/webhooks/import", `{"endpoints":[{"event_types":` + items + `}]}`, "body"},
		{"POST", "/v1/webhooks/apply", `{"endpoints":` + items + `}`, "endpoints"},
		{"POST", "/v1/webhooks/apply", `{"unknown":` + items + `}`, "body"},
		{"POST", "/v1/profiles/compare", `{"requests":[{"headers":` + items + `}]}`, "requests[0].headers"},
		{"POST", "/v1/event-types/import", `{"event_types":` + items + `}`, "event_types"},
		{"PUT", "/v1/event-types/a", `{"example":` + items + `}`, "body"},
	} {
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		a := s.admin(c.method, c.path, c.body)
		runtime.ReadMemStats(&after)
		a.refused(400, surehook.InvalidRequest, c.field)
		if allocated := (after.TotalAlloc - before.TotalAlloc) >> 20; allocated > 40 {
			t.Errorf("%s with %.30s allocated %d MiB, want at most 40", c.path, c.body, allocated)
		}
	}
}

func TestAnErrorListsAtMostTwentyFields(t *testing.T) {
	a := open(t).admin("POST", "/v1/profiles/compare", `{"requests":[`+strings.Repeat(`{"x":1},`, 100)+`{}]}`)
	if n := gjson.GetBytes(a.Raw, "errors.#").Int(); n != 20 {
		t.Errorf("%d errors, want 20", n)
	}
}
