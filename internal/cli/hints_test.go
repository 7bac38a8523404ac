package cli_test

import (
	"io"
	"net/http"
	"net/http/httptest"
	"runtime"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/engine"
	"github.com/surehook/surehook/internal/cli"
	"github.com/surehook/surehook/internal/cli/kit"
	"github.com/surehook/surehook/internal/testkit/clitest"
)

func TestErrorsSuggestAFix(t *testing.T) {
	withTLS, withoutTLS := httptest.NewTLSServer(http.NotFoundHandler()), httptest.NewServer(http.NotFoundHandler())
	defer withTLS.Close()
	defer withoutTLS.Close()
	const list = "endpoints list --server "
	for _, tc := range []struct {
		name, args, want string
		code             int
	}{
		{"untrusted certificate", list + withTLS.URL, "SSL_CERT_FILE", kit.ExitUnavailable},
		{"wrong host name", list + strings.Replace(withTLS.URL, "127.0.0.1", "localhost", 1), "certificate covers", kit.ExitUnavailable},
		{"HTTP to HTTPS", list + "http://" + withTLS.Listener.Addr().String(), "use https://", kit.ExitUsage},
		{"HTTPS to HTTP", list + "https://" + withoutTLS.Listener.Addr().String(), "use http://", kit.ExitUnavailable},
		{"extra argument", "version no", `unexpected argument "no"`, kit.ExitUsage},
		{"extra argument with a password", "version postgres://u:hunter2@db/app", "unexpected argument at position 1", kit.ExitUsage},
	} {
		t.Run(tc.name, func(t *testing.T) {
			if tc.name == "wrong host name" && runtime.GOOS != "linux" {
				t.Skip("the platform's verifier reports the untrusted CA before the host name")
			}
			var stderr strings.Builder
			code := cli.Main(t.Context(), cli.Env{Args: strings.Fields(tc.args), Environ: []string{"SUREHOOK_KEY=hunter2"}, Stdout: io.Discard, Stderr: &stderr})
			if got := stderr.String(); code != tc.code || !strings.Contains(got, tc.want) || strings.Contains(got, "hunter2") {
				t.Errorf("exit %d with %q; want %d with %q and no secret", code, got, tc.code, tc.want)
			}
		})
	}
}

func TestPublishingDoesNotWaitForAnUnreachableServer(t *testing.T) {
	var requests atomic.Int32
	server := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {
		requests.Add(1)
		panic(http.ErrAbortHandler)
	}))
	defer server.Close()
	args := strings.Fields("events publish --type a.b --data 1 --server " + server.URL)
	code := cli.Main(t.Context(), cli.Env{Args: args, Environ: []string{"SUREHOOK_KEY=key"}, Stdout: io.Discard, Stderr: io.Discard})
	if code != kit.ExitUnavailable || requests.Load() != 1 {
		t.Errorf("exit %d after %d requests, want %d after one", code, requests.Load(), kit.ExitUnavailable)
	}
}

func TestAnEmptySearchSaysWhereElseToLook(t *testing.T) {
	const (
		refusals = "surehook sources refusals shop"
		phrase   = "--tenant ID --search WORD"
		refused  = `{"items":[{"name":"clean","refused_rows":0},{"name":"shop","refused_rows":2}]}`
	)
	for _, tc := range []struct {
		name, events, sources, want string
		args                        []string
	}{
		{"refused rows", "", refused, refusals, []string{"--search", "B-99"}},
		{"no refused rows", "", `{"items":[{"name":"shop","refused_rows":0}]}`, "", []string{"--search", "B-99"}},
		{"a key that may not list sources", "", "", "", []string{"--search", "B-99"}},
		{"a match", `{"id":"B-99"}`, refused, "", []string{"--search", "B-99"}},
		{"no search", "", refused, "", nil},
		{"several words", "", "", phrase, []string{"--search", "acme B-99"}},
		{"several words and a tenant", "", "", "", []string{"--search", "order B-99", "--tenant", "acme"}},
	} {
		answers := map[string]string{"/v1/events": `{"items":[` + tc.events + `]}`}
		if tc.sources != "" {
			answers["/v1/sources"] = tc.sources
		}
		var stderr strings.Builder
		args := append([]string{"events", "list", "--server", cannedServer(t, answers)}, tc.args...)
		if code := cli.Main(t.Context(), cli.Env{Args: args, Environ: []string{"SUREHOOK_KEY=key"}, Stdout: io.Discard, Stderr: &stderr}); code != kit.ExitOK {
			t.Errorf("%s: exit %d, want 0", tc.name, code)
		}
		for _, hint := range []string{refusals, phrase, "clean"} {
			if want := hint == tc.want; strings.Contains(stderr.String(), hint) != want {
				t.Errorf("%s: got %q, want it to contain %q: %t", tc.name, &stderr, hint, want)
			}
		}
	}
}

func TestReprocessingAnOutboxSaysHowToSeeTheResult(t *testing.T) {
	url := cannedServer(t, map[string]string{"/v1/sources/shop/reprocess": `{"retried":2}`})
	stdout, stderr := runAt(t, url, 0, "sources reprocess shop")
	if want := "rows that the source will read again: 2\n"; stdout != want {
		t.Errorf("got %q, want %q", stdout, want)
	}
	if want := "surehook sources refusals shop"; !strings.Contains(stderr, want) {
		t.Errorf("got %q on standard error, want %q in it", stderr, want)
	}
}

func TestAReplayDoesNotAdviseEnablingTheEndpointOfAnEndedSession(t *testing.T) {
	f := clitest.NewApplyFixture(t, "")
	_, err := f.Engine.OpenSession(t.Context(), engine.SessionScope{}, "agent", false, engine.Actor{})
	f.Check(err)
	endpoint, _, err := f.Engine.CreateWebhook(t.Context(), engine.Webhook{Pull: true, Session: "agent"}, engine.Actor{})
	f.Check(err)
	_, err = f.Engine.Publish(t.Context(), surehook.Event{Type: "order.paid", Data: []byte("{}")})
	f.Check(err)
	f.Check(f.API.CloseSession(t.Context(), "agent"))

	const advice = "cannot be enabled again"
	f.Command("dead-letters replay --endpoint "+endpoint.ID, kit.ExitFailed, advice)
	f.Command("endpoints replay --status missed --since 1h "+endpoint.ID, kit.ExitFailed, advice)

	f.Disable(endpoint.ID, surehook.ReasonManual)
	f.Command("dead-letters replay --endpoint "+endpoint.ID, kit.ExitFailed, "endpoints update "+endpoint.ID+" --enable")
}
