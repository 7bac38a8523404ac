package app

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"

	_ "github.com/surehook/surehook/docs" // registers the manual's pages
	"github.com/surehook/surehook/engine"
	"github.com/surehook/surehook/internal/config"
	"github.com/surehook/surehook/internal/core/engineparts"
	"github.com/surehook/surehook/internal/core/storage"
	"github.com/surehook/surehook/internal/core/text/usertext"
	"github.com/surehook/surehook/internal/server/api"
	"github.com/surehook/surehook/internal/server/console"
	"github.com/surehook/surehook/internal/server/manual"
)

// withConsole gives the handler of the API's address: the API, the catalog, and the
// console unless it is off or has an address of its own. That address has the catalog too.
func (a *App) withConsole(ctx context.Context, cfg config.Config, opt Options, e *engine.Engine, h *api.Handler, limits api.RequestLimits, login *console.OIDC) (http.Handler, func(), error) {
	docs, err := a.newCatalog(cfg, h, limits)
	if err != nil {
		return nil, nil, err
	}
	all := manual.Before(docs.Before(h))
	if !cfg.Console {
		return all, nil, nil
	}
	appToken := h.Service().Auth.AuthenticateAppToken
	if !cfg.SvixAPI {
		appToken = nil
	}
	var apiAddr *net.TCPAddr
	if cfg.ConsoleListen != "" {
		apiAddr = a.Addr.(*net.TCPAddr)
	}
	c, err := console.New(console.Options{Service: h.Service(), Refused: limits.Refused, AppToken: appToken, OIDC: login, Sessions: engineparts.Of(e).Store, NewID: e.NewID, Logger: a.log, Version: opt.Version, Public: cfg.PublicURL, Prefix: a.prefix, TLS: a.tls != nil, Retain: engineparts.Of(e).Retain, Proxies: cfg.TrustedProxies,
		API: apiAddr, Theme: portalTheme(cfg), SourceAddresses: cfg.SourceAddresses})
	if err != nil {
		return nil, nil, err
	}
	if cfg.ConsoleListen != "" {
		l, err := (&net.ListenConfig{}).Listen(ctx, "tcp", cfg.ConsoleListen)
		if err != nil {
			return nil, nil, fmt.Errorf("cannot listen on %s for the console: %w", cfg.ConsoleListen, err)
		}
		a.ConsoleAddr = l.Addr()
		a.stack.push("the console's listener", func(context.Context) error {
			if err := l.Close(); !errors.Is(err, net.ErrClosed) {
				return err
			}
			return nil
		})
		a.serve(l, a.front(c, manual.Before(docs.Before(http.NotFoundHandler()))), c.Close)
		return all, nil, nil
	}
	a.ConsoleAddr = a.Addr
	return a.front(c, all), c.Close, nil
}

// front leads to the console what is its own, and whoever comes without a path.
func (a *App) front(c *console.Console, rest http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch {
		case console.Takes(r.URL.Path):
			c.ServeHTTP(w, withPrefix(a.prefix, r))
		case r.URL.Path == "/" && r.Method == http.MethodGet:
			http.Redirect(w, r, a.prefix+"/console/", http.StatusFound)
		default:
			rest.ServeHTTP(w, r)
		}
	})
}

// oidcLogin is the provider that operators may sign in at; nil: none.
func (a *App) oidcLogin(cfg config.Config) (*console.OIDC, []*storage.APIKey, error) {
	if cfg.OIDCIssuer == "" {
		return nil, nil, nil
	}
	o := &console.OIDC{Issuer: cfg.OIDCIssuer, ClientID: cfg.OIDCClientID, ClientSecret: cfg.OIDCClientSecret, Scopes: cfg.OIDCScopes, Rules: cfg.OIDCRules, Lasts: cfg.OIDCSession}
	if cfg.OIDCClientSecretFile != "" {
		secret, err := usertext.ReadSecret(cfg.OIDCClientSecretFile)
		if err != nil {
			return nil, nil, fmt.Errorf("oidc-client-secret-file: %w", err)
		}
		if o.ClientSecret = secret; o.ClientSecret == "" {
			return nil, nil, errors.New("oidc-client-secret-file: the file is empty")
		}
	}
	if cfg.CAFile != "" {
		o.Client = &http.Client{Transport: &a.outbound}
	}
	return o, o.Keys(), nil
}

// portalOpen is where links into portals lead.
func portalOpen(cfg config.Config) string {
	if cfg.PublicURL == nil {
		return ""
	}
	return cfg.PublicURL.JoinPath("portal", "open").String()
}

func storeName(cfg config.Config) string {
	if cfg.Database != "" {
		return "PostgreSQL"
	}
	return "SQLite"
}
