package console

import "net/url"

// optionalSections maps the sections that the portal hides while they are empty to
// their API listings.
var optionalSections = map[string]string{
	"replays":     "/v1/replays",
	"event-types": "/v1/event-types",
	"sentinels":   "/sentinels",
	"sessions":    "/v1/sessions",
}

// usedSections reports which optional sections have content. A section that cannot
// be listed counts as used, so that its own page can report the error.
func (v *visit) usedSections() map[string]bool {
	used := map[string]bool{}
	for section, path := range optionalSections {
		q := url.Values{"limit": {"1"}}
		if section == "event-types" { // the catalog is not paginated
			q = nil
		}
		l, err := get[struct{ Items, Sentinels []struct{} }](v, path, q)
		used[section] = err != nil || len(l.Items)+len(l.Sentinels) > 0
	}
	return used
}

// Shows reports whether the menu links to an optional section.
func (v view) Shows(section string) bool {
	return !v.Portal || v.used[section] || v.Section() == section
}

// DeadLetters is the title of the list of dead deliveries.
func (v view) DeadLetters() string {
	if v.Portal {
		return "Failed deliveries"
	}
	return "Dead letters"
}
