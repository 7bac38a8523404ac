package console

import (
	"cmp"
	"strings"

	"github.com/surehook/surehook/internal/service"
)

// mostNames bounds how many endpoints a page names; the others are shown by their ids.
const mostNames = 20

// names finds the endpoints of some ids. One that is gone, or isn't for the caller to
// see, has none.
func (v *visit) names(ids ...string) map[string]*endpoint {
	out := map[string]*endpoint{}
	for _, id := range ids {
		if _, ok := out[id]; ok || len(out) == mostNames {
			continue
		}
		out[id] = nil
		e, err := v.getEndpoint(id)
		if err != nil {
			continue
		}
		if strings.HasPrefix(id, "sen_") {
			if w, err := v.getWatch(id); err == nil {
				e.SessionID = service.NullString(w.Target.SessionID)
				e.Urgency = w.Target.Urgency
				e.Description = "sentinel " + w.Name()
			}
		}
		out[id] = &e
	}
	return out
}

// Apart tells an endpoint from others at the same place.
func (e endpoint) Apart() string {
	if e.Description != "" || !e.Pulled() {
		return cmp.Or(e.Description, e.destination().EventBus)
	}
	about := []string{joined(e.EventTypes)}
	if about[0] == "*" {
		about[0] = "all events"
	}
	if len(e.Subjects) > 0 {
		about = append(about, "subjects "+joined(e.Subjects))
	}
	if e.Urgency != "" {
		about = append(about, "urgency "+e.Urgency)
	}
	return strings.Join(about, ", ")
}
