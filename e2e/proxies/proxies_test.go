// Package proxies tests deliveries through real egress proxies.
package proxies

import (
	"crypto/ed25519"
	"crypto/rand"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/json"
	"encoding/pem"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/surehook/surehook/client"
	"github.com/surehook/surehook/internal/app"
	"github.com/surehook/surehook/internal/config"
	"github.com/surehook/surehook/internal/testkit"
	"github.com/surehook/surehook/internal/testkit/apptest"
	"github.com/surehook/surehook/internal/testkit/receivertest"
)

const smokescreenVersion = "v0.1.0"

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func writeFile(t *testing.T, content string) string {
	path := filepath.Join(t.TempDir(), "file")
	check(t, os.WriteFile(path, []byte(content), 0o600))
	return path
}

// writeCertificate returns a file with a self-signed certificate for 127.0.0.1 and its key.
func writeCertificate(t *testing.T, name string) string {
	public, private, err := ed25519.GenerateKey(nil)
	check(t, err)
	template := &x509.Certificate{Subject: pkix.Name{CommonName: name}, IPAddresses: []net.IP{{127, 0, 0, 1}},
		NotAfter: time.Now().Add(24 * time.Hour), IsCA: true, BasicConstraintsValid: true}
	der, err := x509.CreateCertificate(rand.Reader, template, template, public, private)
	check(t, err)
	key, err := x509.MarshalPKCS8PrivateKey(private)
	check(t, err)
	return writeFile(t, string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der}))+string(pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: key})))
}

// startProxy runs a program until the test ends, and waits until it listens on addr.
func startProxy(t *testing.T, addr, program string, args ...string) {
	var log testkit.Buffer
	cmd := exec.CommandContext(t.Context(), program, args...)
	cmd.Stdout, cmd.Stderr, cmd.WaitDelay = &log, &log, time.Minute
	cmd.Cancel = func() error { return cmd.Process.Signal(syscall.SIGTERM) } // lets Squid remove its shared memory
	check(t, cmd.Start())
	t.Cleanup(func() {
		_ = cmd.Wait() // it was told to stop
		if t.Failed() {
			t.Logf("the proxy's log:\n%s", &log)
		}
	})
	testkit.WaitFor(t, 2*time.Minute, "the proxy listens", func() bool {
		conn, err := new(net.Dialer).DialContext(t.Context(), "tcp", addr)
		return err == nil && conn.Close() == nil
	})
}

// sender is a Surehook behind a proxy.
type sender struct {
	t   *testing.T
	api *client.Client
	log testkit.Buffer
}

func startSender(t *testing.T, environ ...string) *sender {
	cfg, err := config.Load(config.Source{Environ: append(environ, "SUREHOOK_ALLOW_NETWORKS=127.0.0.1/32")})
	check(t, err)
	s := &sender{t: t}
	a := apptest.Start(t, cfg, app.Options{Log: &s.log})
	s.api, err = client.New("http://"+a.Addr.String(), a.AdminKey)
	check(t, err)
	return s
}

// attempt sends a test event, and returns the attempt as the API shows it.
func (s *sender) attempt(to *receivertest.Receiver) string {
	endpoint, err := s.api.CreateWebhook(s.t.Context(), client.WebhookInput{Platform: true, URL: to.URL})
	check(s.t, err)
	attempt, err := s.api.TestWebhook(s.t.Context(), endpoint.ID)
	check(s.t, err)
	shown, err := json.Marshal(attempt)
	check(s.t, err)
	return string(shown)
}

func (s *sender) delivers(to *receivertest.Receiver) {
	s.t.Helper()
	if shown := s.attempt(to); len(to.Requests()) != 1 || !strings.Contains(shown, `"succeeded"`) {
		s.t.Errorf("the attempt is %s, and the log has:\n%s", shown, &s.log)
	}
}

// isRefused checks that the attempt has message, and that only the log has reason.
func (s *sender) isRefused(to *receivertest.Receiver, message, reason string) {
	s.t.Helper()
	shown := s.attempt(to)
	logged := testkit.Eventually(time.Minute, func() bool { return strings.Contains(s.log.String(), reason) }) // the log is buffered
	if !logged || !strings.Contains(shown, message) || strings.Contains(shown, reason) {
		s.t.Errorf("want %q in the attempt and %q only in the log; the attempt is %s, and the log has:\n%s", message, reason, shown, &s.log)
	}
}

func port(addr string) string { return addr[strings.LastIndex(addr, ":")+1:] }

const squidBase = `http_port %s
udp_incoming_address 127.0.0.1
dns_nameservers 127.0.0.1
visible_hostname localhost
pinger_enable off
pid_filename none
access_log none
cache_log /dev/null
shutdown_lifetime 0 seconds
`

// squidConfig has Squid's default restriction of CONNECT, and the manual's rule with a
// receiver's port in place of 80. The rule comes last, as it does in conf.d.
const squidConfig = squidBase + `
acl SSL_ports port 443
http_access deny CONNECT !SSL_ports
http_access allow localhost
http_access deny all

acl SSL_ports port %s
`

