package app

import (
	"context"
	"errors"
	"io"
	"net"
	"net/http"
	"net/url"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/surehook/surehook/internal/config"
	"github.com/surehook/surehook/internal/testkit"
	"github.com/surehook/surehook/internal/testkit/pgserver"
)

func probe(t *testing.T, address, path string) int {
	req, err := http.NewRequestWithContext(t.Context(), http.MethodGet, "http://"+address+path, nil)
	requireNoError(t, err)
	req.Close = true
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		return 0
	}
	requireNoError(t, resp.Body.Close())
	return resp.StatusCode
}

func TestServerWaitsForItsDatabaseAndIsNotReadyMeanwhile(t *testing.T) {
	existing := pgserver.Database(t)
	late, err := url.Parse(existing)
	requireNoError(t, err)
	late.Path += "_late"
	cfg := config.Default()
	cfg.Data, cfg.Database, cfg.Listen = t.TempDir(), late.String(), testkit.FreeAddr(t)
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	done := make(chan error, 1)
	go func() { done <- Run(ctx, cfg, Options{Log: io.Discard}, nil) }()

	testkit.WaitFor(t, time.Minute, "alive", func() bool { return probe(t, cfg.Listen, "/healthz") == http.StatusOK })
	if status := probe(t, cfg.Listen, "/readyz"); status != http.StatusServiceUnavailable {
		t.Errorf("/readyz without a database: %d", status)
	}
	conn, err := pgx.Connect(ctx, existing)
	requireNoError(t, err)
	name := pgx.Identifier{late.Path[1:]}.Sanitize()
	_, err = conn.Exec(ctx, "CREATE DATABASE "+name)
	requireNoError(t, err)
	testkit.WaitFor(t, time.Minute, "ready", func() bool { return probe(t, cfg.Listen, "/readyz") == http.StatusOK })
	cancel()
	requireNoError(t, <-done)
	_, err = conn.Exec(t.Context(), "DROP DATABASE "+name+" WITH (FORCE)")
	requireNoError(t, errors.Join(err, conn.Close(t.Context())))
}

func TestDatabaseWaitEndsAtItsLimitOrWhenCanceled(t *testing.T) {
	cfg := config.Default()
	cfg.Data, cfg.Database, cfg.Listen = t.TempDir(), "postgres://u:hunter2@"+testkit.FreeAddr(t)+"/app", "127.0.0.1:0"
	ctx, cancel := context.WithTimeout(t.Context(), 100*time.Millisecond)
	defer cancel()
	if _, err := Start(ctx, cfg, Options{Log: io.Discard}); !errors.Is(err, context.DeadlineExceeded) {
		t.Errorf("canceled: %v", err)
	}
	cfg.DatabaseWait = 100 * time.Millisecond
	if _, err := Start(t.Context(), cfg, Options{Log: io.Discard}); err == nil || !strings.Contains(err.Error(), "--database-wait") || strings.Contains(err.Error(), "hunter2") {
		t.Errorf("at the limit: %v", err)
	}
}

func TestServerIsAliveWhileItsStoreOpensSlowly(t *testing.T) {
	silent, err := new(net.ListenConfig).Listen(t.Context(), "tcp", "127.0.0.1:0") // never accepts
	requireNoError(t, err)
	defer func() { _ = silent.Close() }()
	cfg := config.Default()
	cfg.Data = t.TempDir()
	cfg.Database = "postgres://u@" + silent.Addr().String() + "/app?connect_timeout=600"
	cfg.DatabaseWait = 0
	cfg.Listen = testkit.FreeAddr(t)
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	done := make(chan error, 1)
	go func() { done <- Run(ctx, cfg, Options{Log: io.Discard}, nil) }()

	testkit.WaitFor(t, time.Minute, "alive", func() bool { return probe(t, cfg.Listen, "/healthz") == http.StatusOK })
	if status := probe(t, cfg.Listen, "/readyz"); status != http.StatusServiceUnavailable {
		t.Errorf("/readyz while the store opens: %d", status)
	}
	cancel()
	if err := <-done; err != nil && !errors.Is(err, context.Canceled) {
		t.Logf("the interrupted start: %v", err)
	}
}
