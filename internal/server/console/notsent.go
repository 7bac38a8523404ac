package console

import (
	"net/url"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/filter"
)

// exclusion explains why an endpoint has no delivery of an event.
type exclusion struct {
	Endpoint endpoint
	Reason   string
}

// explainNotSent compares an event with the current settings of up to 20 endpoints
// in its own scope. Routing decisions are not recorded.
func (p *eventPage) explainNotSent(v *visit) {
	if p.Event.Type == surehook.TypeTest {
		p.NotSent = "no attempt is recorded for this test event."
		return
	}
	q := url.Values{"limit": {"20"}, "scope": {"platform"}}
	if p.Event.TenantID != "" {
		q.Del("scope")
		q.Set("tenant_id", string(p.Event.TenantID))
	}
	l, err := get[list[endpoint]](v, "/v1/webhooks", q) // on an error, the page omits the details
	p.NotSent = "no enabled endpoint matched this event."
	if err == nil && len(l.Items) == 0 && v.key.Tenant != "" {
		p.NotSent = "you have no endpoints."
	}
	for _, e := range l.Items {
		p.Exclusions = append(p.Exclusions, exclusion{e, exclusionReason(e, p.Event)})
	}
}

// exclusionReason applies the engine's matcher to one filter at a time.
func exclusionReason(e endpoint, ev event) string {
	switch {
	case e.CreatedAt.After(ev.CreatedAt.Time):
		return "Created after this event."
	case !filter.MatchesType(plainStrings(e.EventTypes), string(ev.Type)):
		return "Not subscribed to " + string(ev.Type) + "."
	case !filter.MatchesSubjects(plainStrings(e.Subjects), plainStrings(ev.Subjects)):
		return "The subject filter does not match."
	case !filter.MatchesIdentity(plainStrings(e.IdentityIDs), string(ev.IdentityID)):
		return "The identity filter does not match."
	case !e.Enabled:
		return "The endpoint is disabled."
	}
	return "Matches now. The endpoint may have been disabled or had different filters at the time, or the event is still being routed."
}

func plainStrings(words []word) (out []string) {
	for _, w := range words {
		out = append(out, string(w))
	}
	return out
}
