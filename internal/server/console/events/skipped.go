package events

import "maps"

// SkippedPath returns the path of the list of skipped events with the same filters, if a reader may expect
// such events in this list.
func (p listPage) SkippedPath() string {
	status := p.Query.Get("status")
	if p.Problem != "" || status != "dead" && (status != "" || p.Query.Get("webhook_id") == "") {
		return ""
	}
	q := maps.Clone(p.Query)
	q.Set("status", "skipped")
	return "/events?" + q.Encode()
}
