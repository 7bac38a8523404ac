package app

import (
	"context"
	"log/slog"
	"net"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"os"
	"path/filepath"
	"sync/atomic"
	"testing"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/engine"
	"github.com/surehook/surehook/internal/config"
	relayconfig "github.com/surehook/surehook/internal/relay/config"
)

type loopback struct{}

func (loopback) LookupNetIP(context.Context, string, string) ([]netip.Addr, error) {
	return []netip.Addr{netip.MustParseAddr("127.0.0.1")}, nil
}

// public_addresses_only holds where it matters, at the sending: a public name that
// leads inside isn't even connected to. Without it the same file is.
func TestRelayPublicAddressesOnly(t *testing.T) {
	// The receiver's certificate is not trusted.
	for only, want := range map[string]surehook.Code{"true": surehook.SSRFBlocked, "false": surehook.TLS} {
		var opened atomic.Int32
		r := httptest.NewUnstartedServer(http.NotFoundHandler())
		r.Config.ErrorLog = slog.NewLogLogger(slog.DiscardHandler, slog.LevelError)
		r.Config.ConnContext = func(ctx context.Context, _ net.Conn) context.Context {
			opened.Add(1)
			return ctx
		}
		r.StartTLS()
		t.Cleanup(r.Close)
		dir := t.TempDir()
		log := filepath.Join(dir, "access.log")
		if err := os.WriteFile(log, []byte(`INF {"action":"block","would_block_rules":[]}`+"\n"), 0o600); err != nil {
			t.Fatal(err)
		}
		addr := netip.MustParseAddrPort(r.Listener.Addr().String())
		file, err := relayconfig.Parse("r.yaml", []byte("sources: [{type: log_tail, path: "+log+", from_beginning: true}]\nrelay: {public_addresses_only: "+only+
			"}\nsubscribers: [{id: siem, url: 'https://siem.example.com:"+addr.String()[len("127.0.0.1:"):]+"/', secret_env: S, timeout_ms: 60000}]\n"), func(string) (string, bool) { return "s", true })
		if err != nil {
			t.Fatal(err)
		}
		cfg := config.Default()
		cfg.Listen, cfg.Data = "127.0.0.1:0", filepath.Join(dir, "data")
		tries := make(chan engine.Try, 100)
		a, err := Start(t.Context(), cfg, Options{Observe: func(t engine.Try) {
			select {
			case tries <- t:
			default:
			}
		}, Engine: func(o *engine.Options) { o.Resolver = loopback{} }, Relay: &Relay{Config: file, Env: func(string) (string, bool) { return "s", true }}})
		if err != nil {
			t.Fatal(err)
		}
		if try := <-tries; try.Attempt.Code != want || try.Decision != surehook.DecisionRetry {
			t.Errorf("public_addresses_only %s: %s, %v, want %s, to be tried again", only, try.Attempt.Code, try.Decision, want)
		}
		if n := opened.Load(); (only == "true") != (n == 0) {
			t.Errorf("public_addresses_only %s: %d connections to an address inside", only, n)
		}
		if err := a.Stop(t.Context()); err != nil {
			t.Error(err)
		}
	}
}
