package console

import "strings"

// mostNames bounds how many endpoints a page names; the others are shown by their ids.
const mostNames = 20

// names finds the endpoints of some ids. One that is gone, or isn't for the caller to
// see, has none.
func (v *visit) names(ids ...word) map[word]*endpoint {
	out := map[word]*endpoint{}
	for _, id := range ids {
		if _, ok := out[id]; ok || len(out) == mostNames {
			continue
		}
		out[id] = nil
		e, err := get[endpoint](v, "/v1/webhooks/"+seg(id), nil)
		if err != nil {
			continue
		}
		if strings.HasPrefix(string(id), "sen_") {
			if w, err := get[watch](v, "/sentinels/"+seg(id), nil); err == nil {
				e.SessionID, e.Urgency, e.Description = w.Target.SessionID, w.Target.Urgency, word("sentinel "+w.Name())
			}
		}
		out[id] = &e
	}
	return out
}

// Apart tells an endpoint from others at the same place.
func (e endpoint) Apart() string {
	if e.Description != "" || !e.Pulled() {
		return string(e.Description)
	}
	about := []string{joined(e.EventTypes)}
	if about[0] == "*" {
		about[0] = "all events"
	}
	if len(e.Subjects) > 0 {
		about = append(about, "subjects "+joined(e.Subjects))
	}
	if e.Urgency != "" {
		about = append(about, "urgency "+string(e.Urgency))
	}
	return strings.Join(about, ", ")
}
