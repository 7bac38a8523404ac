//go:build unix

package app

import (
	"bytes"
	"context"
	"crypto/ed25519"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/json"
	"encoding/pem"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/coreos/go-oidc/v3/oidc"

	"github.com/surehook/surehook/internal/config"
	"github.com/surehook/surehook/internal/testkit"
)

// writeCertificate writes a self-signed certificate and its key to one file.
func writeCertificate(t *testing.T, path, name string, trusted *x509.CertPool) {
	writeCertificateUntil(t, path, name, trusted, time.Now().Add(time.Hour))
}

func writeCertificateUntil(t *testing.T, path, name string, trusted *x509.CertPool, expiry time.Time) {
	public, private, err := ed25519.GenerateKey(rand.Reader)
	requireNoError(t, err)
	template := &x509.Certificate{Subject: pkix.Name{CommonName: name}, IPAddresses: []net.IP{{127, 0, 0, 1}},
		NotBefore: time.Now().Add(-time.Hour), NotAfter: expiry}
	der, err := x509.CreateCertificate(rand.Reader, template, template, public, private)
	requireNoError(t, err)
	key, err := x509.MarshalPKCS8PrivateKey(private)
	requireNoError(t, err)
	content := append(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der}), pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: key})...)
	trusted.AppendCertsFromPEM(content)
	requireNoError(t, os.WriteFile(path, content, 0o600))
}

// certificateEcho rejects each request with the client certificate's name as the body.
func certificateEcho(t *testing.T) *httptest.Server {
	receiver := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Connection", "close")
		w.WriteHeader(http.StatusBadRequest)
		_, _ = io.WriteString(w, r.TLS.PeerCertificates[0].Subject.CommonName)
	}))
	receiver.TLS = &tls.Config{ClientAuth: tls.RequireAnyClientCert, MinVersion: tls.VersionTLS12}
	receiver.StartTLS()
	t.Cleanup(receiver.Close)
	return receiver
}

func TestReplacedTLSFilesAreUsedAndUnusableOnesIgnored(t *testing.T) {
	dir, trusted, receiver := t.TempDir(), x509.NewCertPool(), certificateEcho(t)
	pair := filepath.Join(dir, "pair.pem")
	cfg := config.Default()
	cfg.Data, cfg.Listen, cfg.AllowNetworks, cfg.TestRate = dir, "127.0.0.1:0", []netip.Prefix{netip.MustParsePrefix("127.0.0.0/8")}, 0
	cfg.TLSCert, cfg.TLSKey, cfg.ClientCert, cfg.ClientKey, cfg.CAFile = pair, pair, pair, pair, filepath.Join(dir, "ca.pem")
	writeCertificate(t, pair, "first", trusted)
	writeCertificate(t, cfg.CAFile, "unrelated", trusted)
	log, err := os.Create(filepath.Join(dir, "log"))
	requireNoError(t, err)
	defer log.Close()
	a, err := Start(t.Context(), cfg, Options{Log: log})
	requireNoError(t, err)
	defer func() { requireNoError(t, a.Stop(context.Background())) }()

	client := &http.Client{Transport: &http.Transport{DisableKeepAlives: true, TLSClientConfig: &tls.Config{RootCAs: trusted, MinVersion: tls.VersionTLS12}}}
	post := func(path, body string) (out struct{ ID, Error, Response, Server string }) {
		req, err := http.NewRequestWithContext(t.Context(), http.MethodPost, "https://"+a.Addr.String()+path, strings.NewReader(body))
		requireNoError(t, err)
		req.Header = http.Header{"Authorization": {"Bearer " + a.AdminKey}, "Content-Type": {"application/json"}}
		resp, err := client.Do(req)
		requireNoError(t, err)
		defer resp.Body.Close()
		requireNoError(t, json.NewDecoder(resp.Body).Decode(&out))
		out.Server = resp.TLS.PeerCertificates[0].Subject.CommonName
		return out
	}
	test := "/v1/webhooks/" + post("/v1/webhooks", `{"platform":true,"url":"`+receiver.URL+`"}`).ID + "/test"
	presents := func(name string) func() bool {
		return func() bool { got := post(test, ""); return got.Server == name && got.Response == name }
	}
	if got := post(test, ""); got.Error != "tls" {
		t.Fatalf("an untrusted receiver: %+v", got)
	}
	requireNoError(t, os.WriteFile(cfg.CAFile, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: receiver.Certificate().Raw}), 0o600))
	testkit.WaitFor(t, time.Minute, "the new CA is trusted", presents("first"))

	writeCertificate(t, pair, "second", trusted)
	requireNoError(t, syscall.Kill(os.Getpid(), syscall.SIGHUP))
	testkit.WaitFor(t, time.Minute, "the new certificate is presented", presents("second"))

	requireNoError(t, os.WriteFile(pair, []byte("damaged"), 0o600))
	requireNoError(t, syscall.Kill(os.Getpid(), syscall.SIGHUP))
	testkit.WaitFor(t, time.Minute, "the failure is logged", func() bool {
		logged, _ := os.ReadFile(log.Name())
		return bytes.Contains(logged, []byte("tls-cert: ")) && bytes.Contains(logged, []byte("client-cert: "))
	})
	writeCertificateUntil(t, pair, "expired", trusted, time.Now().Add(-time.Minute))
	requireNoError(t, syscall.Kill(os.Getpid(), syscall.SIGHUP))
	testkit.WaitFor(t, time.Minute, "both uses of the expired certificate are refused", func() bool {
		logged, _ := os.ReadFile(log.Name())
		return bytes.Count(logged, []byte(" expired at ")) >= 2
	})
	if !presents("second")() {
		t.Error("the previous certificate is no longer in use")
	}
}

