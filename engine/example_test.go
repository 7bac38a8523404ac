package engine_test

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
	"sync/atomic"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/engine"
	"github.com/surehook/surehook/store/sqlite"
)

// startExample starts an engine on a temporary store, and a receiver that responds with 200.
// A real program keeps its store, and uses the same master key at every start.
func startExample(options engine.Options) (e *engine.Engine, receiverURL string, stop func()) {
	ctx := context.Background()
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

	options.Store = store
	options.MasterKeys = [][]byte{masterKey}
	options.AllowNetworks = []netip.Prefix{netip.MustParsePrefix("127.0.0.0/8")} // for the local receiver only
	e, err = engine.New(options)
	if err != nil {
		panic(err)
	}
	if err := e.Start(ctx); err != nil {
		panic(err)
	}
	receiver := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
	return e, receiver.URL, func() {
		defer receiver.Close()
		if err := errors.Join(e.Stop(ctx), store.Close(), os.RemoveAll(dir)); err != nil {
			panic(err)
		}
	}
}

func ExampleEngine_CreateWebhook() {
	e, receiverURL, stop := startExample(engine.Options{})
	defer stop()

	webhook := engine.Webhook{Tenant: "acme", URL: receiverURL, EventTypes: []string{"order.*"}}
	endpoint, secret, err := e.CreateWebhook(context.Background(), webhook, engine.Actor{})
	if err != nil {
		panic(err)
	}
	// Give the secret to the receiver's owner, who needs it to verify requests.
	fmt.Println(endpoint.Tenant, endpoint.EventTypes, strings.HasPrefix(secret, "whsec_"))
	// Output: acme [order.*] true
}

// An event with an ID is safe to publish again after an error.
func ExampleEngine_Publish() {
	ctx := context.Background()
	e, receiverURL, stop := startExample(engine.Options{})
	defer stop()
	if _, _, err := e.CreateWebhook(ctx, engine.Webhook{Tenant: "acme", URL: receiverURL}, engine.Actor{}); err != nil {
		panic(err)
	}

	event := surehook.Event{ID: "order-17-paid", Tenant: "acme", Type: "order.paid", Data: []byte(`{"order":"A-17"}`)}
	for range 2 {
		receipt, err := e.Publish(ctx, event)
		if err != nil {
			panic(err)
		}
		fmt.Printf("%s: deliveries %d, duplicate %t\n", receipt.ID, receipt.Deliveries, receipt.Duplicate)
	}
	// Output:
	// order-17-paid: deliveries 1, duplicate false
	// order-17-paid: deliveries 0, duplicate true
}

// Enqueue reports a rejected event only in its receipt.
func ExampleEngine_Enqueue() {
	e, _, stop := startExample(engine.Options{})
	defer stop()

	receipts, err := e.Enqueue(context.Background(),
		surehook.Event{Tenant: "acme", Type: "order.paid", Data: []byte(`{"order":"A-17"}`)},
		surehook.Event{Tenant: "acme", Type: "order.paid", Data: []byte(`not JSON`)})
	if err != nil {
		panic(err)
	}
	for i, receipt := range receipts {
		if receipt.Err != nil {
			fmt.Println(i, "rejected:", surehook.CodeOf(receipt.Err))
			continue
		}
		fmt.Println(i, "accepted")
	}
	// Output:
	// 0 accepted
	// 1 rejected: invalid_request
}

// The store lists an endpoint's attempts, newest first.
func ExampleEngine_Store_attempts() {
	ctx := context.Background()
	recorded := make(chan engine.Arrival, 1)
	e, receiverURL, stop := startExample(engine.Options{Arrived: func(a engine.Arrival) { recorded <- a }})
	defer stop()
	endpoint, _, err := e.CreateWebhook(ctx, engine.Webhook{Tenant: "acme", URL: receiverURL}, engine.Actor{})
	if err != nil {
		panic(err)
	}
	if _, err := e.Publish(ctx, surehook.Event{Tenant: "acme", Type: "order.paid", Data: []byte(`{"order":"A-17"}`)}); err != nil {
		panic(err)
	}
	<-recorded

	attempts, err := e.Store().EndpointAttempts(ctx, endpoint.Key, surehook.Page{Limit: 100})
	if err != nil {
		panic(err)
	}
	for _, attempt := range attempts {
		fmt.Printf("%s: attempt %d got %d\n", attempt.EventType, attempt.Number, attempt.HTTPStatus)
	}
	// Output: order.paid: attempt 1 got 200
}

// A rejected event's error has a code, and names the invalid fields.
func ExampleEngine_Publish_errors() {
	ctx := context.Background()
	e, _, stop := startExample(engine.Options{})
	defer stop()

	_, err := e.Publish(ctx, surehook.Event{Tenant: "acme", Data: []byte(`{"order":"A-17"}`)})
	if rejected, ok := errors.AsType[*surehook.Error](err); ok {
		fmt.Println(rejected.Code, rejected.Fields[0].Path)
	}

	// An ID can be repeated only with the same content.
	event := surehook.Event{ID: "order-17-paid", Tenant: "acme", Type: "order.paid", Data: []byte(`{"total":10}`)}
	if _, err := e.Publish(ctx, event); err != nil {
		panic(err)
	}
	event.Data = []byte(`{"total":20}`)
	_, err = e.Publish(ctx, event)
	fmt.Println(surehook.CodeOf(err))
	// Output:
	// invalid_request type
	// conflict
}

// A delivery that has used up its attempts becomes a dead letter. Replay it when the receiver works again.
func ExampleEngine_ReplayDeadLetters() {
	ctx := context.Background()
	var repaired atomic.Bool
	receiver := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		if !repaired.Load() {
			w.WriteHeader(http.StatusInternalServerError)
		}
	}))
	defer receiver.Close()
	failed := make(chan struct{}, 1)
	delivered := make(chan engine.Arrival, 1)
	e, _, stop := startExample(engine.Options{
		Died:    func(map[string]int) { failed <- struct{}{} },
		Arrived: func(a engine.Arrival) { delivered <- a },
	})
	defer stop()

	webhook := engine.Webhook{Tenant: "acme", URL: receiver.URL, Limits: surehook.Limits{Attempts: 1}}
	if _, _, err := e.CreateWebhook(ctx, webhook, engine.Actor{}); err != nil {
		panic(err)
	}
	if _, err := e.Publish(ctx, surehook.Event{ID: "order-17-paid", Tenant: "acme", Type: "order.paid", Data: []byte(`{}`)}); err != nil {
		panic(err)
	}
	<-failed
	letters, err := e.Store().ListDeadLetters(ctx, surehook.DeadLetterFilter{Tenant: "acme"}, surehook.Page{Limit: 100})
	if err != nil {
		panic(err)
	}
	fmt.Println(letters[0].EventID, "failed with", letters[0].HTTPStatus)

	repaired.Store(true)
	if _, err := e.ReplayDeadLetters(ctx, letters, nil, engine.Actor{}); err != nil {
		panic(err)
	}
	fmt.Println("the replay got", (<-delivered).Attempt.HTTPStatus)
	// Output:
	// order-17-paid failed with 500
	// the replay got 200
}
