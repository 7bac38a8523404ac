package typepage

import (
	"fmt"
	"html"
	"net/url"
	"regexp"
	"strings"
	"testing"
)

func TestALongListIsSplitIntoPages(t *testing.T) {
	types := make([]Type, 1000)
	for i := range types {
		types[i] = Type{Name: fmt.Sprintf("group%d.type%d", i/2, i), Description: strings.Repeat("word ", 50)}
	}
	list := NewList(types, "/types", func(name string) string { return "/types/" + name })
	next := regexp.MustCompile(`href="/types\?([^"]*)" rel="next"`)
	listed := 0
	for q := (Query{Search: "word"}); ; {
		page, err := list.Render(q)
		if err != nil || len(page) > pageBytes {
			t.Fatalf("%d bytes: %v", len(page), err)
		}
		listed += strings.Count(string(page), "<li>")
		match := next.FindStringSubmatch(string(page))
		if match == nil {
			break
		}
		values, err := url.ParseQuery(html.UnescapeString(match[1]))
		if err != nil {
			t.Fatal(err)
		}
		q = ParseQuery(values)
	}
	if listed != len(types) {
		t.Errorf("%d of %d types are listed", listed, len(types))
	}
	if menu, err := list.GroupMenu(""); err != nil || len(menu) > menuBytes || !strings.Contains(string(menu), "More…") {
		t.Errorf("a menu of %d bytes: %v", len(menu), err)
	}
}

func TestNamesWithoutSegmentsAreGroupedByWords(t *testing.T) {
	types := []Type{{Name: "ping"}, {Name: "star-created"}, {Name: "team_added"}, {Name: "team_removed"}}
	for i := range 2 * menuNeighbors {
		types = append(types, Type{Name: fmt.Sprint("pull-request-step", i)})
	}
	list := NewList(types, "/types", func(name string) string { return "/types/" + name })
	for group, want := range map[string]int{"pull-request": 2 * menuNeighbors, "team": 2, otherGroup: 2} {
		if got := len(list.find(Query{Group: group})); got != want {
			t.Errorf("%s has %d types, want %d", group, got, want)
		}
	}
	menu, err := list.TypeMenu("pull-request-step9")
	if err != nil || !strings.Contains(string(menu), `aria-current="page">pull-request-step9`) || !strings.Contains(string(menu), "All 24 event types") {
		t.Errorf("%s: %v", menu, err)
	}
}
