package console

import "github.com/surehook/surehook/internal/service"

// usedSections reports which of the sections that the portal hides while empty have
// content. A section that cannot be listed counts as used, so that its own page can
// report the error.
func (v *visit) usedSections() map[string]bool {
	used := map[string]bool{}
	first := service.Listing{Limit: 1}
	replays, err := call(v, v.svc.ListReplays, service.ListReplaysRequest{Listing: first})
	used["replays"] = err != nil || len(replays.Items) > 0
	types, err := v.eventTypes()
	used["event-types"] = err != nil || len(types) > 0
	sentinels, err := call(v, v.svc.ListSentinels, service.ListSentinelsRequest{Listing: first})
	used["sentinels"] = err != nil || len(sentinels.Sentinels) > 0
	sessions, err := call(v, v.svc.ListSessions, service.ListSessionsRequest{Listing: first})
	used["sessions"] = err != nil || len(sessions.Items) > 0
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
