package console

import (
	"cmp"
	"context"
	"log/slog"
	"maps"
	"net"
	"net/http"
	"net/netip"
	"net/url"
	"strings"
	"time"

	"github.com/surehook/surehook/internal/core/storage"
	"github.com/surehook/surehook/internal/server/console/attempts"
	"github.com/surehook/surehook/internal/server/console/audit"
	"github.com/surehook/surehook/internal/server/console/authentication"
	"github.com/surehook/surehook/internal/server/console/customprofiles"
	"github.com/surehook/surehook/internal/server/console/deadletters"
	"github.com/surehook/surehook/internal/server/console/display"
	"github.com/surehook/surehook/internal/server/console/endpointform"
	"github.com/surehook/surehook/internal/server/console/endpoints"
	"github.com/surehook/surehook/internal/server/console/events"
	"github.com/surehook/surehook/internal/server/console/eventtypes"
	"github.com/surehook/surehook/internal/server/console/expressions"
	"github.com/surehook/surehook/internal/server/console/keys"
	"github.com/surehook/surehook/internal/server/console/kit/charts"
	"github.com/surehook/surehook/internal/server/console/kit/format"
	"github.com/surehook/surehook/internal/server/console/kit/forms"
	"github.com/surehook/surehook/internal/server/console/kit/layout"
	"github.com/surehook/surehook/internal/server/console/kit/session"
	"github.com/surehook/surehook/internal/server/console/kit/tables"
	"github.com/surehook/surehook/internal/server/console/kit/verdict"
	"github.com/surehook/surehook/internal/server/console/login"
	"github.com/surehook/surehook/internal/server/console/overview"
	"github.com/surehook/surehook/internal/server/console/partners"
	"github.com/surehook/surehook/internal/server/console/pullsessions"
	"github.com/surehook/surehook/internal/server/console/replays"
	"github.com/surehook/surehook/internal/server/console/search"
	"github.com/surehook/surehook/internal/server/console/sentinels"
	"github.com/surehook/surehook/internal/server/console/sources"
	"github.com/surehook/surehook/internal/server/console/system"
	"github.com/surehook/surehook/internal/server/console/tenants"
	"github.com/surehook/surehook/internal/server/console/usage"
	"github.com/surehook/surehook/internal/server/theme"
	"github.com/surehook/surehook/internal/service"
	"github.com/surehook/surehook/internal/service/signin"
)

// Options of the pages. Service, Sessions and NewID are required.
type Options struct {
	// AppToken lets Svix app tokens open the portal; nil: they do not.
	AppToken func(ctx context.Context, token string) (*storage.Session, error)

	Service *service.Parts
	// Refused is called with the name of each rate limit that refuses a request; it may be nil.
	Refused  func(limit string)
	Sessions storage.Sessions
	NewID    func(prefix string) string
	Logger   *slog.Logger
	Version  string
	Now      func() time.Time // time.Now
	// Public is the address under which browsers reach the pages; cookies are for
	// TLS alone where it is https. nil: unknown.
	Public *url.URL
	// Prefix precedes /console and /portal in requests, links and cookies.
	Prefix string
	// API is the address of the API if the console has its own, and otherwise nil.
	API *net.TCPAddr
	// TLS is set when the server itself serves HTTPS.
	TLS   bool
	Theme Theme
	// Retain returns how long the events of tenants without their own period are kept. 0 or a nil function is forever.
	Retain func() time.Duration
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

// OIDC is an identity provider with which operators can sign in.
type OIDC = login.OIDC

// defaultRefresh is how often an open page redraws its chart.
const defaultRefresh = 30 * time.Second

// Console serves everything under /console and /portal.
type Console struct {
	server  *session.Server
	streams *overview.Streams
	sites   []*session.Site
}

// sharedPages are in both sites, and operatorPages only in the console.
var (
	sharedPages = []func(*session.Site){endpoints.Register, endpointform.Register, expressions.Register, authentication.Register,
		attempts.Register, events.Register, deadletters.Register, replays.Register, eventtypes.Register, sentinels.Register, pullsessions.Register}
	operatorPages = []func(*session.Site){search.Register, tenants.Register, partners.Register, keys.Register, audit.Register,
		usage.Register, sources.Register, customprofiles.Register, system.Register}
)

// New returns the console and the portal.
func New(opt Options) (*Console, error) {
	server, err := session.NewServer(opt.forSessions())
	if err != nil {
		return nil, err
	}
	logins, err := login.New(server, opt.OIDC)
	if err != nil {
		return nil, err
	}
	c := &Console{server: server, streams: overview.NewStreams()}
	for _, kind := range []storage.SessionKind{storage.SessionConsole, storage.SessionPortal} {
		funcs := display.Funcs(kind == storage.SessionPortal)
		maps.Copy(funcs, format.Funcs)
		maps.Copy(funcs, charts.Funcs)
		pages, err := layout.NewPages(funcs, forms.Parts, tables.Parts, charts.Parts, verdict.Parts, display.Parts)
		if err != nil {
			return nil, err
		}
		site := server.NewSite(kind, pages)
		logins.Register(site)
		c.register(site)
	}
	return c, nil
}

func (c *Console) register(site *session.Site) {
	c.sites = append(c.sites, site)
	overview.Register(site, c.streams)
	for _, register := range sharedPages {
		register(site)
	}
	if site.Portal() {
		usage.RegisterReport(site)
		return
	}
	for _, register := range operatorPages {
		register(site)
	}
}

// forSessions applies the defaults.
func (opt Options) forSessions() session.Options {
	if opt.Now == nil {
		opt.Now = time.Now
	}
	if opt.Refresh <= 0 {
		opt.Refresh = defaultRefresh
	}
	opt.Theme.Name = cmp.Or(opt.Theme.Name, theme.DefaultName)
	return session.Options{
		Settings: session.Settings{Version: opt.Version, Public: opt.Public, Prefix: opt.Prefix, API: opt.API, TLS: opt.TLS, Theme: opt.Theme,
			Retain: opt.Retain, Refresh: opt.Refresh, Proxies: opt.Proxies, SourceAddresses: opt.SourceAddresses},
		Service: opt.Service,
		Logins:  signin.Logins{Store: opt.Sessions, NewID: opt.NewID, Now: opt.Now, AppToken: opt.AppToken},
		Logger:  cmp.Or(opt.Logger, slog.New(slog.DiscardHandler)),
		Refused: opt.Refused,
	}
}

// Routes lists the methods and paths of the console and the portal, as patterns of an http.ServeMux.
func (c *Console) Routes() []string { return c.server.Routes() }

// Close ends the live streams. Later requests are still served.
func (c *Console) Close() { c.streams.Close() }

// Takes reports whether a path belongs to the console or the portal.
func Takes(path string) bool {
	for _, base := range []string{"/console", "/portal"} {
		if path == base || strings.HasPrefix(path, base+"/") {
			return true
		}
	}
	return false
}

// ServeHTTP implements http.Handler.
func (c *Console) ServeHTTP(w http.ResponseWriter, r *http.Request) { c.server.ServeHTTP(w, r) }
