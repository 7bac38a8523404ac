package api_test

import (
	"fmt"
	"net/url"
	"strings"
	"testing"

	"github.com/tidwall/gjson"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/testkit/enginetest"
	"github.com/surehook/surehook/internal/testkit/receivertest"
)

const cloudBatchJSON = "application/cloudevents-batch+json"

func TestTypesMayContainSlashesAndColons(t *testing.T) {
	enginetest.OneStore(t, func(t *testing.T, dsn string) {
		s := newSite(t, dsn)
		for typ, pattern := range map[string]string{"orders/create": "orders/*", "orders:push": "orders:*", "orders.a://b/./c/": "orders.*"} {
			s.hook(`{"target":"pull","event_types":["` + pattern + `"]}`)
			s.hook(`{"target":"pull","event_types":["` + typ + `"]}`)
			if a := s.admin("PUT", "/v1/event-types/"+url.PathEscape(typ), `{}`); a.field("name") != typ {
				t.Errorf("%s in the catalogue: %s", typ, a.Raw)
			}
			if a := s.admin("POST", "/v1/events", `{"type":"`+typ+`","data":1}`); a.field("deliveries") != 2.0 {
				t.Errorf("%s: %s", typ, a.Raw)
			}
			if a := s.admin("GET", "/v1/events?type="+pattern, ""); gjson.GetBytes(a.Raw, "items.#.type").Raw != `["`+typ+`"]` {
				t.Errorf("%s: %s", pattern, a.Raw)
			}
		}
	})
}

func TestCloudEventsAreIdentifiedBySourceAndID(t *testing.T) {
	enginetest.OneStore(t, func(t *testing.T, dsn string) {
		s := newSite(t, dsn)
		r := receivertest.New(t, nil)
		s.hook(`{"url":"` + r.URL + `","envelope":"cloudevents","event_types":["a.*"],"subjects":["é*"]}`)
		long := strings.Repeat("é", 2000)
		sent := map[any]string{}
		for _, c := range [][4]string{{"1", "a.b", "/a", "é"}, {"1", "a.b", "/b", "é"}, {"1", "a.b", "/c", "é"},
			{"partition:0/offset:1.2", "a..b c+", "/a", "é"}, {"partition:0/offset:1.2", "a.b:Put", "/b", "é"}, {long, "a." + long, "/a", long}} {
			body := fmt.Sprintf(`{"specversion":"1.0","id":%q,"type":%q,"source":%q,"subject":%q,"data":1}`, c[0], c[1], c[2], c[3])
			first, repeat := s.cloud(body), s.cloud(body)
			if first.field("duplicate") != false || repeat.field("duplicate") != true || first.field("id") != repeat.field("id") {
				t.Fatalf("%.100s: %s, then %s", body, first.Raw, repeat.Raw)
			}
			s.cloud(strings.Replace(body, `"data":1`, `"data":2`, 1)).refused(409, surehook.Conflict, "")
			sent[first.field("id")] = body
		}
		if sent["1"] == "" || sent["ce_515f677e4724f20e13cefb397eae107e143bc34d"] == "" {
			t.Error("the first source must keep its id, and aliases must never change")
		}
		for _, got := range r.Wait(t, 6) {
			if string(got.Body) != sent[got.ID()] {
				t.Errorf("%s: %.200s", got.ID(), got.Body)
			}
		}
	})
}

func TestAliasedCloudEventsKeepTheirPlaceInABatch(t *testing.T) {
	s := open(t)
	event := func(source, id string) string {
		return fmt.Sprintf(`{"specversion":"1.0","type":"a","owner":"o","source":%q,"id":%q}`, source, id)
	}
	s.cloud(event("/a", "1"))
	batch := "[" + strings.Join([]string{event("/b", "1"), event("/b", "2"), event("/a", "2"), event("/a", "3"), event("/b", "3")}, ",") + "]"
	for range 2 {
		a := s.admin("POST", "/v1/events/batch", batch, "Content-Type", cloudBatchJSON)
		for i := range 5 {
			id := gjson.GetBytes(a.Raw, fmt.Sprintf("results.%d.id", i)).Str
			if got := s.admin("GET", "/v1/events/"+id, "").field("sequence"); got != float64(i+2) {
				t.Errorf("event %d has sequence %v: %s", i, got, a.Raw)
			}
		}
	}
}

func TestCloudEventsNeedNoContentTypeAndBatchesMayBeEmpty(t *testing.T) {
	s := open(t)
	s.admin("POST", "/v1/events", "\xff\x00", "Content-Type", "", "ce-specversion", "1.0", "ce-id", "a", "ce-source", "/s", "ce-type", "a")
	if a := s.admin("GET", "/v1/events/a", ""); a.field("data") != "/wA=" {
		t.Errorf("%s", a.Raw)
	}
	if a := s.admin("POST", "/v1/events/batch", `[ ]`, "Content-Type", cloudBatchJSON); gjson.GetBytes(a.Raw, "results").Raw != "[]" {
		t.Errorf("%s", a.Raw)
	}
}

func TestDepthLimitIsNamedOnEveryRoute(t *testing.T) {
	s := open(t)
	for depth, want := range map[int]string{9990: `"duplicate"`, 9991: "9990 levels", 10001: "9990 levels"} {
		data := strings.Repeat("[", depth) + strings.Repeat("]", depth)
		plain := `{"type":"a","data":` + data + `}`
		for i, a := range []answer{s.admin("POST", "/v1/events", plain), s.admin("POST", "/v1/events/batch", `{"events":[`+plain+`]}`),
			s.cloud(`{"specversion":"1.0","id":"a","source":"/s",` + plain[1:]),
			s.admin("POST", "/v1/events", data, "Content-Type", "application/json", "ce-specversion", "1.0", "ce-id", "b", "ce-source", "/s", "ce-type", "a")} {
			if !strings.Contains(string(a.Raw), want) {
				t.Errorf("depth %d, route %d: %s", depth, i, a.Raw)
			}
		}
	}
}
