// Command library embeds the engine, publishes one event and verifies its delivery
// at a local receiver.
package main

import (
	"context"
	"crypto/rand"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"os"
	"path/filepath"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/engine"
	"github.com/surehook/surehook/receiver"
	"github.com/surehook/surehook/store/sqlite"
)

func main() {
	if err := run(); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

func run() error {
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()

	// A real program keeps the database and uses the same master key at every start.
	dir, err := os.MkdirTemp("", "surehook-")
	if err != nil {
		return err
	}
	defer func() { _ = os.RemoveAll(dir) }()
	masterKey := make([]byte, 32)
	rand.Read(masterKey)

	store, err := sqlite.Open(ctx, filepath.Join(dir, "surehook.db"), sqlite.Options{})
	if err != nil {
		return err
	}
	defer func() { _ = store.Close() }()
	e, err := engine.New(engine.Options{
		Store:         store,
		MasterKeys:    [][]byte{masterKey},
		AllowNetworks: []netip.Prefix{netip.MustParsePrefix("127.0.0.0/8")}, // for the local receiver only
	})
	if err != nil {
		return err
	}
	if err := e.Start(ctx); err != nil {
		return err
	}
	defer func() { _ = e.Stop(ctx) }()
	return deliver(ctx, e)
}

func deliver(ctx context.Context, e *engine.Engine) error {
	mux := http.NewServeMux()
	server := httptest.NewServer(mux)
	defer server.Close()

	_, secret, err := e.CreateWebhook(ctx, engine.Webhook{Tenant: "acme", URL: server.URL}, engine.Actor{})
	if err != nil {
		return err
	}
	verifier, err := receiver.New(receiver.Standard(secret), receiver.NewMemory(100, time.Hour))
	if err != nil {
		return err
	}
	received := make(chan []byte, 1)
	mux.Handle("POST /", verifier.Handle(func(_ context.Context, m receiver.Message) error {
		received <- m.Body
		return nil
	}))

	if _, err := e.Publish(ctx, surehook.Event{Tenant: "acme", Type: "order.paid", Data: []byte(`{"order":"A-17"}`)}); err != nil {
		return err
	}
	select {
	case body := <-received:
		fmt.Printf("verified %s\n", body)
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}
