package console_test

import (
	"fmt"
	"path"
	"testing"

	"github.com/chromedp/chromedp"

	"github.com/surehook/surehook/internal/testkit"
	"github.com/surehook/surehook/internal/testkit/receivertest"
)

// catalog registers groups of 10 event types, and returns their names.
func (s *site) catalog(groups int) (names []string) {
	for group := range groups {
		for _, action := range []string{"approved", "canceled", "created", "deleted", "expired", "failed", "paid", "refunded", "shipped", "updated"} {
			name := fmt.Sprintf("order%02d.%s", group, action)
			s.rest("PUT", "/v1/event-types/"+name, `{"description":"An order was `+action+`."}`)
			names = append(names, name)
		}
	}
	return names
}

func TestALongSelectionIsProposedAsGroups(t *testing.T) {
	s := lite(t)
	form := []string{"url", receivertest.New(t, nil).URL}
	for _, name := range s.catalog(30)[:295] {
		form = append(form, "types", name)
	}
	b := s.portal("acme", "read", "webhooks:manage")
	refused := b.post("/portal/endpoints", form...)
	b.sees(refused, 400, "complete groups are now selected", `value="order28.*" checked`, `value="order29.expired" checked`)
	b.lacks(refused, `value="order29.*" checked`, `value="order29.failed" checked`)

	found := b.get("/portal/event-types?search=ORDER07.PA")
	b.sees(found, 200, "order07.paid")
	b.lacks(found, "order07.failed", "order08.paid")
}

func TestBrowserTypePicker(t *testing.T) {
	s := lite(t)
	s.catalog(testkit.Size(4, 30))
	id := s.hook(`{"url":"` + receivertest.New(t, nil).URL + `","event_types":["order01.*","other.*"]}`)
	b := s.tab(t)
	b.signIn(adminKey)
	b.look("/console/event-types", "catalog", false)
	b.open(path.Join("/console/endpoints", id, "edit"))
	b.holds(`[value="order01.*"]`, "ticked", `[value="order01.paid"]`, "ticked", "#other_types", "other.*")
	b.tick(`[value="order00.*"]`)
	b.do(chromedp.SendKeys("#type-search", "R01.PAI\r"))
	b.wait(`[...document.querySelectorAll("#type-picker .ticks .tick")].filter(l => l.checkVisibility()).length === 1`)
	b.tick(`[value="order01.paid"]`)
	b.see("19 selected: order00.*, order01.approved")
	b.clear("#type-search")
	b.do(chromedp.SendKeys("#type-search", "r0"))
	b.looks("the type picker", "type-picker", false)
	b.press("Save")
	b.told("saved")
	want := "[order00.* order01.approved order01.canceled order01.created order01.deleted order01.expired order01.failed order01.refunded order01.shipped order01.updated other.*]"
	if got := fmt.Sprint(s.rest("GET", "/v1/webhooks/"+id, "")["event_types"]); got != want {
		t.Errorf("subscribed to %s", got)
	}
}
