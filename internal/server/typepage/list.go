package typepage

import (
	"cmp"
	"html/template"
	"slices"
	"strings"
)

const (
	otherGroup = "Other" // holds the types that have no group

	// The shares of a page, in bytes of HTML.
	listBytes = 56 << 10
	menuBytes = 12 << 10
	// linkMarkup is the size of the tags around a menu's link, in bytes.
	linkMarkup = 40
	// menuNeighbors keeps the current type on the screen in the menu of a large group.
	menuNeighbors = 12
)

// List is a set of event types, grouped and ready to be searched. It is safe for concurrent use.
type List struct {
	entries []entry // by group, then by name
	address string
	link    func(name string) string
}

type entry struct {
	Type
	group    string
	haystack string // lowercase
}

// NewList groups types by their group, else by their first tag, else by the prefix of
// their name. address is the list's own URL, and link returns the URL of a type's page.
func NewList(types []Type, address string, link func(name string) string) *List {
	l := &List{address: address, link: link}
	var ungrouped []string
	for _, t := range types {
		if declaredGroup(t) == "" {
			ungrouped = append(ungrouped, t.Name)
		}
	}
	patterns := PrefixPatterns(ungrouped)
	leadingWords := sharedWords(slices.DeleteFunc(ungrouped, func(name string) bool { return patterns[name] != "" }))
	for _, t := range types {
		prefix := strings.TrimRight(patterns[t.Name], "*./:")
		group := cmp.Or(declaredGroup(t), prefix, leadingWords[t.Name], otherGroup)
		words := append([]string{t.Name, t.Group, t.Description}, t.Tags...)
		l.entries = append(l.entries, entry{Type: t, group: group, haystack: strings.ToLower(strings.Join(words, "\n"))})
	}
	slices.SortFunc(l.entries, func(a, b entry) int { return cmp.Or(compareGroups(a.group, b.group), cmp.Compare(a.Name, b.Name)) })
	return l
}

func declaredGroup(t Type) string {
	if t.Group == "" && len(t.Tags) > 0 {
		return t.Tags[0]
	}
	return t.Group
}

func compareGroups(a, b string) int {
	switch {
	case a == b:
		return 0
	case a == otherGroup:
		return 1
	case b == otherGroup:
		return -1
	}
	return cmp.Or(cmp.Compare(strings.ToLower(a), strings.ToLower(b)), cmp.Compare(a, b))
}

// listView is the input of the template "list".
type listView struct {
	Query       Query
	Address     string
	Groups      []listGroup
	Headings    bool
	First, Last int // the numbers of the first and the last type
	Total       int
	Start, Next string // links to the other types
}

type listGroup struct {
	Name  string
	Items []template.HTML
}

// Render returns a search form and the types that match the query, up to the size of a page.
func (l *List) Render(q Query) (template.HTML, error) {
	found := l.find(q)
	if q.From > 0 && q.From >= len(found) {
		return "", errNoSuchPage
	}
	view := listView{Query: q, Address: l.address, First: q.From + 1, Last: q.From, Total: len(found)}
	view.Headings = len(found) > 0 && found[0].group != otherGroup
	size := 0
	for _, e := range found[q.From:] {
		if size > listBytes {
			view.Next = l.with(Query{Search: q.Search, Group: q.Group, From: view.Last})
			break
		}
		item, err := render("item", map[string]any{"Type": e.Type, "Link": l.link(e.Name), "Summary": Summary(e.Description)})
		if err != nil {
			return "", err
		}
		if len(view.Groups) == 0 || view.Groups[len(view.Groups)-1].Name != e.group {
			view.Groups = append(view.Groups, listGroup{Name: e.group})
			size += rowMarkup + len(template.HTMLEscapeString(e.group))
		}
		group := &view.Groups[len(view.Groups)-1]
		group.Items = append(group.Items, item)
		size += len(item)
		view.Last++
	}
	if q.From > 0 {
		view.Start = l.with(Query{Search: q.Search, Group: q.Group})
	}
	return render("list", view)
}

// find returns the entries of the query's group that contain all of its words.
func (l *List) find(q Query) []*entry {
	words := slices.Compact(slices.Sorted(strings.FieldsSeq(strings.ToLower(q.Search))))
	var found []*entry
	for i := range l.entries {
		e := &l.entries[i]
		if q.Group != "" && e.group != q.Group {
			continue
		}
		if !slices.ContainsFunc(words, func(word string) bool { return !strings.Contains(e.haystack, word) }) {
			found = append(found, e)
		}
	}
	return found
}

func (l *List) with(q Query) string { return strings.TrimSuffix(l.address+"?"+q.Encode(), "?") }

// menuView is the input of the template "menu".
type menuView struct {
	Title string
	Links []link
	More  string // a link to the items that do not fit
}

// GroupMenu returns links to the groups, with the given one marked.
func (l *List) GroupMenu(current string) (template.HTML, error) {
	var links []link
	for i, e := range l.entries {
		if i == 0 || e.group != l.entries[i-1].group {
			links = append(links, link{Text: e.group, Address: l.with(Query{Group: e.group}), Current: e.group == current})
		}
	}
	if len(links) < 2 {
		return "", nil
	}
	return renderMenu("Groups", links, l.address)
}

// TypeMenu returns links to the named type and its neighbors in its group.
func (l *List) TypeMenu(name string) (template.HTML, error) {
	i := slices.IndexFunc(l.entries, func(e entry) bool { return e.Name == name })
	if i < 0 {
		return "", errNoSuchPage
	}
	q := Query{Group: l.entries[i].group}
	var links []link
	for _, e := range l.entries[max(i-menuNeighbors, 0):min(i+menuNeighbors+1, len(l.entries))] {
		if e.group == q.Group {
			links = append(links, link{Text: e.Name, Address: l.link(e.Name), Current: e.Name == name})
		}
	}
	if total := len(l.find(q)); total > len(links) {
		links = append(links, link{Text: "All " + plural(total, "event type") + "…", Address: l.with(q)})
	}
	return renderMenu(q.Group, links, l.with(q))
}

func renderMenu(title string, links []link, all string) (template.HTML, error) {
	view := menuView{Title: title}
	size := 0
	for _, l := range links {
		size += linkMarkup + len(breakable(l.Text)) + len(l.Address)
		if size > menuBytes {
			view.More = all
			break
		}
		view.Links = append(view.Links, l)
	}
	return render("menu", view)
}