func TestOIDCSignInFollowsTheCAFile(t *testing.T) {
	provider := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		issuer := "https://" + r.Host
		w.Header().Set("Content-Type", "application/json")
		_ = json.NewEncoder(w).Encode(map[string]string{"issuer": issuer, "authorization_endpoint": issuer + "/auth", "token_endpoint": issuer + "/token", "jwks_uri": issuer + "/keys"})
	}))
	defer provider.Close()
	cfg := config.Default()
	cfg.Data, cfg.Listen, cfg.CAFile = t.TempDir(), "127.0.0.1:0", filepath.Join(t.TempDir(), "ca.pem")
	writeCertificate(t, cfg.CAFile, "unrelated", x509.NewCertPool())
	a, err := Start(t.Context(), cfg, Options{Log: io.Discard})
	requireNoError(t, err)
	defer func() { requireNoError(t, a.Stop(context.Background())) }()
	cfg.OIDCIssuer = provider.URL
	login, _, err := a.oidcLogin(cfg)
	requireNoError(t, err)
	discovers := func() bool {
		_, err := oidc.NewProvider(oidc.ClientContext(t.Context(), login.Client), login.Issuer)
		return err == nil
	}
	if discovers() {
		t.Fatal("an unknown authority is trusted")
	}
	requireNoError(t, os.WriteFile(cfg.CAFile, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: provider.Certificate().Raw}), 0o600))
	requireNoError(t, syscall.Kill(os.Getpid(), syscall.SIGHUP))
	testkit.WaitFor(t, time.Minute, "the provider is trusted", discovers)
}

func TestSessionCookiesAreSecureOverTLS(t *testing.T) {
	pair, trusted := filepath.Join(t.TempDir(), "pair.pem"), x509.NewCertPool()
	writeCertificate(t, pair, "server", trusted)
	cfg := config.Default()
	cfg.Data, cfg.Listen, cfg.TLSCert, cfg.TLSKey = t.TempDir(), "127.0.0.1:0", pair, pair
	a, err := Start(t.Context(), cfg, Options{Log: io.Discard})
	requireNoError(t, err)
	defer func() { requireNoError(t, a.Stop(context.Background())) }()
	req, err := http.NewRequestWithContext(t.Context(), http.MethodPost, "https://"+a.Addr.String()+"/console/login", strings.NewReader(url.Values{"key": {a.AdminKey}}.Encode()))
	requireNoError(t, err)
	req.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	resp, err := (&http.Transport{DisableKeepAlives: true, TLSClientConfig: &tls.Config{RootCAs: trusted, MinVersion: tls.VersionTLS12}}).RoundTrip(req)
	requireNoError(t, err)
	defer resp.Body.Close()
	if cookies := resp.Cookies(); resp.StatusCode != http.StatusSeeOther || len(cookies) == 0 || !cookies[0].Secure {
		t.Errorf("status %d, cookies %v", resp.StatusCode, cookies)
	}
}
