package console

import (
	"net/http"
	"net/url"
	"slices"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/accept"
	"github.com/surehook/surehook/internal/service"
)

// exclusion explains why an endpoint has no delivery of an event.
type exclusion struct {
	Endpoint endpoint
	Reason   string
}

const maxExclusions = 50

// explainNotSent compares an event with the current settings of the endpoints in its own
// scope that have no delivery of it. Routing decisions are not recorded.
func (p *eventPage) explainNotSent(v *visit) {
	if p.Event.Type == surehook.TypeTest {
		p.NotSent = "no attempt is recorded for this test event."
		return
	}
	if p.More {
		return // the page has only some of the deliveries, and reading all would make it slow
	}
	q := url.Values{"limit": {"200"}, "scope": {"platform"}}
	if p.Event.TenantID != "" {
		q.Del("scope")
		q.Set("tenant_id", string(p.Event.TenantID))
	}
	l, err := get[list[endpoint]](v, "/v1/webhooks", q) // on an error, the page omits the details
	p.NotSent = "no enabled endpoint matched this event."
	if err == nil && len(l.Items) == 0 && v.key.Tenant != "" {
		p.NotSent = "you have no endpoints."
	}
	p.MoreExclusions = l.Next != ""
	for _, e := range l.Items {
		if slices.ContainsFunc(p.Deliveries, func(d delivery) bool { return d.WebhookID == e.ID }) {
			continue
		}
		if len(p.Exclusions) == maxExclusions {
			p.MoreExclusions = true
			return
		}
		p.Exclusions = append(p.Exclusions, exclusion{e, v.exclusionReason(e, p.Event)})
	}
}

// exclusionReason applies the engine's matcher to one filter at a time.
func (v *visit) exclusionReason(e endpoint, ev event) string {
	switch {
	case e.CreatedAt.After(ev.CreatedAt.Time):
		return "Created after this event."
	case !accept.MatchesType(plainStrings(e.EventTypes), string(ev.Type)):
		return "Not subscribed to " + string(ev.Type) + "."
	case !accept.MatchesSubjects(plainStrings(e.Subjects), plainStrings(ev.Subjects)):
		return "The subject filter does not match."
	case !accept.MatchesIdentity(plainStrings(e.IdentityIDs), string(ev.IdentityID)):
		return "The identity filter does not match."
	case !e.Enabled:
		return "The endpoint is disabled."
	case e.Filter != "":
		return v.filterVerdict(e, ev)
	}
	return matchesNow
}

const matchesNow = "Matches now. The endpoint may have been disabled or had different filters at the time, or the event is still being routed."

func (v *visit) filterVerdict(e endpoint, ev event) string {
	in := map[string]any{"webhook_id": e.ID, "event_id": ev.ID, "transform": nil}
	var result service.PreviewResult
	switch err := v.ask(http.MethodPost, "/v1/preview", in, &result); {
	case err != nil || result.FilterError != "":
		return "The current filter cannot be evaluated for this event."
	case result.MissingField != "":
		return "The filter does not match: the event has no field " + inert(result.MissingField) + ", or it is null."
	case !result.Matched:
		return "The filter does not match."
	}
	return matchesNow
}

func plainStrings(words []word) (out []string) {
	for _, w := range words {
		out = append(out, string(w))
	}
	return out
}
