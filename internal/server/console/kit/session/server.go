package session

import (
	"context"
	"log/slog"
	"net"
	"net/http"
	"net/netip"
	"net/url"
	"strings"
	"time"

	"github.com/surehook/surehook/internal/core/storage"
	"github.com/surehook/surehook/internal/core/system/budget"
	"github.com/surehook/surehook/internal/server/httperror"
	"github.com/surehook/surehook/internal/server/routetable"
	"github.com/surehook/surehook/internal/server/theme"
	"github.com/surehook/surehook/internal/service"
	"github.com/surehook/surehook/internal/service/signin"
)

// maxLoginForm limits the forms that anyone may send, which hold only a token and a path.
const maxLoginForm = 16 << 10

// formLimit returns the size limit of a request's body.
func (c *Server) formLimit(r *http.Request) int64 {
	switch strings.TrimPrefix(r.URL.Path, c.Settings.Prefix) {
	case "/console/login", "/console/logout", "/portal/open", "/portal/logout":
		return maxLoginForm
	}
	return MaxForm
}

// MaxForm bounds what a page may send: an event type's schema is the largest.
const MaxForm = 256 << 10

// Settings are the options that pages and cookies depend on.
type Settings struct {
	Version string
	Public  *url.URL // the address under which browsers reach the pages; nil if unknown
	Prefix  string   // precedes /console and /portal
	TLS     bool     // the server itself serves HTTPS
	Theme   theme.Theme
	Retain  func() time.Duration // the default retention of events; 0 or a nil function for no limit
	Refresh time.Duration        // how often an open page redraws its chart

	// API is the address of the API if the console has its own, and otherwise nil.
	API *net.TCPAddr

	Proxies         []netip.Prefix // networks whose X-Forwarded-For is trusted
	SourceAddresses []netip.Prefix // listed on the event type pages
}

// Server is the state that the console and the portal share.
type Server struct {
	Settings Settings
	Service  *service.Parts
	reporter httperror.Reporter
	Log      *slog.Logger
	Now      func() time.Time
	Logins   *signin.Logins
	mux      routetable.Mux
	logo     []byte
	darkLogo []byte
	Origin   *http.CrossOriginProtection
}

// secure sets the security headers of every response. Pages may load and run only the server's own
// files. No site may frame the console, and only the configured origins may frame the portal.
func (c *Server) secure(w http.ResponseWriter, r *http.Request) {
	frames := "'none'"
	if strings.HasPrefix(r.URL.Path, c.Settings.Prefix+"/portal") && len(c.Settings.Theme.Frames) > 0 {
		frames = strings.Join(c.Settings.Theme.Frames, " ")
	}
	h := w.Header()
	h.Set("Content-Security-Policy", "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; connect-src 'self'; form-action 'self'; base-uri 'none'; frame-ancestors "+frames)
	if frames == "'none'" {
		h.Set("X-Frame-Options", "DENY")
	}
	h.Set("X-Content-Type-Options", "nosniff")
	h.Set("Referrer-Policy", "same-origin") // with "no-referrer", forms would have the Origin "null", and without TLS no other header shows their origin
	h.Set("Cross-Origin-Opener-Policy", "same-origin")
	h.Set("Cross-Origin-Resource-Policy", "same-origin")
	h.Set("Permissions-Policy", "camera=(), geolocation=(), microphone=(), payment=(), usb=()")
	h.Set("Cache-Control", "no-store")
}

// Options configure a Server. Only Refused and Logins.AppToken are optional.
type Options struct {
	Settings Settings
	Service  *service.Parts
	Logins   signin.Logins // without Key
	Logger   *slog.Logger
	Refused  func(limit string) // called for each request that a rate limit refuses
}

// NewServer returns a server without pages.
func NewServer(opt Options) (*Server, error) {
	c := &Server{Settings: opt.Settings, Service: opt.Service, Log: opt.Logger, Now: opt.Logins.Now, Logins: &opt.Logins,
		Origin: http.NewCrossOriginProtection(), reporter: httperror.Reporter{Log: opt.Logger, Refused: opt.Refused}}
	c.Logins.Key = func(ctx context.Context, s *storage.Session) (*storage.APIKey, error) {
		caller, err := c.Service.Auth.AuthenticateSession(ctx, s)
		if err != nil {
			return nil, err
		}
		return caller.Key, nil
	}
	var err error
	if c.logo, c.darkLogo, err = c.Settings.Theme.ReadLogos(); err != nil {
		return nil, err
	}
	if public := c.Settings.Public; public != nil {
		if err := c.Origin.AddTrustedOrigin(public.Scheme + "://" + public.Host); err != nil {
			return nil, err
		}
	}
	return c, nil
}

// Routes lists the methods and paths of all sites, as patterns of an http.ServeMux.
func (c *Server) Routes() []string { return c.mux.Patterns() }

// ServeHTTP implements http.Handler.
func (c *Server) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	c.secure(w, r)
	r = c.extractTenantTag(r)
	r.Body = http.MaxBytesReader(w, r.Body, c.formLimit(r))
	w, r, request := budget.Serve(w, r)
	defer request.Release()
	c.mux.ServeHTTP(w, r)
}
