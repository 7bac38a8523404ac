package console

import (
	"maps"
	"net/http"
	"slices"
	"strings"
)

// kept is a form that can't be taken now, as it was sent. Browsers don't keep the page
// that it came from, so what was typed there is nowhere else.
type kept struct {
	To     string
	Fields []keptField
}

type keptField struct{ Name, Value string }

// keep gives a request's form back, for its sender to send it again; nil: there is
// nothing in it that anybody typed. It must have come from a page of ours: nobody else
// may choose what one is asked to send.
func (s *site) keep(r *http.Request) *kept {
	ours := r.Header.Get("Origin") != "" || r.Header.Get("Sec-Fetch-Site") == "same-origin"
	if r.Method != http.MethodPost || !ours || s.origin.Check(r) != nil || r.Header.Get("HX-Request") != "" || r.ParseForm() != nil {
		return nil
	}
	k, typed := &kept{To: r.URL.RequestURI()}, false
	for _, name := range slices.Sorted(maps.Keys(r.PostForm)) {
		switch name {
		case "form": // the session's own
			continue
		case "secret", "key", "token", "client_secret", "password", "private_key": // no page holds them
			return nil
		case "header_value", "new_secret", "access_key_id", "secret_access_key":
			if strings.Join(r.PostForm[name], "") != "" {
				return nil
			}
		case "once":
		default:
			typed = true
		}
		for _, x := range r.PostForm[name] {
			k.Fields = append(k.Fields, keptField{name, x})
		}
	}
	if !typed {
		return nil
	}
	return k
}

// later answers who sent a form after the session's end; false: there is nothing to
// keep. In a portal the next session may be another tenant's.
func (s *site) later(w http.ResponseWriter, r *http.Request) bool {
	if s.portal() {
		return false
	}
	k := s.keep(r)
	if k == nil {
		return false
	}
	s.render(w, r, http.StatusUnauthorized, "error.html", errorPage{Status: http.StatusUnauthorized, Title: "Your session has expired", Kept: k, SignIn: true,
		Detail: "No changes were made. Sign in using a new tab, then resubmit the form here."})
	return true
}
