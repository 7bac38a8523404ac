package receiverauth

import (
	"context"
	"crypto/ed25519"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/json"
	"encoding/pem"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"os"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/engine"
	"github.com/surehook/surehook/internal/testkit/enginetest"
	"github.com/surehook/surehook/internal/testkit/pgserver"
	"github.com/surehook/surehook/internal/testkit/receivertest"
)

func TestMain(m *testing.M) { os.Exit(pgserver.Main(m)) }

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func equal[T comparable](t *testing.T, what string, got, want T) {
	t.Helper()
	if got != want {
		t.Fatalf("%s: got %v, want %v", what, got, want)
	}
}

func refused(t *testing.T, err error, path string) {
	t.Helper()
	if text, _ := json.Marshal(err); !strings.Contains(string(text), strconv.Quote(path)) {
		t.Errorf("got %v, want an error about %s", err, path)
	}
}

// localNames resolves every name to this machine. blocked.example.com gets an
// address outside the allowed network.
type localNames struct{}

func (localNames) LookupNetIP(_ context.Context, network, host string) ([]netip.Addr, error) {
	switch {
	case network == "ip6":
		return nil, nil
	case strings.HasPrefix(host, "blocked."):
		return []netip.Addr{netip.MustParseAddr("127.0.0.2")}, nil
	}
	return []netip.Addr{netip.MustParseAddr("127.0.0.1")}, nil
}

type harness struct {
	*engine.Engine
	t     *testing.T
	tries chan engine.Try
}

func start(t *testing.T, opt engine.Options) harness {
	tries := make(chan engine.Try, 1000)
	opt.AllowNetworks, opt.Resolver = []netip.Prefix{netip.MustParsePrefix("127.0.0.1/32")}, localNames{}
	opt.Observe = func(try engine.Try) { tries <- try }
	return harness{enginetest.Start(t, opt), t, tries}
}

func (h harness) create(url string, c surehook.Credentials) string {
	h.t.Helper()
	ep, _, err := h.CreateWebhook(h.t.Context(), engine.Webhook{Platform: true, URL: url, Credentials: c}, engine.Actor{})
	check(h.t, err)
	return ep.ID
}

func (h harness) update(id string, p engine.Patch) error {
	_, err := h.UpdateWebhook(h.t.Context(), id, p, engine.Actor{})
	return err
}

// test sends a test delivery and checks its outcome.
func (h harness) test(id string, want surehook.Code) engine.Try {
	h.t.Helper()
	a, err := h.TestWebhook(h.t.Context(), id, engine.Actor{})
	check(h.t, err)
	equal(h.t, "outcome with message "+a.Error, a.Code, want)
	return <-h.tries
}

// deliver publishes n events and checks the decisions of the next n attempts.
func (h harness) deliver(n int, want surehook.Decision) {
	h.t.Helper()
	for range n {
		_, err := h.Publish(h.t.Context(), surehook.Event{Type: "order.paid", Data: []byte(`{}`)})
		check(h.t, err)
	}
	for range n {
		select {
		case try := <-h.tries:
			equal(h.t, "decision with message "+try.Attempt.Error, try.Decision, want)
		case <-time.After(time.Minute):
			h.t.Fatal("no attempt was made")
		}
	}
}

func answering(t *testing.T, a receivertest.Answer) *receivertest.Receiver {
	return receivertest.New(t, func(int, receivertest.Request) receivertest.Answer { return a })
}

func oauth(tokenURL string) surehook.Credentials {
	return surehook.Credentials{OAuth2: &surehook.OAuth2{TokenURL: tokenURL, ClientID: "client", ClientSecret: "planted-secret", Scopes: []string{"a", "b"}, Audience: "api"}}
}

func certificate(t *testing.T, name string, validFor time.Duration, ca string) *surehook.ClientTLS {
	public, private, err := ed25519.GenerateKey(nil)
	check(t, err)
	template := &x509.Certificate{Subject: pkix.Name{CommonName: name}, NotAfter: time.Now().Add(validFor)}
	der, err := x509.CreateCertificate(rand.Reader, template, template, public, private)
	check(t, err)
	key, err := x509.MarshalPKCS8PrivateKey(private)
	check(t, err)
	return &surehook.ClientTLS{Certificate: encodePEM("CERTIFICATE", der), PrivateKey: encodePEM("PRIVATE KEY", key), CA: ca}
}

func encodePEM(kind string, der []byte) string {
	return string(pem.EncodeToMemory(&pem.Block{Type: kind, Bytes: der}))
}

func serveTLS(t *testing.T, http2 bool, handler http.HandlerFunc) (url, ca string) {
	s := httptest.NewUnstartedServer(handler)
	s.EnableHTTP2, s.TLS = http2, &tls.Config{ClientAuth: tls.RequestClientCert}
	s.Config.Protocols = new(http.Protocols) // only one, because the client prefers HTTP/1.1
	s.Config.Protocols.SetHTTP1(!http2)
	s.Config.Protocols.SetHTTP2(http2)
	s.Config.ErrorLog = slog.NewLogLogger(slog.DiscardHandler, slog.LevelError)
	s.StartTLS()
	t.Cleanup(s.Close)
	return s.URL, encodePEM("CERTIFICATE", s.Certificate().Raw)
}
