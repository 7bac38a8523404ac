package session

import "net/http"

// SignOut ends a request's session, and leads to a page of this site. It does not check the session's
// rights, so the user of a suspended tenant can sign out too.
func (s *Site) SignOut(w http.ResponseWriter, r *http.Request, then string) {
	v, err := s.findVisit(w, r)
	if err != nil {
		s.outside(w, r, err)
		return
	}
	if err := v.checkForm(nil); err != nil {
		s.Refuse(w, v.R, err)
		return
	}
	if err := s.Logins.End(r.Context(), v.Session); err != nil {
		s.Refuse(w, v.R, err)
		return
	}
	s.SetCookie(w, "", 0)
	_ = v.Redirect(then) // it never fails
}

// suspended responds to a session whose tenant is suspended, and offers to sign out.
func (s *Site) suspended(w http.ResponseWriter, r *http.Request, err error) {
	p := s.describe(err)
	p.Kept = s.keep(r)
	_, p.SignOut = s.readCookie(r)
	w.Header().Set("HX-Refresh", "true") // an open page that refreshes a part of itself becomes this page
	s.Render(w, r, p.Status, "error.html", p)
}
