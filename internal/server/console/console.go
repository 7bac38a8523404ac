package console

import (
	"context"
	"errors"
	"log/slog"
	"net/http"
	"net/netip"
	"net/url"
	"strings"
	"sync"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/budget"
	"github.com/surehook/surehook/internal/server/httperror"
	"github.com/surehook/surehook/internal/server/routetable"
	"github.com/surehook/surehook/internal/server/theme"
	"github.com/surehook/surehook/internal/service"
)

// Options of the pages. Service, Sessions and NewID are required.
type Options struct {
	// AppToken lets Svix app tokens open the portal; nil: they do not.
	AppToken func(ctx context.Context, token string) (*surehook.Session, error)

	Service *service.Service
	// Refused is called with the name of each rate limit that refuses a request; it may be nil.
	Refused  func(limit string)
	Sessions surehook.Sessions
	NewID    func(prefix string) string
	Logger   *slog.Logger
	Version  string
	Now      func() time.Time // time.Now
	// Public is the address under which browsers reach the pages; cookies are for
	// TLS alone where it is https. nil: unknown.
	Public *url.URL
	// Prefix precedes /console and /portal in requests, links and cookies.
	Prefix string
	// TLS is set when the server itself serves HTTPS.
	TLS   bool
	Theme Theme
	// Retain is how long events are kept, but for tenants with a time of their own; 0: for ever.
	Retain time.Duration
	OIDC   *OIDC // nil: operators sign in by key alone; it needs Public
	// Proxies are the networks whose X-Forwarded-For is believed.
	Proxies []netip.Prefix
	// Refresh is how often an open page draws its chart anew; 30 s.
	Refresh time.Duration
	// SourceAddresses are listed on the event type pages.
	SourceAddresses []netip.Prefix
}

// Theme is how tenants see their portal.
type Theme = theme.Theme

// unnamed is what a portal is called whose platform gives it no name.
const unnamed = theme.DefaultName

// Console answers everything under /console and /portal.
type Console struct {
	opt      Options
	svc      *service.Service
	reporter httperror.Reporter
	log      *slog.Logger
	now      func() time.Time
	mux      routetable.Mux
	logins   *service.Logins
	limiter  limiter
	live     context.Context // ends the streams
	stop     context.CancelFunc
	streams  sync.WaitGroup
	places   places // of the streams
	logo     []byte
	darkLogo []byte
	origin   *http.CrossOriginProtection
	oidc     *provider
}

// site is one of the two: the console or the portal.
type site struct {
	*Console
	base  string // the prefix, then "/console" or "/portal"
	kind  surehook.SessionKind
	pages pages
}

func (s *site) portal() bool { return s.kind == surehook.SessionPortal }

// New makes the pages.
func New(opt Options) (*Console, error) {
	if opt.Logger == nil {
		opt.Logger = slog.New(slog.DiscardHandler)
	}
	if opt.Now == nil {
		opt.Now = time.Now
	}
	if opt.Refresh <= 0 {
		opt.Refresh = 30 * time.Second
	}
	if opt.Theme.Name == "" {
		opt.Theme.Name = unnamed
	}
	c := &Console{opt: opt, svc: opt.Service, log: opt.Logger, now: opt.Now, origin: http.NewCrossOriginProtection()}
	c.reporter = httperror.Reporter{Log: opt.Logger, Refused: opt.Refused}
	c.live, c.stop = context.WithCancel(context.Background())
	c.logins = &service.Logins{Store: opt.Sessions, NewID: opt.NewID, Now: opt.Now, AppToken: opt.AppToken,
		Key: func(ctx context.Context, s *surehook.Session) (*surehook.APIKey, error) {
			caller, err := c.svc.AuthenticateSession(ctx, s)
			if err != nil {
				return nil, err
			}
			return caller.Key, nil
		}}
	c.limiter = limiter{now: opt.Now}
	var err error
	if c.logo, c.darkLogo, err = opt.Theme.ReadLogos(); err != nil {
		return nil, err
	}
	if opt.Public != nil {
		if err := c.origin.AddTrustedOrigin(opt.Public.Scheme + "://" + opt.Public.Host); err != nil {
			return nil, err
		}
	}
	if opt.OIDC != nil {
		opt.OIDC.warnAboutRules(opt.Logger)
		if c.oidc, err = newProvider(*opt.OIDC, opt.Public, opt.Now); err != nil {
			return nil, err
		}
	}
	for _, s := range []*site{{Console: c, base: opt.Prefix + "/console", kind: surehook.SessionConsole}, {Console: c, base: opt.Prefix + "/portal", kind: surehook.SessionPortal}} {
		words := codes
		if s.portal() {
			words = tenants
		}
		if s.pages, err = parseTemplates(words, s.portal()); err != nil {
			return nil, err
		}
		s.routes()
	}
	return c, nil
}

