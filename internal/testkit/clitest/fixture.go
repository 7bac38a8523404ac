package clitest

import (
	"bytes"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/client"
	"github.com/surehook/surehook/engine"
	"github.com/surehook/surehook/internal/cli"
	"github.com/surehook/surehook/internal/core/engineparts"
	"github.com/surehook/surehook/internal/core/storage"
	"github.com/surehook/surehook/internal/server/api"
	"github.com/surehook/surehook/internal/testkit/enginetest"
)

// ImportFixture is a server with the custom profiles old and corrected.
type ImportFixture struct {
	T      testing.TB
	Engine *engine.Engine
	url    string
	key    string
	API    *client.Client
}

// NewImportFixture starts a server on the store at dsn.
func NewImportFixture(t testing.TB, dsn string) *ImportFixture {
	f := &ImportFixture{T: t, Engine: enginetest.Start(t, engine.Options{Store: enginetest.Open(t, dsn), AllowNetworks: enginetest.Loopback()})}
	server := httptest.NewServer(api.New(api.Options{Engine: f.Engine, Version: "test"}))
	t.Cleanup(server.Close)
	f.url = server.URL
	var err error
	f.key, _, err = api.EnsureAdminKey(t.Context(), f.Engine, "")
	f.Check(err)
	f.API, err = client.New(f.url, f.key)
	f.Check(err)
	for _, name := range []string{"old", "corrected"} {
		definition := surehook.ProfileDefinition{Signatures: []surehook.ProfileSignature{{Header: "X-" + name}}}
		_, err := f.Engine.PutProfile(t.Context(), name, definition, nil, engine.Actor{})
		f.Check(err)
	}
	return f
}

// Check fails the test if err is not nil.
func (f *ImportFixture) Check(err error) {
	f.T.Helper()
	if err != nil {
		f.T.Fatal(err)
	}
}

// Run imports a file, and checks the exit code and that the output has each wanted text. Every
// secret in these tests contains HUSH.
func (f *ImportFixture) Run(file, flags string, code int, want ...string) (stdout string) {
	f.T.Helper()
	var out, errs bytes.Buffer
	got := cli.Main(f.T.Context(), cli.Env{Args: strings.Fields("endpoints import - " + flags), Stdin: strings.NewReader(file), Stdout: &out, Stderr: &errs,
		Environ: []string{"SUREHOOK_URL=" + f.url, "SUREHOOK_KEY=" + f.key}})
	all := out.String() + errs.String()
	if got != code || strings.Contains(all, "HUSH") || slices.ContainsFunc(want, func(text string) bool { return !strings.Contains(all, text) }) {
		f.T.Fatalf("%s: want exit code %d and %q, got %d and\n%s", flags, code, want, got, all)
	}
	return out.String()
}

// Endpoint reads an endpoint from the store by its UID.
func (f *ImportFixture) Endpoint(tenant, uid string) *surehook.Endpoint {
	f.T.Helper()
	found, err := engineparts.Of(f.Engine).Store.FindEndpoints(f.T.Context(), []storage.EndpointName{{Tenant: tenant, UID: uid}})
	f.Check(err)
	return found[0]
}

// ApplyFixture runs commands against a server, with the variable SECRET.
type ApplyFixture struct {
	*ImportFixture
	Path   string // the file that Apply writes
	Secret string // the value of SECRET
}

// NewApplyFixture starts a server on the store at dsn.
func NewApplyFixture(t *testing.T, dsn string) *ApplyFixture {
	return &ApplyFixture{ImportFixture: NewImportFixture(t, dsn), Path: filepath.Join(t.TempDir(), "file.yaml")}
}

// Command checks the exit code, and that the output has each wanted text but not the secret.
func (f *ApplyFixture) Command(args string, code int, want ...string) (stdout, stderr string) {
	f.T.Helper()
	var out, errs bytes.Buffer
	got := cli.Main(f.T.Context(), cli.Env{Args: strings.Fields(args), Stdout: &out, Stderr: &errs,
		Environ: []string{"SUREHOOK_URL=" + f.url, "SUREHOOK_KEY=" + f.key, "SECRET=" + f.Secret}})
	all := out.String() + errs.String()
	leaked := f.Secret != "" && strings.Contains(all, f.Secret)
	if got != code || leaked || slices.ContainsFunc(want, func(text string) bool { return !strings.Contains(all, text) }) {
		f.T.Fatalf("%s: want exit code %d and %q, got %d and\n%s", args, code, want, got, all)
	}
	return out.String(), errs.String()
}

// Apply writes file, runs apply on it, and checks the result as Command does.
func (f *ApplyFixture) Apply(file, flags string, code int, want ...string) (stderr string) {
	f.T.Helper()
	f.Check(os.WriteFile(f.Path, []byte(file), 0o600))
	_, stderr = f.Command("apply -f "+f.Path+" "+flags, code, want...)
	return stderr
}

// Disable disables an endpoint in the store, as the server would for reason.
func (f *ApplyFixture) Disable(id, reason string) {
	f.T.Helper()
	_, err := engineparts.Of(f.Engine).Store.UpdateEndpoint(f.T.Context(), storage.EndpointChange{ID: id, Change: func(ep *surehook.Endpoint) error {
		ep.Enabled = false
		ep.DisabledReason = reason
		return nil
	}})
	f.Check(err)
}
