package session

import (
	"net/http"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/server/console/kit/verdict"
	"github.com/surehook/surehook/internal/service/status"
)

// RefuseUnchecked responds to a request whose session or key could not be checked. If the store is
// the cause, the console shows the same verdict as `surehook status`.
func (s *Site) RefuseUnchecked(w http.ResponseWriter, r *http.Request, err error) {
	p := s.describe(err)
	p.Kept = s.keep(r)
	if !s.Portal() && surehook.CodeOf(err) == surehook.Unavailable {
		p.Verdict = &verdict.Card{Status: *status.Outage(err)}
	}
	if p.Verdict == nil || r.Header.Get("HX-Target") != verdict.Target {
		s.Render(w, r, p.Status, "error.html", p)
		return
	}
	if err := s.write(w, http.StatusOK, "error.html", "verdict", s.newView(r, p.Verdict)); err != nil { // htmx ignores an error's body
		s.Log.Error("failed to render page", "page", "verdict", "error", err)
	}
}
