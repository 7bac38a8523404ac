package console

import (
	"cmp"
	"context"
	"net/http"
	"net/url"
	"time"

	"github.com/surehook/surehook/internal/service"
)

// look is how a portal link asks to be shown. It is part of every path after the
// tenant's tag, so each tab or frame keeps its own, even after the session has ended.
type look struct {
	Scheme   string // "light" or "dark"; empty follows the browser
	Embedded bool
}

type lookKey struct{}

func requestLook(r *http.Request) look {
	l, _ := r.Context().Value(lookKey{}).(look)
	return l
}

func withLook(r *http.Request, l look) *http.Request {
	return r.WithContext(context.WithValue(r.Context(), lookKey{}, l))
}

// linkLook reads the parameters of a portal link, and their equivalents in Svix.
func linkLook(q url.Values) look {
	l := look{Embedded: q.Get("layout") == "embedded" || q.Get("hideNavigation") == "true"}
	switch cmp.Or(q.Get("theme"), q.Get("darkMode")) {
	case "light", "false":
		l.Scheme = "light"
	case "dark", "true":
		l.Scheme = "dark"
	}
	return l
}

// suffix is the look's part of a path. taggedPath parses it.
func (l look) suffix() string {
	var suffix string
	if l.Scheme != "" {
		suffix = "-" + l.Scheme
	}
	if l.Embedded {
		suffix += "-embedded"
	}
	return suffix
}

// linkPage is the form that opens a portal link.
type linkPage struct{ Token, SealedReturn string }

// The return URL has its own cookie, which outlives the session.
const (
	returnCookie   = "surehook_portal_return"
	returnLifetime = 30 * 24 * time.Hour
)

// linkReturnURL returns the return URL of the link that r opens, even if it is used up.
func (s *site) linkReturnURL(r *http.Request) string {
	return s.svc.OpenReturnURL(r.PostForm.Get("return"), r.PostForm.Get("token"))
}

// returnURL is where the page for r links back to, or empty.
func (s *site) returnURL(r *http.Request) string {
	if !s.portal() {
		return ""
	}
	if r.PostForm.Has("return") {
		return s.linkReturnURL(r)
	}
	cookie, err := r.Cookie(returnCookie)
	if err != nil {
		return ""
	}
	return s.svc.OpenReturnURL(cookie.Value, requestTag(r))
}

// saveReturnURL replaces the browser's return URL with that of the link that r opens.
func (s *site) saveReturnURL(w http.ResponseWriter, r *http.Request) error {
	returnURL := s.linkReturnURL(r)
	if returnURL == "" {
		if _, err := r.Cookie(returnCookie); err == nil {
			s.writeCookie(w, returnCookie, "", 0)
		}
		return nil
	}
	sealed, err := s.svc.SealReturnURL(returnURL, requestTag(r))
	if err != nil {
		return err
	}
	s.writeCookie(w, returnCookie, sealed, returnLifetime)
	return nil
}

// enterPortal responds to a link that has just become a session.
func (s *site) enterPortal(w http.ResponseWriter, r *http.Request, login service.Login) {
	r = withTag(r, tenantTag(login.Tenant))
	s.setCookie(w, login.Token, login.Lifetime)
	if err := s.saveReturnURL(w, r); err != nil {
		s.log.Warn("failed to save the portal's return URL", "error", err)
	}
	http.Redirect(w, r, s.linkBase(r)+"/", http.StatusSeeOther) //nolint:gosec // a path of this site
}

// ReturnName names the return URL's target in a link.
func (v view) ReturnName() string {
	if v.Theme.Name != unnamed {
		return v.Theme.Name
	}
	return "the application"
}
