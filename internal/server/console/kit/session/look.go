package session

import (
	"cmp"
	"context"
	"net/http"
	"net/url"
	"time"

	"github.com/surehook/surehook/internal/server/console/kit/layout"
	"github.com/surehook/surehook/internal/service/signin"
)

type lookKey struct{}

func requestLook(r *http.Request) layout.Look {
	l, _ := r.Context().Value(lookKey{}).(layout.Look)
	return l
}

// WithLook returns a request whose pages have a theme and layout.
func WithLook(r *http.Request, l layout.Look) *http.Request {
	return r.WithContext(context.WithValue(r.Context(), lookKey{}, l))
}

// LinkLook reads the parameters of a portal link, and their equivalents in Svix.
func LinkLook(q url.Values) layout.Look {
	l := layout.Look{Embedded: q.Get("layout") == "embedded" || q.Get("hideNavigation") == "true"}
	switch cmp.Or(q.Get("theme"), q.Get("darkMode")) {
	case "light", "false":
		l.Scheme = "light"
	case "dark", "true":
		l.Scheme = "dark"
	}
	return l
}

// The return URL has its own cookie, which outlives the session. Its path is that of one tenant's
// pages, so it also outlives a link for another tenant.
const (
	returnCookie   = "surehook_portal_return"
	returnLifetime = 30 * 24 * time.Hour
)

// linkReturnURL returns the return URL of the link that r opens, even if it is used up.
func (s *Site) linkReturnURL(r *http.Request) string {
	return s.Service.SignIn.OpenReturnURL(r.PostForm.Get("return"), r.PostForm.Get("token"))
}

// returnURL is where the page for r links back to, or empty.
func (s *Site) returnURL(r *http.Request) string {
	if !s.Portal() {
		return ""
	}
	if r.PostForm.Has("return") {
		return s.linkReturnURL(r)
	}
	cookie, err := r.Cookie(returnCookie)
	if err != nil {
		return ""
	}
	return s.Service.SignIn.OpenReturnURL(cookie.Value, requestTag(r))
}

// saveReturnURL replaces the browser's return URL with that of the link that r opens.
func (s *Site) saveReturnURL(w http.ResponseWriter, r *http.Request) error {
	returnURL := s.linkReturnURL(r)
	if returnURL == "" {
		s.writeCookieAt(w, s.LinkBase(r), returnCookie, "", 0)
		return nil
	}
	sealed, err := s.Service.SignIn.SealReturnURL(returnURL, requestTag(r))
	if err != nil {
		return err
	}
	s.writeCookieAt(w, s.LinkBase(r), returnCookie, sealed, returnLifetime)
	return nil
}

// EnterPortal responds to a link that has just become a session.
func (s *Site) EnterPortal(w http.ResponseWriter, r *http.Request, login signin.Login) {
	r = withTag(r, tenantTag(login.Tenant))
	s.SetCookie(w, s.portalCookie(r, login), login.Lifetime)
	if err := s.saveReturnURL(w, r); err != nil {
		s.Log.Warn("failed to save the portal's return URL", "error", err)
	}
	page, _ := signin.PortalPage(r.PostForm.Get("next"))
	http.Redirect(w, r, s.LinkBase(r)+page, http.StatusSeeOther) //nolint:gosec // a path of this site
}

// OpenPortal is a portal session that a browser has.
type OpenPortal struct {
	Tenant string // as its pages name it
	Home   string // the path of its first page
}

// CurrentPortal returns the request's session, if it has a valid one.
func (s *Site) CurrentPortal(w http.ResponseWriter, r *http.Request) (OpenPortal, bool) {
	v, err := s.openVisit(w, r)
	if err != nil {
		return OpenPortal{}, false
	}
	id := v.Session.Tenant
	return OpenPortal{Tenant: cmp.Or(v.tenantLabels(nil)[id], id), Home: s.LinkBase(v.R) + "/"}, true
}
