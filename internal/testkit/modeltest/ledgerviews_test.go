package modeltest

import (
	"fmt"
	"maps"
	"net/url"
	"slices"
	"strings"

	"github.com/tidwall/gjson"

	"github.com/surehook/surehook/internal/core/text/count"
)

// statuses returns the status that each event must have at an endpoint.
func (l *ledger) statuses(t *target) map[*entry]string {
	delivered := map[*entry]bool{}
	for _, a := range l.receiver.arrivals() {
		if a.endpoint == t.number && a.status < 300 {
			delivered[l.entries[a.event]] = true
		}
	}
	statuses := maps.Clone(t.runs)
	for e, run := range t.runs {
		if run == "succeeded" && !delivered[e] {
			l.t.Errorf("event %d has not reached endpoint %d", e.number, t.number)
		}
	}
	for e := range delivered {
		if t.runs[e] == "" || t.runs[e] == stateSkipped {
			l.t.Errorf("event %d has reached endpoint %d, but was not to be sent", e.number, t.number)
		}
		statuses[e] = "succeeded"
	}
	return statuses
}

// compare checks every view of the tenant's deliveries.
func (l *ledger) compare() {
	all := map[*target]map[*entry]string{}
	for _, t := range l.targets {
		all[t] = l.statuses(t)
	}
	for _, reader := range l.readers {
		l.compareEvents(reader, all)
		l.compareFailed(reader, all)
		if e := pick(l.world, l.entries, func(*entry) bool { return true }); e != nil {
			l.compareEvent(reader, e, all)
		}
	}
	for t, statuses := range all {
		if !t.deleted {
			l.compareEndpoint(t, statuses)
			l.comparePage(t, statuses)
			l.compareSvix(t, statuses)
		}
	}
}

// list reads all pages.
func (c *caller) list(path string) (items []gjson.Result) {
	for cursor := ""; ; {
		page := c.call("GET", path+"&limit=100"+cursor, "")
		items = append(items, page.Get("items").Array()...)
		if page.Get("next").Str == "" {
			return items
		}
		cursor = "&cursor=" + url.QueryEscape(page.Get("next").Str)
	}
}

func (l *ledger) sameSet(what string, got, want []string) {
	l.t.Helper()
	slices.Sort(got)
	slices.Sort(want)
	if !slices.Equal(got, want) {
		l.t.Errorf("%s: got %d: %.200s, want %d: %.200s", what, len(got), fmt.Sprint(got), len(want), fmt.Sprint(want))
	}
}

func fieldOf(items []gjson.Result, path string) (values []string) {
	for _, item := range items {
		values = append(values, item.Get(path).Str)
	}
	return values
}

// matching returns the IDs of the events that a status filter selects at an endpoint.
func matching(t *target, statuses map[*entry]string, filter string) (ids []string) {
	for e, status := range statuses {
		if status == filter || t.runs[e] == filter && (filter == "pending" || filter == "canceled") {
			ids = append(ids, e.id)
		}
	}
	return ids
}

var statusFilters = []string{"pending", "succeeded", "dead", "canceled", stateSkipped}

func (l *ledger) compareEvents(reader *caller, all map[*target]map[*entry]string) {
	events := "/v1/events?tenant_id=" + l.tenant
	for _, listed := range reader.list(events) {
		e := l.entries[number(strings.TrimPrefix(listed.Get("id").Str, "ledger-"))]
		want := map[string]int64{}
		for t, statuses := range all {
			want[strings.Replace(statuses[e], stateSkipped, "disabled", 1)]++
			if statuses[e] == "succeeded" && t.runs[e] == "pending" {
				want["replaying"]++
			}
		}
		for _, field := range []string{"pending", "succeeded", "dead", "canceled", "disabled", "replaying"} {
			if got := listed.Get("deliveries." + field).Int(); got != want[field] {
				l.t.Fatalf("event %d is listed with %s, want %d %s", e.number, listed.Get("deliveries"), want[field], field)
			}
		}
	}
	for _, filter := range statusFilters {
		var want []string
		for t, statuses := range all {
			want = append(want, matching(t, statuses, filter)...)
		}
		slices.Sort(want)
		l.sameSet("events with the status "+filter, fieldOf(reader.list(events+"&status="+filter), "id"), slices.Compact(want))
	}
}

