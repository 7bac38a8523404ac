package client_test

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
	"strings"

	"github.com/surehook/surehook/client"
	"github.com/surehook/surehook/engine"
	"github.com/surehook/surehook/internal/server/api"
	"github.com/surehook/surehook/store/sqlite"
)

// exampleServer stands in for "surehook serve" and for a receiver that responds with 200.
type exampleServer struct {
	URL, APIKey, ReceiverURL string

	Delivered chan engine.Arrival // has room for the one delivery of an example
	Close     func()
}

func startExampleServer() *exampleServer {
	ctx := context.Background()
	s := &exampleServer{APIKey: rand.Text(), Delivered: make(chan engine.Arrival, 1)}
	dir, err := os.MkdirTemp("", "surehook-example-")
	if err != nil {
		panic(err)
	}
	store, err := sqlite.Open(ctx, filepath.Join(dir, "surehook.db"), sqlite.Options{})
	if err != nil {
		panic(err)
	}
	masterKey := make([]byte, 32)
	rand.Read(masterKey)
	e, err := engine.New(engine.Options{
		Store:         store,
		MasterKeys:    [][]byte{masterKey},
		AllowNetworks: []netip.Prefix{netip.MustParsePrefix("127.0.0.0/8")},
		Arrived:       func(a engine.Arrival) { s.Delivered <- a },
	})
	if err != nil {
		panic(err)
	}
	if err := e.Start(ctx); err != nil {
		panic(err)
	}
	if _, _, err := api.EnsureAdminKey(ctx, e, s.APIKey); err != nil {
		panic(err)
	}
	server := httptest.NewServer(api.New(api.Options{Engine: e}))
	receiver := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
	s.URL = server.URL
	s.ReceiverURL = receiver.URL
	s.Close = func() {
		server.Close()
		defer receiver.Close()
		if err := errors.Join(e.Stop(ctx), store.Close(), os.RemoveAll(dir)); err != nil {
			panic(err)
		}
	}
	return s
}

func ExampleClient_CreateWebhook() {
	server := startExampleServer()
	defer server.Close()
	c, err := client.New(server.URL, server.APIKey)
	if err != nil {
		panic(err)
	}

	input := client.WebhookInput{TenantID: "acme", URL: server.ReceiverURL, EventTypes: []string{"order.*"}}
	endpoint, err := c.CreateWebhook(context.Background(), input)
	if err != nil {
		panic(err)
	}
	// Only this response has the signing secret. Give it to the receiver's owner.
	fmt.Println(endpoint.EventTypes, strings.HasPrefix(endpoint.Secret, "whsec_"))
	// Output: [order.*] true
}

// An event with an ID is safe to publish again after an error.
func ExampleClient_Publish() {
	server := startExampleServer()
	defer server.Close()
	c, err := client.New(server.URL, server.APIKey)
	if err != nil {
		panic(err)
	}

	event := client.Event{ID: "order-17-paid", TenantID: "acme", Type: "order.paid", Data: []byte(`{"order":"A-17"}`)}
	for range 2 {
		receipt, err := c.Publish(context.Background(), event)
		if err != nil {
			panic(err)
		}
		fmt.Printf("%s: duplicate %t\n", receipt.ID, receipt.Duplicate)
	}
	// Output:
	// order-17-paid: duplicate false
	// order-17-paid: duplicate true
}

// The iterator requests further pages as the loop needs them.
func ExampleClient_WebhookAttempts() {
	ctx := context.Background()
	server := startExampleServer()
	defer server.Close()
	c, err := client.New(server.URL, server.APIKey)
	if err != nil {
		panic(err)
	}
	endpoint, err := c.CreateWebhook(ctx, client.WebhookInput{TenantID: "acme", URL: server.ReceiverURL})
	if err != nil {
		panic(err)
	}
	if _, err := c.Publish(ctx, client.Event{TenantID: "acme", Type: "order.paid", Data: []byte(`{"order":"A-17"}`)}); err != nil {
		panic(err)
	}
	<-server.Delivered

	for attempt, err := range c.WebhookAttempts(ctx, endpoint.ID, client.Page{}) {
		if err != nil {
			panic(err)
		}
		fmt.Printf("%s: attempt %d %s with %d\n", attempt.EventType, attempt.Attempt, attempt.Status, attempt.HTTPStatus)
	}
	// Output: order.paid: attempt 1 succeeded with 200
}

// An error response of the server is a *Problem, whose Code is stable.
func ExampleProblem() {
	server := startExampleServer()
	defer server.Close()
	c, err := client.New(server.URL, server.APIKey)
	if err != nil {
		panic(err)
	}

	_, err = c.Publish(context.Background(), client.Event{TenantID: "acme", Type: "not a type", Data: []byte(`{}`)})
	if problem, ok := errors.AsType[*client.Problem](err); ok {
		fmt.Println(problem.Status, problem.Code, problem.Errors[0].Path)
	}
	// Output: 400 invalid_request type
}
