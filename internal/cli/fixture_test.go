package cli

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
	"github.com/surehook/surehook/internal/core/engineparts"
	"github.com/surehook/surehook/internal/core/storage"
	"github.com/surehook/surehook/internal/server/api"
	"github.com/surehook/surehook/internal/testkit/enginetest"
)

// importFixture is a server with the custom profiles old and corrected.
type importFixture struct {
	t      testing.TB
	engine *engine.Engine
	url    string
	key    string
	api    *client.Client
}

func newImportFixture(t testing.TB, dsn string) *importFixture {
	f := &importFixture{t: t, engine: enginetest.Start(t, engine.Options{Store: enginetest.Open(t, dsn), AllowNetworks: enginetest.Loopback()})}
	server := httptest.NewServer(api.New(api.Options{Engine: f.engine, Version: "test"}))
	t.Cleanup(server.Close)
	f.url = server.URL
	var err error
	f.key, _, err = api.EnsureAdminKey(t.Context(), f.engine, "")
	f.check(err)
	f.api, err = client.New(f.url, f.key)
	f.check(err)
	for _, name := range []string{"old", "corrected"} {
		definition := surehook.ProfileDefinition{Signatures: []surehook.ProfileSignature{{Header: "X-" + name}}}
		_, err := f.engine.PutProfile(t.Context(), name, definition, nil, engine.Actor{})
		f.check(err)
	}
	return f
}

func (f *importFixture) check(err error) {
	f.t.Helper()
	if err != nil {
		f.t.Fatal(err)
	}
}

// run imports a file, and checks the exit code and that the output has each wanted text. Every
// secret in these tests contains HUSH.
func (f *importFixture) run(file, flags string, code int, want ...string) (stdout string) {
	f.t.Helper()
	var out, errs bytes.Buffer
	got := Main(f.t.Context(), Env{Args: strings.Fields("webhooks import - " + flags), Stdin: strings.NewReader(file), Stdout: &out, Stderr: &errs,
		Environ: []string{"SUREHOOK_URL=" + f.url, "SUREHOOK_KEY=" + f.key}})
	all := out.String() + errs.String()
	if got != code || strings.Contains(all, "HUSH") || slices.ContainsFunc(want, func(text string) bool { return !strings.Contains(all, text) }) {
		f.t.Fatalf("%s: want exit code %d and %q, got %d and\n%s", flags, code, want, got, all)
	}
	return out.String()
}

func (f *importFixture) endpoint(tenant, uid string) *surehook.Endpoint {
	f.t.Helper()
	found, err := engineparts.Of(f.engine).Capabilities.EndpointBatches.Find(f.t.Context(), []storage.EndpointName{{Tenant: tenant, UID: uid}})
	f.check(err)
	return found[0]
}

// applyFixture runs commands against a server, with the variable SECRET.
type applyFixture struct {
	*importFixture
	path   string
	secret string
}

func newApplyFixture(t *testing.T, dsn string) *applyFixture {
	return &applyFixture{importFixture: newImportFixture(t, dsn), path: filepath.Join(t.TempDir(), "file.yaml")}
}

// command checks the exit code, and that the output has each wanted text but not the secret.
func (f *applyFixture) command(args string, code int, want ...string) (stdout, stderr string) {
	f.t.Helper()
	var out, errs bytes.Buffer
	got := Main(f.t.Context(), Env{Args: strings.Fields(args), Stdout: &out, Stderr: &errs,
		Environ: []string{"SUREHOOK_URL=" + f.url, "SUREHOOK_KEY=" + f.key, "SECRET=" + f.secret}})
	all := out.String() + errs.String()
	leaked := f.secret != "" && strings.Contains(all, f.secret)
	if got != code || leaked || slices.ContainsFunc(want, func(text string) bool { return !strings.Contains(all, text) }) {
		f.t.Fatalf("%s: want exit code %d and %q, got %d and\n%s", args, code, want, got, all)
	}
	return out.String(), errs.String()
}

func (f *applyFixture) apply(file, flags string, code int, want ...string) (stderr string) {
	f.t.Helper()
	f.check(os.WriteFile(f.path, []byte(file), 0o600))
	_, stderr = f.command("apply -f "+f.path+" "+flags, code, want...)
	return stderr
}

func (f *applyFixture) disable(id, reason string) {
	f.t.Helper()
	_, err := f.engine.Store().UpdateEndpoint(f.t.Context(), id, func(ep *surehook.Endpoint) error {
		ep.Enabled = false
		ep.DisabledReason = reason
		return nil
	}, nil)
	f.check(err)
}