func (l *ledger) compareFailed(reader *caller, all map[*target]map[*entry]string) {
	var want []string
	for t, statuses := range all {
		want = append(want, matching(t, statuses, "dead")...)
	}
	l.sameSet("failed deliveries", fieldOf(reader.list("/v1/dead-letters?tenant_id="+l.tenant), "event_id"), want)
	if got := reader.call("GET", "/v1/status", "").Get("deliveries.dead_letters").Int(); got != int64(len(want)) {
		l.t.Errorf("the status counts %d failed deliveries, want %d", got, len(want))
	}
}

func (l *ledger) compareEvent(reader *caller, e *entry, all map[*target]map[*entry]string) {
	var got, want []string
	for _, at := range reader.list("/v1/events/" + e.id + "/endpoints?tenant_id=" + l.tenant) {
		if at.Get("reason").Str == "disabled" {
			got = append(got, at.Get("webhook_id").Str+stateSkipped)
		} else if at.Get("delivery").Exists() {
			got = append(got, at.Get("webhook_id").Str+at.Get("status").Str+at.Get("delivery.replay_status").Str)
		}
	}
	for t, statuses := range all {
		if statuses[e] != t.runs[e] {
			want = append(want, t.id+statuses[e]+t.runs[e])
		} else if statuses[e] != "" {
			want = append(want, t.id+statuses[e])
		}
	}
	l.sameSet(fmt.Sprint("the endpoints of event ", e.number), got, want)
}

func (l *ledger) compareEndpoint(t *target, statuses map[*entry]string) {
	for _, filter := range statusFilters {
		query := "?webhook_id=" + t.id + "&status=" + filter
		what := fmt.Sprintf(" of endpoint %d with the status %s", t.number, filter)
		l.sameSet("events"+what, fieldOf(l.admin.list("/v1/events"+query), "id"), matching(t, statuses, filter))
		if filter != stateSkipped {
			l.sameSet("deliveries"+what, fieldOf(l.admin.list("/v1/deliveries"+query), "event_id"), matching(t, statuses, filter))
		}
	}
}

// comparePage checks the counts of undelivered events on the endpoint's pages.
func (l *ledger) comparePage(t *target, statuses map[*entry]string) {
	failed := len(matching(t, statuses, "dead"))
	skipped := len(matching(t, statuses, stateSkipped))
	expect := func(path, text string, present bool) {
		if _, page := l.console.send("GET", "/console/endpoints/"+t.id+path, ""); strings.Contains(page, text) != present {
			l.t.Errorf("the page %q of endpoint %d has %q: %t, want %t", path, t.number, text, !present, present)
		}
	}
	expect("/undelivered", "<dd>"+count.Exact(failed).String()+" with no retries left", failed > 0)
	expect("/undelivered", "<dd>"+count.Exact(skipped).String()+" published while", skipped > 0)
	expect("", ">"+count.UpTo(failed, noticeLimit).Phrase("failed delivery", "failed deliveries")+"<", failed > 0)
	if failed > 0 {
		expect("", ">"+count.Exact(skipped).Phrase("event was", "events were")+" skipped", skipped > 0)
	}
}

func (l *ledger) compareSvix(t *target, statuses map[*entry]string) {
	for code, status := range map[int]string{0: "succeeded", 2: "dead"} {
		want := min(len(matching(t, statuses, status)), 250)
		path := fmt.Sprintf("/api/v1/app/%s/endpoint/%s/msg?limit=250&status=%d", l.tenant, t.id, code)
		if got := l.admin.call("GET", path, "").Get("data.#").Int(); got != int64(want) {
			l.t.Errorf("the Svix API lists %d messages of endpoint %d as %s, want %d", got, t.number, status, want)
		}
	}
}