// Routes lists the methods and paths of the console and the portal, as patterns of an http.ServeMux.
func (c *Console) Routes() []string { return c.mux.Patterns() }

// Close ends the streams; requests that come later are answered all the same.
func (c *Console) Close() {
	c.stop()
	c.streams.Wait()
}

// Takes tells the paths that are the console's.
func Takes(path string) bool {
	for _, base := range []string{"/console", "/portal"} {
		if path == base || strings.HasPrefix(path, base+"/") {
			return true
		}
	}
	return false
}

// ServeHTTP implements http.Handler.
func (c *Console) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	c.secure(w, r)
	r = c.extractTenantTag(r)
	r.Body = http.MaxBytesReader(w, r.Body, c.formLimit(r))
	w, r, request := budget.Serve(w, r)
	defer request.Release()
	c.mux.ServeHTTP(w, r)
}

// maxForm bounds what a page may send: an event type's schema is the largest.
const maxForm = 256 << 10

// visit is one request of a session.
type visit struct {
	*site
	w       http.ResponseWriter
	r       *http.Request
	session *surehook.Session
	token   string // the cookie's
	key     *surehook.APIKey
	caller  *service.Principal
	again   bool // what was asked for was done before: the page was reloaded
}

func (v *visit) may(perm string) bool {
	for _, p := range v.key.Permissions {
		if p == perm {
			return true
		}
	}
	return false
}

// platform tells a session that sees everybody's.
func (v *visit) platform() bool { return v.key.Tenant == "" && v.key.Partner == "" }

// page registers a page, or what a page sends.
func (s *site) page(method, path string, h func(*visit) error) {
	s.mux.HandleFunc(method+" "+s.base+path, func(w http.ResponseWriter, r *http.Request) {
		v, err := s.visit(w, r)
		if err != nil {
			s.outside(w, r, err)
			return
		}
		if err := v.checkForm(); err != nil {
			v.fail(err)
			return
		}
		if err := h(v); err != nil {
			v.fail(err)
		}
	})
}

// outside answers who has no session, or none any more: who asked for a page is
// asked to sign in, and comes back to it.
func (s *site) outside(w http.ResponseWriter, r *http.Request, err error) {
	if errors.Is(err, errSessionReplaced) {
		s.replaced(w, r)
		return
	}
	if surehook.CodeOf(err) != surehook.Unauthorized {
		p := s.describe(err)
		p.Kept = s.keep(r)
		s.render(w, r, p.Status, "error.html", p)
		return
	}
	if r.Header.Get("HX-Request") != "" || strings.HasSuffix(r.URL.Path, "/live") {
		w.Header().Set("HX-Refresh", "true") // the page that asks goes to sign in
		w.WriteHeader(http.StatusUnauthorized)
		return
	}
	if s.later(w, r) {
		return
	}
	to := s.linkBase(r) + "/login"
	if r.Method == http.MethodGet && r.URL.Path != s.base && r.URL.Path != s.base+"/" {
		to += "?next=" + url.QueryEscape(r.URL.RequestURI())
	}
	http.Redirect(w, r, to, http.StatusSeeOther)
}

// redirect leads to a page of this site.
func (v *visit) redirect(path string) error {
	http.Redirect(v.w, v.r, v.linkBase(v.r)+path, http.StatusSeeOther) //nolint:gosec // to our own page
	return nil
}

var errGone = errors.New("the caller has gone")
