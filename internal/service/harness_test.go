package service

import (
	"bytes"
	"context"
	"errors"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"reflect"
	"testing"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/engine"
	"github.com/surehook/surehook/internal/source"
	"github.com/surehook/surehook/internal/testkit/enginetest"
	"github.com/surehook/surehook/store/sqlite"
)

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

// newService returns a Service over a running engine and a SQLite file.
func newService(t *testing.T, limits RequestLimits) *Service {
	store := must(sqlite.Open(t.Context(), enginetest.MigratedFile(t, t.TempDir()), sqlite.Options{}))
	e := must(engine.New(engine.Options{Store: store, Entropy: enginetest.Entropy(t), MasterKeys: [][]byte{bytes.Repeat([]byte{7}, 32)},
		AllowNetworks: []netip.Prefix{netip.MustParsePrefix("127.0.0.0/8")}}))
	if err := e.Start(t.Context()); err != nil {
		t.Fatal(err)
	}
	enginetest.StoppedOutbox(t, e, "removed")
	s := New(Options{Engine: e, Limits: limits, Sources: enginetest.Sources(t, e, "{"),
		DecodeMessage: func(*source.Config, *source.Message) (SourceMessage, error) { return nil, nil }})
	t.Cleanup(func() {
		ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
		defer cancel()
		s.Close(ctx)
		if err := errors.Join(e.Stop(ctx), store.Close()); err != nil {
			t.Error(err)
		}
	})
	return s
}

// newPrincipal stores an API key and authenticates with it.
func newPrincipal(t *testing.T, s *Service, in KeyInput) *Principal {
	key := must(s.makeKey(t.Context(), &Principal{Key: &surehook.APIKey{ID: "test"}}, &in))
	return must(s.Authenticate(t.Context(), key.Key, "req_1"))
}

// failingReceiver returns the URL of a server that responds with 500.
func failingReceiver(t *testing.T) string {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusInternalServerError) }))
	t.Cleanup(server.Close)
	return server.URL
}

var allButAdmin = []string{"events:write", "events:pull", "webhooks:manage", "read"}

// The fixture's data belongs to the tenant acme, whose partner is north.
var principals = [...]KeyInput{
	{Name: "platform", Permissions: permissions},
	{Name: "partner", PartnerID: "north", Permissions: allButAdmin},
	{Name: "tenant", TenantID: "acme", Permissions: allButAdmin},
	{Name: "foreign tenant", TenantID: "other", Permissions: allButAdmin},
	{Name: "read-only", Permissions: []string{"read"}},
}

var acmeEvent = surehook.Event{Type: "order.paid", Tenant: "acme", Data: []byte("1")}

// invoke calls a use case by name.
func invoke(t *testing.T, s any, c *Principal, method string, in any) (result any, err error) {
	out := reflect.ValueOf(s).MethodByName(method).Call([]reflect.Value{reflect.ValueOf(t.Context()), reflect.ValueOf(c), reflect.ValueOf(in)})
	err, _ = out[len(out)-1].Interface().(error)
	if receipts, _ := out[0].Interface().([]engine.Receipt); len(receipts) > 0 {
		err = receipts[0].Err
	}
	return out[0].Interface(), err
}