func TestSquidTunnelsPlainHTTPOnlyToListedPorts(t *testing.T) {
	squid := testkit.Program(t, "squid", "/usr/sbin/squid")
	addr, listed, unlisted := testkit.FreeAddr(t), receivertest.New(t, nil), receivertest.New(t, nil)
	startProxy(t, addr, squid, "-N", "-d1", "-n", "surehook"+port(addr), "-f", writeFile(t, fmt.Sprintf(squidConfig, addr, port(listed.URL))))
	s := startSender(t, "SUREHOOK_EGRESS_PROXY=http://"+addr)
	s.delivers(listed)
	s.isRefused(unlisted, "the proxy refused the tunnel with 403", "ERR_ACCESS_DENIED")
}

// squidLoginConfig takes a rule that comes before the login. Its helper accepts any password.
const squidLoginConfig = squidBase + `
auth_param basic program /usr/lib/squid/basic_fake_auth
acl login proxy_auth REQUIRED
acl allowlist dst -n 127.0.0.1
%s
http_access allow login
http_access deny all
`

func TestSquidsDemandForALoginUsesNoAttempt(t *testing.T) {
	squid := testkit.Program(t, "squid", "/usr/sbin/squid")
	for name, rule := range map[string]string{"login first": "", "allowlist first": "http_access deny !allowlist"} {
		t.Run(name, func(t *testing.T) {
			addr := testkit.FreeAddr(t)
			startProxy(t, addr, squid, "-N", "-d1", "-n", "surehook"+port(addr), "-f", writeFile(t, fmt.Sprintf(squidLoginConfig, addr, rule)))
			startSender(t, "SUREHOOK_EGRESS_PROXY=http://user:password@"+addr).delivers(receivertest.New(t, nil))

			s := startSender(t, "SUREHOOK_EGRESS_PROXY=http://"+addr)
			endpoint, err := s.api.CreateWebhook(t.Context(), client.WebhookInput{Platform: true, URL: receivertest.New(t, nil).URL})
			check(t, err)
			_, err = s.api.Publish(t.Context(), client.Event{Type: "a.b", Data: json.RawMessage(`{}`)})
			check(t, err)
			testkit.WaitFor(t, time.Minute, "the problem in the log", func() bool { return strings.Contains(s.log.String(), "the egress proxy refuses the login") })
			endpoint, err = s.api.Webhook(t.Context(), endpoint.ID)
			check(t, err)
			if n := endpoint.ConsecutiveFailures; n != 0 {
				t.Errorf("the endpoint has %d failures, want none", n)
			}
		})
	}
}

func installSmokescreen(t *testing.T) string {
	testkit.Needs(t, "the network")
	return filepath.Join(testkit.Cached(t, "smokescreen-"+smokescreenVersion, nil, func(dir string) {
		cmd := exec.CommandContext(t.Context(), "go", "install", "github.com/stripe/smokescreen@"+smokescreenVersion)
		cmd.Env = append(os.Environ(), "GOBIN="+dir)
		if out, err := cmd.CombinedOutput(); err != nil {
			t.Fatalf("installing Smokescreen: %v\n%s", err, out)
		}
	}), "smokescreen")
}

// smokescreenACL admits only the client whose certificate has the common name surehook.
const smokescreenACL = `version: v1
services:
  - {name: surehook, project: test, action: open}
default: {project: test, action: enforce}
`

func TestSmokescreenIdentifiesTheSenderByItsCertificate(t *testing.T) {
	smokescreen := installSmokescreen(t)
	addr, allowed, denied := testkit.FreeAddr(t), receivertest.New(t, nil), receivertest.New(t, nil)
	proxy, known, other := writeCertificate(t, "proxy"), writeCertificate(t, "surehook"), writeCertificate(t, "other")
	startProxy(t, addr, smokescreen, "--listen-ip", "127.0.0.1", "--listen-port", port(addr), "--egress-acl-file", writeFile(t, smokescreenACL),
		"--allow-address", "127.0.0.1:"+port(allowed.URL), "--tls-server-bundle-file", proxy, "--tls-client-ca-file", known, "--tls-client-ca-file", other)
	presenting := func(certificate string) *sender {
		return startSender(t, "SUREHOOK_EGRESS_PROXY=https://"+addr, "SUREHOOK_CA_FILE="+proxy,
			"SUREHOOK_EGRESS_PROXY_CERT="+certificate, "SUREHOOK_EGRESS_PROXY_KEY="+certificate)
	}
	const refused = "the proxy refused the tunnel with 407"
	s := presenting(known)
	s.delivers(allowed)
	s.isRefused(denied, refused, "Deny: Not Global Unicast")
	presenting(other).isRefused(allowed, refused, "default rule policy used")
	presenting(writeCertificate(t, "surehook")).isRefused(allowed, "TLS with the proxy failed", "unknown certificate authority")
}
