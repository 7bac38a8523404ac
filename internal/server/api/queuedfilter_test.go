package api_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/surehook/surehook/internal/testkit/enginetest"
	"github.com/surehook/surehook/internal/testkit/receivertest"
)

func TestEditingAFilterLeavesTheVerdictOfQueuedDeliveries(t *testing.T) {
	sku := func(name string) string { return `event.data.items.exists(i, i.sku == "` + name + `")` }
	order := func(last string) string { // too large to be decided at fan-out
		return `{"n":"text","items":[` + strings.Repeat(`{"sku":"B"},`, 1000) + `{"sku":"` + last + `"}]}`
	}
	const failing = "event.data.n > 1"
	enginetest.OneStore(t, func(t *testing.T, dsn string) {
		s := newSite(t, dsn)
		for i, c := range []struct {
			filters    []string
			data, want string
		}{
			{[]string{sku("A1"), sku("A2")}, order("B"), ""},
			{[]string{sku("A1"), sku("A2"), sku("A3")}, order("B"), ""},
			{[]string{sku("A1"), failing}, order("B"), ""},
			{[]string{failing, sku("A1")}, order("B"), ""},
			{[]string{sku("A1"), sku("A2"), failing}, order("A1"), "succeeded"},
			{[]string{failing, sku("A1")}, order("A1"), "succeeded"},
			{[]string{"", failing}, `{"n":"text"}`, "succeeded"},
			{[]string{failing, failing + "0"}, `{"n":"text"}`, "dead"},
		} {
			tenant := fmt.Sprint("t", i)
			hook := "/v1/webhooks/" + s.hook(fmt.Sprintf(`{"url":%q,"tenant_id":%q}`, receivertest.New(t, nil).URL, tenant))
			if c.filters[0] != "" {
				s.admin("PATCH", hook, fmt.Sprintf(`{"filter":%q}`, c.filters[0]))
			}
			s.admin("PATCH", hook, `{"paused":true}`)
			event := s.publish(`{"type":"a","tenant_id":"` + tenant + `","data":` + c.data + `}`)
			s.status(event, "pending")
			for _, filter := range c.filters[1:] {
				s.admin("PATCH", hook, fmt.Sprintf(`{"filter":%q}`, filter))
			}
			s.admin("PATCH", hook, `{"paused":false}`)
			var got string
			s.until("it is decided", func() bool {
				got, _ = s.admin("GET", hook+"/deliveries/"+event, "").field("status").(string)
				return got != "pending"
			})
			if got != c.want {
				t.Errorf("%q: got %q, want %q", c.filters, got, c.want)
			}
		}
	})
}

func TestAMistypedFilterDoesNotEmptyAnInbox(t *testing.T) {
	enginetest.OneStore(t, func(t *testing.T, dsn string) {
		s := newSite(t, dsn)
		hook := "/v1/webhooks/" + s.hook(`{"target":"pull"}`)
		event := s.publish(`{"type":"a","data":{"n":"text"}}`)
		s.admin("PATCH", hook, `{"filter":"event.data.n > 1"}`)
		if a := s.admin("GET", hook+"/events", ""); !strings.Contains(string(a.Raw), event) {
			t.Errorf("%d %s", a.Status, a.Raw)
		}
	})
}
