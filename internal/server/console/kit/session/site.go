package session

import (
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"strings"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/storage"
	"github.com/surehook/surehook/internal/server/console/kit/layout"
	"github.com/surehook/surehook/internal/server/theme"
	"github.com/surehook/surehook/internal/service/access"
	"github.com/surehook/surehook/internal/service/operation"
)

// Site is one of the two: the console or the portal.
type Site struct {
	*Server
	Base  string // the prefix, then "/console" or "/portal"
	kind  storage.SessionKind
	Pages *layout.Pages
}

// Portal reports whether the site is the portal.
func (s *Site) Portal() bool { return s.kind == storage.SessionPortal }

// outside responds to a request without a valid session. A request for a page leads to the sign-in
// page, and then back.
func (s *Site) outside(w http.ResponseWriter, r *http.Request, err error) {
	if errors.Is(err, errSessionReplaced) {
		s.replaced(w, r)
		return
	}
	if errors.Is(err, access.ErrTenantSuspended) {
		s.suspended(w, r, err)
		return
	}
	if surehook.CodeOf(err) != surehook.Unauthorized {
		s.RefuseUnchecked(w, r, err)
		return
	}
	if r.Header.Get("HX-Request") != "" || strings.HasSuffix(r.URL.Path, "/live") {
		w.Header().Set("HX-Refresh", "true") // reloading leads the page to sign-in
		w.WriteHeader(http.StatusUnauthorized)
		return
	}
	if s.later(w, r) {
		return
	}
	to := s.LinkBase(r) + "/login"
	home := r.URL.Path == s.Base || r.URL.Path == s.Base+"/"
	named := !home || requestLook(r).Embedded // embed.js takes a missing page for a lost form
	if r.Method == http.MethodGet && named {
		to += "?next=" + url.QueryEscape(r.URL.RequestURI())
	}
	http.Redirect(w, r, to, http.StatusSeeOther) //nolint:gosec // a path of this site
}

// Get registers a page that needs a session.
func (s *Site) Get(path string, h func(*Visit) error) { s.page("GET "+s.Base+path, nil, h) }

// Form registers a page that has only a form for op. A link can name it, whatever the session's rights.
func (s *Site) Form(path string, op *operation.Spec, h func(*Visit) error) {
	s.Get(path, func(v *Visit) error {
		if !v.Allowed(op) {
			return surehook.Errorf(surehook.Forbidden, "You do not have permission to use this form.")
		}
		return h(v)
	})
}

// Post registers a form's handler. The session needs access to op, whose rate limits apply
// before the form is read. With a nil op, every session may send the form at any rate.
func (s *Site) Post(path string, op *operation.Spec, h func(*Visit) error) {
	s.page("POST "+s.Base+path, op, h)
}

// Public registers a handler that needs no session.
func (s *Site) Public(method, path string, h http.HandlerFunc) {
	s.mux.HandleFunc(method+" "+s.Base+path, h)
}

func (s *Site) page(pattern string, op *operation.Spec, h func(*Visit) error) {
	s.mux.HandleFunc(pattern, func(w http.ResponseWriter, r *http.Request) {
		v, err := s.openVisit(w, r)
		if err != nil {
			s.outside(w, r, err)
			return
		}
		if err := v.checkForm(op); err != nil {
			v.fail(err)
			return
		}
		if err := h(v); err != nil {
			v.fail(err)
		}
	})
}

// themeCSS gives the accent color to the portal's pages.
func (s *Site) themeCSS(w http.ResponseWriter, _ *http.Request) {
	w.Header().Set("Content-Type", "text/css; charset=utf-8")
	if s.Portal() {
		fmt.Fprint(w, s.Settings.Theme.CSS())
	}
}

func (s *Site) logoFile(logo []byte) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		if !s.Portal() || len(logo) == 0 {
			http.NotFound(w, r)
			return
		}
		w.Header().Set("Content-Type", theme.LogoType(logo))
		w.Header().Set("Cache-Control", "max-age=3600")
		_, _ = w.Write(logo) // the client may have disconnected
	}
}

// NewSite returns the console or the portal, with its static files and its page for unknown paths.
func (c *Server) NewSite(kind storage.SessionKind, pages *layout.Pages) *Site {
	s := &Site{Server: c, Base: c.Settings.Prefix + "/console", kind: kind, Pages: pages}
	if s.Portal() {
		s.Base = c.Settings.Prefix + "/portal"
		s.Public("GET", "/embed.js", layout.ServeEmbed)
	}
	s.Public("GET", "/static/{file}", layout.ServeStatic)
	s.Public("GET", "/theme.css", s.themeCSS)
	s.Public("GET", "/logo", s.logoFile(s.logo))
	s.Public("GET", "/logo-dark", s.logoFile(s.darkLogo))
	s.Public("GET", "", func(w http.ResponseWriter, r *http.Request) {
		http.Redirect(w, r, s.Base+"/", http.StatusMovedPermanently)
	})
	s.mux.HandleFunc(s.Base+"/", func(w http.ResponseWriter, r *http.Request) {
		v, err := s.openVisit(w, r)
		if err != nil {
			s.outside(w, r, err)
			return
		}
		v.fail(ErrNoPage)
	})
	return s
}
