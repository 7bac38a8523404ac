package login

import (
	"errors"
	"net/http"
	"net/url"
	stdpath "path"
	"strings"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/text/parse"
	"github.com/surehook/surehook/internal/server/console/kit/format"
	"github.com/surehook/surehook/internal/server/console/kit/session"
	"github.com/surehook/surehook/internal/service/access"
	"github.com/surehook/surehook/internal/service/signin"
)

// loginPage is what the page to sign in shows.
type loginPage struct {
	Next     string
	Problem  string
	WrongKey bool   // the problem is the key's
	Provider string // where else one may sign in; empty: nowhere
}

// signedOut marks the sign-in page that follows signing out.
const signedOut = "signed-out"

func (s *signIn) loginRoutes() {
	s.Public("GET", "/login", func(w http.ResponseWriter, r *http.Request) {
		switch q := r.URL.Query(); {
		case !s.Portal():
			s.Render(w, r, http.StatusOK, "login.html", s.page(s.next(q.Get("next")), ""))
		case q.Get("done") == signedOut:
			s.Render(w, r, http.StatusUnauthorized, "portal-signed-out.html", nil)
		default:
			s.over(w, r)
		}
	})
	s.Public("POST", "/logout", func(w http.ResponseWriter, r *http.Request) { s.SignOut(w, r, "/login?done="+signedOut) })
	if s.Portal() {
		s.Public("GET", "/open", s.showLink)
		s.Public("POST", "/open", s.takeLink)
		return
	}
	s.Public("POST", "/login", s.login)
	if s.oidc != nil {
		s.oidcRoutes()
	}
}

func (s *signIn) page(next, problem string) loginPage {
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
func (s *signIn) next(path string) string {
	u, err := url.Parse(path)
	if err != nil || len(path) > maxNext || u.Host != "" || u.Scheme != "" || !strings.HasPrefix(u.Path, s.Base+"/") || strings.TrimSuffix(u.Path, "/") != strings.TrimSuffix(stdpath.Clean(u.Path), "/") || strings.ContainsAny(path, "\\\r\n") || strings.Contains(path, "//") {
		return ""
	}
	return path
}

// login opens a session for who has an API key.
func (s *signIn) login(w http.ResponseWriter, r *http.Request) {
	again := func(status int, why string) {
		p := s.page(s.next(r.PostFormValue("next")), why)
		p.WrongKey = true
		s.Render(w, r, status, "login.html", p)
	}
	if err := s.Origin.Check(r); err != nil {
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
		w.Header().Set("Retry-After", format.Seconds(wait))
		again(http.StatusTooManyRequests, "Too many failed sign-in attempts. Wait "+format.Seconds(wait)+" s, then try again.")
		return
	}
	login, err := s.Logins.WithKey(r.Context(), given, func(err error) {
		if surehook.CodeOf(err) != surehook.Unauthorized {
			s.limiter.right(address)
		}
	})
	switch {
	case err != nil && surehook.CodeOf(err) == surehook.Unauthorized:
		again(http.StatusUnauthorized, "This API key is invalid or revoked. Check that you pasted the whole key.")
		return
	case errors.As(err, new(*access.PermissionError)):
		again(http.StatusForbidden, "This API key lacks the read permission, which the console requires.")
		return
	case err != nil:
		s.RefuseUnchecked(w, r, err)
		return
	}
	s.SetCookie(w, login.Token, login.Lifetime)
	to := s.next(r.PostFormValue("next"))
	if to == "" {
		to = s.Base + "/"
	}
	http.Redirect(w, r, to, http.StatusSeeOther) //nolint:gosec // next lets paths of this site through alone
}

// showLink asks to go on: whoever only looks at a link, as mail programs do, must not
// use it up.
func (s *signIn) showLink(w http.ResponseWriter, r *http.Request) {
	q := r.URL.Query()
	next, _ := signin.PortalPage(q.Get("next"))
	s.Render(w, session.WithLook(r, session.LinkLook(q)), http.StatusOK, "portal-open.html", linkPage{Token: q.Get("token"), SealedReturn: q.Get("return"), Next: next})
}

// over tells that there is no session: in a frame, the page around it brings the next.
func (s *signIn) over(w http.ResponseWriter, r *http.Request) {
	s.Render(w, r, http.StatusUnauthorized, "portal-over.html", r.Header.Get("Sec-Fetch-Dest") == "iframe")
}

// refuseLink responds to a link that is used up or has expired. It offers the browser's session, but
// does not enter it, because the link may have been another tenant's.
func (s *signIn) refuseLink(w http.ResponseWriter, r *http.Request) {
	if r.Header.Get("Sec-Fetch-Dest") != "iframe" {
		if current, ok := s.CurrentPortal(w, r); ok {
			s.Render(w, r, http.StatusUnauthorized, "portal-used.html", current)
			return
		}
	}
	s.over(w, r)
}

// takeLink makes a link into a session. The link is gone with it.
func (s *signIn) takeLink(w http.ResponseWriter, r *http.Request) {
	if s.Origin.Check(r) != nil {
		s.Refuse(w, r, session.ErrForm)
		return
	}
	token := r.PostFormValue("token")
	r = session.WithLook(r, session.LinkLook(r.PostForm))
	login, err := s.Logins.WithLink(r.Context(), token)
	switch code := surehook.CodeOf(err); {
	case err == nil:
		s.EnterPortal(w, r, login)
	case code == surehook.NotFound, code == surehook.Unauthorized:
		s.refuseLink(w, r)
	default:
		s.Refuse(w, r, err)
	}
}

// Logins serves the sign-in pages. The console and the portal share its limit on failed attempts.
type Logins struct {
	limiter limiter
	oidc    *provider // nil without OIDC
}

// New returns the sign-in pages. config may be nil.
func New(server *session.Server, config *OIDC) (*Logins, error) {
	l := &Logins{limiter: limiter{now: server.Now}}
	if config == nil {
		return l, nil
	}
	config.warnAboutRules(server.Log)
	var err error
	l.oidc, err = newProvider(*config, server.Settings.Public, server.Now)
	return l, err
}

// Register adds the sign-in pages to a site.
func (l *Logins) Register(s *session.Site) {
	s.Pages.Add(templates)
	(&signIn{Site: s, limiter: &l.limiter, oidc: l.oidc}).loginRoutes()
}

// signIn holds the sign-in handlers of one site.
type signIn struct {
	*session.Site
	limiter *limiter
	oidc    *provider
}

// linkPage is the form that opens a portal link.
type linkPage struct{ Token, SealedReturn, Next string }
