package console

import (
	"errors"
	"net/http"
	"net/url"
	stdpath "path"
	"strings"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/parse"
	"github.com/surehook/surehook/internal/service"
)

// loginPage is what the page to sign in shows.
type loginPage struct {
	Next     string
	Problem  string
	WrongKey bool   // the problem is the key's
	Provider string // where else one may sign in; empty: nowhere
}

func (s *site) loginRoutes() {
	s.mux.HandleFunc("GET "+s.base+"/login", func(w http.ResponseWriter, r *http.Request) {
		if s.portal() {
			s.over(w, r)
			return
		}
		s.render(w, r, http.StatusOK, "login.html", s.gate(s.next(r.URL.Query().Get("next")), ""))
	})
	s.page("POST", "/logout", func(v *visit) error {
		if err := v.logins.End(v.r.Context(), v.session); err != nil {
			return err
		}
		v.setCookie(v.w, "", 0)
		return v.redirect("/login")
	})
	if s.portal() {
		s.mux.HandleFunc("GET "+s.base+"/open", s.showLink)
		s.mux.HandleFunc("POST "+s.base+"/open", s.takeLink)
		return
	}
	s.mux.HandleFunc("POST "+s.base+"/login", s.login)
	if s.oidc != nil {
		s.oidcRoutes()
	}
}

func (s *site) gate(next, problem string) loginPage {
	p := loginPage{Next: next, Problem: problem}
	if s.oidc != nil {
		p.Provider = s.oidc.Host()
	}
	return p
}

// maxNext bounds where to go after signing in: it goes along in a cookie, and browsers
// drop those over 4 KB.
const maxNext = 2000

// next is where to go after signing in: within this site alone.
func (s *site) next(path string) string {
	u, err := url.Parse(path)
	if err != nil || len(path) > maxNext || u.Host != "" || u.Scheme != "" || !strings.HasPrefix(u.Path, s.base+"/") || strings.TrimSuffix(u.Path, "/") != strings.TrimSuffix(stdpath.Clean(u.Path), "/") || strings.ContainsAny(path, "\\\r\n") || strings.Contains(path, "//") {
		return ""
	}
	return path
}

// login opens a session for who has an API key.
func (s *site) login(w http.ResponseWriter, r *http.Request) {
	again := func(status int, why string) {
		p := s.gate(s.next(r.PostFormValue("next")), why)
		p.WrongKey = true
		s.render(w, r, status, "login.html", p)
	}
	if err := s.origin.Check(r); err != nil {
		again(http.StatusForbidden, "This form came from another site. Sign in on this page instead.")
		return
	}
	given := parse.Trim(r.PostFormValue("key"))
	if given == "" { // or the form was cut off: that is no try
		again(http.StatusBadRequest, "Enter an API key.")
		return
	}
	address := s.address(r)
	if wait := s.limiter.try(address); wait > 0 {
		w.Header().Set("Retry-After", seconds(wait))
		again(http.StatusTooManyRequests, "Too many failed sign-in attempts. Wait "+seconds(wait)+" s, then try again.")
		return
	}
	login, err := s.logins.WithKey(r.Context(), given, func(err error) {
		if surehook.CodeOf(err) != surehook.Unauthorized {
			s.limiter.right(address)
		}
	})
	switch {
	case err != nil && surehook.CodeOf(err) == surehook.Unauthorized:
		again(http.StatusUnauthorized, "This API key is invalid or revoked. Check that you pasted the whole key.")
		return
	case errors.As(err, new(*service.PermissionError)):
		again(http.StatusForbidden, "This API key lacks the read permission, which the console requires.")
		return
	case err != nil:
		s.refuse(w, r, err)
		return
	}
	s.setCookie(w, login.Token, login.Lifetime)
	to := s.next(r.PostFormValue("next"))
	if to == "" {
		to = s.base + "/"
	}
	http.Redirect(w, r, to, http.StatusSeeOther) //nolint:gosec // next lets paths of this site through alone
}

// showLink asks to go on: whoever only looks at a link, as mail programs do, must not
// use it up.
func (s *site) showLink(w http.ResponseWriter, r *http.Request) {
	q := r.URL.Query()
	s.render(w, withLook(r, linkLook(q)), http.StatusOK, "portal-open.html", linkPage{Token: q.Get("token"), SealedReturn: q.Get("return")})
}

// over tells that there is no session: in a frame, the page around it brings the next.
func (s *site) over(w http.ResponseWriter, r *http.Request) {
	s.render(w, r, http.StatusUnauthorized, "portal-over.html", r.Header.Get("Sec-Fetch-Dest") == "iframe")
}

// takeLink makes a link into a session. The link is gone with it.
func (s *site) takeLink(w http.ResponseWriter, r *http.Request) {
	if s.origin.Check(r) != nil {
		s.refuse(w, r, errForm)
		return
	}
	token := r.PostFormValue("token")
	r = withLook(r, linkLook(r.PostForm))
	login, err := s.logins.WithLink(r.Context(), token)
	switch code := surehook.CodeOf(err); {
	case err == nil:
		s.enterPortal(w, r, login)
	case code == surehook.NotFound, code == surehook.Unauthorized:
		s.over(w, r)
	default:
		s.refuse(w, r, err)
	}
}
