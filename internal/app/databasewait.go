package app

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"sync"
	"time"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/config"
	"github.com/surehook/surehook/internal/core/storage"
)

const (
	firstDatabaseRetry = 250 * time.Millisecond
	maxDatabaseRetry   = 2 * time.Second

	// slowOpen is how long requests wait for the store to open. A migration can take much longer.
	slowOpen = 5 * time.Second
)

// databaseNotReady includes a missing database and a refused login: a role that has
// not been created yet looks the same as a wrong password.
func databaseNotReady(err error) bool {
	_, connecting := errors.AsType[*pgconn.ConnectError](err)
	return connecting || err != nil && surehook.CodeOf(err) == surehook.Unavailable
}

// awaitStore opens the store, and retries for database-wait while PostgreSQL is
// starting or being provisioned.
func (a *App) awaitStore(ctx context.Context, cfg config.Config, m *metrics) (storage.Store, error) {
	deadline := time.Now().Add(cfg.DatabaseWait)
	stopProbes := a.serveNotReadyAfter(slowOpen)
	store, err := openStore(ctx, cfg, a.log, openOptions{onBatch: m.batch})
	stopProbes()
	if cfg.Database == "" || cfg.DatabaseWait == 0 || !databaseNotReady(err) {
		return store, err
	}
	defer a.serveNotReady()()
	for delay := firstDatabaseRetry; databaseNotReady(err); delay = min(2*delay, maxDatabaseRetry) {
		left := time.Until(deadline)
		if left <= 0 {
			return nil, fmt.Errorf("the database was not ready within %s (--database-wait): %w", cfg.DatabaseWait, err)
		}
		a.log.Warn("the database is not ready; retrying", "error", err, "time_left", left.Round(time.Second).String())
		select {
		case <-ctx.Done():
			return nil, ctx.Err()
		case <-time.After(min(delay, left)):
		}
		store, err = openStore(ctx, cfg, a.log, openOptions{onBatch: m.batch})
	}
	return store, err
}

// serveNotReadyAfter starts serveNotReady after a delay, unless stop is called before.
func (a *App) serveNotReadyAfter(delay time.Duration) (stop func()) {
	started := make(chan func(), 1)
	timer := time.AfterFunc(delay, func() { started <- a.serveNotReady() })
	return func() {
		if !timer.Stop() {
			(<-started)()
		}
	}
}

// serveNotReady responds to probes until stop is called, which leaves the listener open.
func (a *App) serveNotReady() (stop func()) {
	srv := &http.Server{ReadHeaderTimeout: 5 * time.Second, ErrorLog: slog.NewLogLogger(a.log.Handler(), slog.LevelDebug),
		Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if r.URL.Path != "/healthz" && r.URL.Path != a.prefix+"/healthz" {
				w.Header().Set("Retry-After", "2")
				w.Header().Set("Content-Type", "application/problem+json")
				w.WriteHeader(http.StatusServiceUnavailable)
				_, _ = fmt.Fprintf(w, `{"title":"Service Unavailable","status":503,"code":%q,"detail":"waiting for the database"}`, surehook.Unavailable)
			}
		})}
	srv.SetKeepAlivesEnabled(false)
	var serving sync.WaitGroup
	serving.Go(func() { _ = srv.Serve(a.secure(borrowedListener{a.listener})) })
	return func() {
		_ = srv.Close()
		serving.Wait()
		_ = a.listener.SetDeadline(time.Time{}) // fails only on a closed listener
	}
}

// borrowedListener interrupts Accept instead of closing the socket.
type borrowedListener struct{ *net.TCPListener }

func (l borrowedListener) Close() error { return l.SetDeadline(time.Unix(1, 0)) }
