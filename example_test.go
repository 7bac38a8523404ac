package surehook_test

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"os"
	"path/filepath"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/engine"
	"github.com/surehook/surehook/receiver"
	"github.com/surehook/surehook/store/sqlite"
)

// This example follows one event from an embedded engine to a receiver that verifies it.
func Example() {
	ctx := context.Background()
	check := func(err error) {
		if err != nil {
			panic(err)
		}
	}

	// Open a store. A real program keeps this file, and uses the same master key at every start.
	dir, err := os.MkdirTemp("", "surehook-example-")
	check(err)
	defer func() { check(os.RemoveAll(dir)) }()
	store, err := sqlite.Open(ctx, filepath.Join(dir, "surehook.db"), sqlite.Options{})
	check(err)
	defer func() { check(store.Close()) }()
	masterKey := make([]byte, 32)
	rand.Read(masterKey)

	// This server stands for your customer's.
	routes := http.NewServeMux()
	customer := httptest.NewServer(routes)
	defer customer.Close()

	// Start the engine. It refuses private addresses unless AllowNetworks lists them.
	e, err := engine.New(engine.Options{
		Store:         store,
		MasterKeys:    [][]byte{masterKey},
		AllowNetworks: []netip.Prefix{netip.MustParsePrefix("127.0.0.0/8")},
	})
	check(err)
	check(e.Start(ctx))
	defer func() { check(e.Stop(ctx)) }()

	// Register the customer's URL, and give the customer the signing secret.
	webhook := engine.Webhook{Tenant: "acme", URL: customer.URL + "/hooks", EventTypes: []string{"order.*"}}
	_, secret, err := e.CreateWebhook(ctx, webhook, engine.Actor{})
	check(err)

	// The customer's handler gets only requests with a valid signature.
	verifier, err := receiver.New(receiver.Standard(secret), receiver.NoDedupe)
	check(err)
	received := make(chan receiver.Message, 1)
	routes.Handle("POST /hooks", verifier.Handle(func(_ context.Context, m receiver.Message) error {
		received <- m
		return nil
	}))

	// Publish returns when the event is stored. Delivery follows in the background.
	_, err = e.Publish(ctx, surehook.Event{ID: "order-17-paid", Tenant: "acme", Type: "order.paid", Data: []byte(`{"order":"A-17"}`)})
	check(err)

	m := <-received
	fmt.Println("verified", m.ID, m.Type)
	// Output: verified order-17-paid order.paid
}

// The code of an error tells a caller what to do next. CodeOf also finds it in a wrapped error.
func ExampleCodeOf() {
	for _, err := range []error{
		surehook.Invalid("type", "is required"),
		fmt.Errorf("publishing the order: %w", surehook.Errorf(surehook.Unavailable, "the database is unreachable")),
		errors.New("an error of another package"),
	} {
		switch code := surehook.CodeOf(err); code {
		case surehook.InvalidRequest, surehook.TooLarge, surehook.Conflict:
			fmt.Println(code, "- correct the event")
		case surehook.Unavailable, surehook.Stopping:
			// The event may have been stored. The same ID makes it safe to publish again.
			fmt.Println(code, "- retry with the same ID")
		default:
			fmt.Println(code, "- report the error")
		}
	}
	// Output:
	// invalid_request - correct the event
	// store_unavailable - retry with the same ID
	// internal - report the error
}
