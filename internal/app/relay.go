package app

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"os/signal"
	"syscall"
	"time"

	"github.com/surehook/surehook/engine"
	"github.com/surehook/surehook/internal/buildinfo"
	"github.com/surehook/surehook/internal/config"
	"github.com/surehook/surehook/internal/core/engineparts"
	"github.com/surehook/surehook/internal/relay"
	relayconfig "github.com/surehook/surehook/internal/relay/config"
	"github.com/surehook/surehook/internal/relay/enrich"
	"github.com/surehook/surehook/internal/relay/source"
	"github.com/surehook/surehook/internal/server/api"
	"github.com/surehook/surehook/profile"
)

// RelayRetain is the retention period of a relay's new store.
const RelayRetain = 7 * 24 * time.Hour

// Relay is what a relay needs to know beyond a server's settings.
type Relay struct {
	Config *relayconfig.Config
	Env    relayconfig.Env // where its file's secrets are looked up when it is read again
	Stdin  io.Reader
}

// startRelay starts an engine, and a relay on it with its admin routes.
func (a *App) startRelay(ctx context.Context, cfg config.Config, opt Options, m *metrics, l net.Listener) error {
	first := opt.Relay.Config
	hangup := a.hangups()
	sha := cmp.Or(buildinfo.Read().Commit, "unknown")
	counts := relay.NewMetrics(opt.Version, sha)
	also, change := opt.Observe, opt.Engine
	opt.Observe = func(t engine.Try) {
		counts.Observe(t)
		if also != nil {
			also(t)
		}
	}
	opt.Engine = func(eo *engine.Options) {
		eo.AllowNetworks, eo.OwnHosts = first.Relay.Networks(), nil
		eo.MaxWebhooks, eo.MaxSubjects, eo.MaxEventBytes = -1, relay.MaxSubjects, relay.MaxEventBytes
		if change != nil {
			change(eo)
		}
	}
	e, err := a.startEngine(ctx, cfg, opt, m)
	if err != nil {
		return err
	}
	scope := "" // a store of its own
	if cfg.Database != "" {
		scope = first.Relay.InstanceID
	}
	so := source.Options{States: source.Settings{Store: engineparts.Of(e).Store, Scope: scope}, Log: a.log, Stdin: opt.Relay.Stdin}
	r := relay.New(relay.Options{Engine: e, Open: func(c relayconfig.Source) source.Source { return source.Open(c, so) },
		Enrich: func(list []relayconfig.Enrichment) (relay.Enricher, error) {
			return enrich.New(list, enrich.Options{Log: a.log, Agent: profile.PurpleWolf.Agent(opt.Version), RootCAs: a.outbound.rootCAs,
				Observe: func(enricher string, result enrich.Result) { counts.Enriched(enricher, string(result)) }})
		}, Metrics: counts, Logger: a.log})
	a.stack.push("the relay", r.Stop)
	if err := r.Use(ctx, first); err != nil {
		return err
	}
	ready := func(ctx context.Context) error {
		return errors.Join(engineparts.Of(e).Store.Health(ctx), e.Alive(), r.Ready())
	}
	if err := counts.Register(m.registry, r.Ready, e, func(err error) {
		a.log.Warn("cannot count dead letters or pending deliveries", "error", err)
	}); err != nil {
		return err
	}
	admin := &relay.Admin{Token: r.Token, Ready: ready, Metrics: m.handler(), Version: opt.Version, SHA: sha}
	h := api.New(api.Options{Engine: e, Logger: a.log, Version: opt.Version, Operator: admin.Allowed})
	admin.API = h
	a.reportProblems(ctx, m, h.Service().Status)
	a.stack.push("the API's caches", func(ctx context.Context) error {
		h.Close(ctx)
		return nil
	})
	a.serve(l, admin.Handler(), nil)
	a.follow(r, opt.Relay, hangup) //nolint:contextcheck // it goes on until the app stops
	return nil
}

// hangups returns the SIGHUPs that arrive from now on. The handler stays until the process
// exits, because a signal between the end of the drain and the exit would kill it too.
func (a *App) hangups() <-chan os.Signal {
	c := make(chan os.Signal, 1)
	signal.Notify(c, syscall.SIGHUP)
	return c
}

// follow brings the relay to each new state of its file.
func (a *App) follow(r *relay.Relay, from *Relay, hangup <-chan os.Signal) {
	ctx, cancel := context.WithCancel(context.Background())
	done := make(chan struct{})
	go func() {
		defer close(done)
		relayconfig.Watch(ctx, from.Config, relayconfig.WatchOptions{Env: from.Env, Reload: hangup, Log: a.log}, func(c *relayconfig.Config) error {
			return r.Use(ctx, c)
		})
	}()
	a.stack.push("the relay's configuration watcher", func(stop context.Context) error {
		cancel()
		select {
		case <-done:
			return nil
		case <-stop.Done():
			return fmt.Errorf("a configuration reload is still in progress: %w", context.Cause(stop))
		}
	})
}
