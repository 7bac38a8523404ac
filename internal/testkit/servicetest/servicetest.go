// Package servicetest runs the use cases of internal/service over a real engine, and creates their callers.
package servicetest

import (
	"bytes"
	"context"
	"crypto/sha256"
	"errors"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/engine"
	"github.com/surehook/surehook/internal/core/engineparts"
	"github.com/surehook/surehook/internal/core/storage"
	"github.com/surehook/surehook/internal/service"
	"github.com/surehook/surehook/internal/service/access"
	"github.com/surehook/surehook/internal/service/apikeys"
	"github.com/surehook/surehook/internal/service/signin"
	"github.com/surehook/surehook/internal/service/sources"
	"github.com/surehook/surehook/internal/source"
	"github.com/surehook/surehook/internal/testkit/enginetest"
	"github.com/surehook/surehook/store/sqlite"
)

// AllButAdmin is the permissions that a tenant's or a partner's key can have.
var AllButAdmin = []string{"events:write", "events:pull", "webhooks:manage", "read"}

// Keys has a key of each scope. Fixtures give their data to the tenant acme, whose partner is north.
var Keys = [...]apikeys.KeyInput{
	{Name: "platform", Permissions: append([]string{"admin"}, AllButAdmin...)},
	{Name: "partner", PartnerID: "north", Permissions: AllButAdmin},
	{Name: "tenant", TenantID: "acme", Permissions: AllButAdmin},
	{Name: "foreign tenant", TenantID: "other", Permissions: AllButAdmin},
	{Name: "read-only", Permissions: []string{"read"}},
}

// AcmeEvent is a valid event of the tenant acme.
var AcmeEvent = surehook.Event{Type: "order.paid", Tenant: "acme", Data: []byte("1")}

// Node is the use cases of one server, with the engine and the store below them.
type Node struct {
	*service.Parts
	Engine *engine.Engine
	Store  storage.Store
}

// New returns a node with default options.
func New(t *testing.T) *Node { return Start(t, service.Options{}) }

// Start returns a node that closes with the test. Without opt.Engine, it runs one on a SQLite
// file, with a source that has a refused message, an outbox source, and a source that was removed.
func Start(t *testing.T, opt service.Options) *Node {
	if opt.Engine == nil {
		opt.Engine = startEngine(t)
		enginetest.StoppedOutbox(t, opt.Engine, "removed")
		opt.Sources = enginetest.SourcesWithOutbox(t, opt.Engine, "{")
		opt.DecodeMessage = func(*source.Config, *source.Message) (sources.SourceMessage, error) { return nil, nil }
	}
	n := &Node{Parts: service.New(opt), Engine: opt.Engine, Store: engineparts.Of(opt.Engine).Store}
	t.Cleanup(func() { n.Close(context.Background()) })
	return n
}

func startEngine(t *testing.T) *engine.Engine {
	store := Must(sqlite.Open(t.Context(), enginetest.MigratedFile(t, t.TempDir()), sqlite.Options{}))
	e := Must(engine.New(engine.Options{Store: store, Entropy: enginetest.Entropy(t), MasterKeys: [][]byte{bytes.Repeat([]byte{7}, 32)},
		AllowNetworks: enginetest.Loopback()}))
	if err := e.Start(t.Context()); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
		defer cancel()
		if err := errors.Join(e.Stop(ctx), store.Close()); err != nil {
			t.Error(err)
		}
	})
	return e
}

// Token stores an API key, and returns its bearer token.
func (n *Node) Token(t *testing.T, in apikeys.KeyInput) string {
	admin := &access.Principal{Key: &storage.APIKey{ID: "test", Permissions: []string{"admin"}}}
	in.Platform = in.TenantID == "" && in.PartnerID == ""
	return Must(n.Keys.CreateKey(t.Context(), admin, apikeys.CreateKeyRequest{Body: in})).Key
}

// Caller stores an API key, and authenticates with it.
func (n *Node) Caller(t *testing.T, in apikeys.KeyInput) *access.Principal {
	return Must(n.Auth.Authenticate(t.Context(), n.Token(t, in), "req_1"))
}

// PortalLink creates a link, and returns its stored session.
func (n *Node) PortalLink(t *testing.T, in signin.PortalLinkInput) *storage.Session {
	link := Must(n.SignIn.CreatePortalLink(t.Context(), n.Caller(t, Keys[0]), in))
	_, token, _ := strings.Cut(link.URL, "token=")
	hash := sha256.Sum256([]byte(token))
	return Must(n.Store.Session(t.Context(), hash[:]))
}

// PortalUser returns the caller that a new link admits.
func (n *Node) PortalUser(t *testing.T, in signin.PortalLinkInput) *access.Principal {
	return Must(n.Auth.AuthenticateSession(t.Context(), n.PortalLink(t, in)))
}

// FailingReceiver returns the URL of a server that responds with 500.
func FailingReceiver(t *testing.T) string {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusInternalServerError) }))
	t.Cleanup(server.Close)
	return server.URL
}

// Must returns v, and panics if err is set.
func Must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}
