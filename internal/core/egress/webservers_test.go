package egress

import (
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/testkit"
)

// Both servers offer HTTP/2 and pass requests to a Go handler. They run as a single
// process in the foreground, which needs no privileges and keeps its user.
const nginxConfig = `
daemon off;
master_process off;
pid {dir}/pid;
error_log stderr;
events {}
http {
	access_log off;
	client_body_temp_path {dir};
	proxy_temp_path {dir};
	fastcgi_temp_path {dir};
	uwsgi_temp_path {dir};
	scgi_temp_path {dir};
	server {
		listen {listen} ssl http2;
		ssl_certificate {dir}/server.pem;
		ssl_certificate_key {dir}/server.pem;
		location / { proxy_pass {backend}; }
		{extra}
	}
}`

const apacheConfig = `
ServerName hooks.example.com
DefaultRuntimeDir {dir}
PidFile {dir}/pid
ErrorLog {dir}/error.log
LoadModule mpm_event_module {modules}/mod_mpm_event.so
<IfModule !unixd_module>
LoadModule unixd_module {modules}/mod_unixd.so
</IfModule>
LoadModule authz_core_module {modules}/mod_authz_core.so
LoadModule ssl_module {modules}/mod_ssl.so
LoadModule http2_module {modules}/mod_http2.so
LoadModule proxy_module {modules}/mod_proxy.so
LoadModule proxy_http_module {modules}/mod_proxy_http.so
User #65534
Group #65534
ThreadsPerChild 64
MaxRequestWorkers 64
Listen {listen}
Protocols h2 http/1.1
SSLEngine on
SSLCertificateFile {dir}/server.pem
ProxyPass / {backend}/ disablereuse=on
{extra}
`

// webServer is a real web server. Its client reaches it through a gateway.
type webServer struct {
	client  *Client
	gateway *gateway
	handled atomic.Int32
}

func startNginx(t *testing.T, extra string, h http.HandlerFunc) *webServer {
	program := testkit.Program(t, "nginx", "/usr/sbin/nginx")
	return startWebServer(t, nginxConfig, extra, h, program, "-e", "stderr", "-c")
}

func startApache(t *testing.T, extra string, h http.HandlerFunc) *webServer {
	program := testkit.Program(t, "apache2", "/usr/sbin/apache2", "httpd", "/usr/sbin/httpd")
	config := strings.ReplaceAll(apacheConfig, "{modules}", apacheModules(t, program))
	return startWebServer(t, config, extra, h, program, "-X", "-f")
}

// apacheModules returns the directory of the modules that were installed with program.
func apacheModules(t *testing.T, program string) string {
	t.Helper()
	prefix := filepath.Dir(filepath.Dir(program))
	// These are the layouts of Debian, Homebrew, macOS and Fedora.
	for _, layout := range []string{"lib/apache2/modules", "lib/httpd/modules", "libexec/apache2", "lib64/httpd/modules"} {
		dir := filepath.Join(prefix, layout)
		if _, err := os.Stat(filepath.Join(dir, "mod_ssl.so")); err == nil {
			return dir
		}
	}
	t.Fatalf("found no mod_ssl.so for %s under %s", program, prefix)
	return ""
}

// startWebServer runs command with the path of the configuration as its last argument.
func startWebServer(t *testing.T, config, extra string, h http.HandlerFunc, command ...string) *webServer {
	t.Helper()
	s := &webServer{}
	backend := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		s.handled.Add(1)
		h(w, r)
	}))
	t.Cleanup(backend.Close)
	ca := newAuthority(t)
	dir := t.TempDir()
	listen := testkit.FreeAddr(t)
	config = strings.NewReplacer("{dir}", dir, "{listen}", listen, "{backend}", backend.URL, "{extra}", extra).Replace(config)
	writeFile(t, filepath.Join(dir, "server.conf"), []byte(config))
	writeFile(t, filepath.Join(dir, "server.pem"), serverPEM(t, ca))

	cmd := exec.CommandContext(t.Context(), command[0], append(command[1:], filepath.Join(dir, "server.conf"))...)
	var output testkit.Buffer
	cmd.Stderr = &output
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		_ = cmd.Wait() // the end of the test has killed it
		if t.Failed() {
			errorLog, _ := os.ReadFile(filepath.Join(dir, "error.log"))
			t.Logf("%s%s", output.String(), errorLog)
		}
	})
	// Both servers write this file once they listen.
	testkit.WaitFor(t, patience, "the web server to start", func() bool {
		_, err := os.Stat(filepath.Join(dir, "pid"))
		return err == nil
	})
	s.gateway = newGateway(t, listen)
	cfg := Config{RootCAs: ca.pool, Resolver: resolving("hooks.example.com", pub4), DNSCache: time.Hour}
	s.client, _ = routed(t, cfg, map[string]netip.AddrPort{pub4: s.gateway.addr()})
	return s
}

func writeFile(t *testing.T, path string, content []byte) {
	t.Helper()
	if err := os.WriteFile(path, content, 0o600); err != nil {
		t.Fatal(err)
	}
}

func serverPEM(t *testing.T, ca *authority) []byte {
	t.Helper()
	cert := ca.issue(t, time.Now().Add(time.Hour), "hooks.example.com")
	key, err := x509.MarshalPKCS8PrivateKey(cert.PrivateKey)
	if err != nil {
		t.Fatal(err)
	}
	return append(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: cert.Certificate[0]}),
		pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: key})...)
}

// gateway forwards TCP connections. When the server closes one, the client learns of
// it only after its next write, as if the close and a request had crossed on the network.
type gateway struct {
	*receiver
	deadUpTo     atomic.Int32 // connections up to this number lose the client's bytes
	discarded    atomic.Int32 // connections that lost bytes
	serverClosed atomic.Int32
}

func newGateway(t *testing.T, server string) *gateway {
	g := &gateway{}
	g.receiver = newReceiver(t, nil, func(p *peer) {
		upstream, err := net.Dial("tcp", server)
		if err != nil {
			t.Error(err)
			return
		}
		g.forward(p, upstream)
	})
	return g
}

func (g *gateway) forward(client *peer, server net.Conn) {
	var wg sync.WaitGroup
	defer wg.Wait()
	defer func() { _ = server.Close() }()
	closed := make(chan struct{})
	wg.Go(func() {
		copyUntilAlert(client, server)
		close(closed)
		g.serverClosed.Add(1)
	})
	buf := make([]byte, 32<<10)
	for {
		n, err := client.Read(buf)
		if err != nil {
			return
		}
		if client.nr <= int(g.deadUpTo.Load()) {
			g.discarded.Add(1)
			_, _ = io.Copy(io.Discard, client)
			return
		}
		select {
		case <-closed:
			return
		default:
			_, _ = server.Write(buf[:n])
		}
	}
}

// copyUntilAlert copies TLS records up to the end or the alert that announces it.
// Only TLS 1.2 shows which record that is.
func copyUntilAlert(to io.Writer, from io.Reader) {
	const alertRecord = 21
	var header [5]byte
	for {
		if _, err := io.ReadFull(from, header[:]); err != nil {
			return
		}
		if header[0] == alertRecord {
			return
		}
		_, _ = to.Write(header[:])
		_, _ = io.CopyN(to, from, int64(header[3])<<8|int64(header[4]))
	}
}

func accept(http.ResponseWriter, *http.Request) {}

// Apache runs only six streams of an HTTP/2 connection at first.
func TestApacheRunsSlowRequestsConcurrently(t *testing.T) {
	const slow = 40
	var running atomic.Int32
	release := make(chan struct{})
	s := startApache(t, "", func(_ http.ResponseWriter, r *http.Request) {
		if r.URL.Path != "/slow" {
			return
		}
		running.Add(1)
		select {
		case <-release:
		case <-r.Context().Done():
		}
	})
	want(t, post(t, s.client, hooks, "{}"), "", "")
	var wg sync.WaitGroup
	defer wg.Wait()
	defer close(release)
	wg.Go(func() {
		inParallel(t, slow, func() Result { return post(t, s.client, "https://hooks.example.com/slow", "{}") })
	})
	testkit.WaitFor(t, patience, "all slow requests to run at once", func() bool { return running.Load() == slow })
	want(t, post(t, s.client, hooks, "{}"), "", "")
	if n := s.handled.Load(); n != slow+2 {
		t.Errorf("%d requests were handled", n)
	}
}

// With this setting, nginx refuses a body until the client has acknowledged its HTTP/2 settings.
func TestNginxWithASmallHTTP2Window(t *testing.T) {
	const requests = 20
	for proto, restriction := range map[string]string{
		protoHTTP11: "",
		"HTTP/2.0":  `if ($server_protocol != "HTTP/2.0") { return 505; }`,
	} {
		t.Run(proto, func(t *testing.T) {
			s := startNginx(t, "http2_body_preread_size 16k;"+restriction, accept)
			inParallel(t, requests, func() Result {
				res := post(t, s.client, hooks, "{}")
				if res.Proto != proto {
					t.Errorf("used %q", res.Proto)
				}
				return res
			})
			if n := s.handled.Load(); n != requests {
				t.Errorf("%d requests were handled", n)
			}
		})
	}
}

func TestDeadConnectionToNginxCostsOneRequest(t *testing.T) {
	const later = 20
	s := startNginx(t, "", accept)
	want(t, post(t, s.client, hooks, "{}"), "", "")
	s.gateway.deadUpTo.Store(s.gateway.conns.Load())
	stall(t, s.client, nil)
	testkit.WaitFor(t, patience, "a request to be lost", func() bool { return s.gateway.discarded.Load() == 1 })
	inParallel(t, later, func() Result { return post(t, s.client, hooks, "{}") })
	if n := s.handled.Load(); n != 1+later {
		t.Errorf("%d requests were handled", n)
	}
}

func TestRequestMeetsTheIdleCloseOfAWebServer(t *testing.T) {
	for name, start := range map[string]func(*testing.T) *webServer{
		"nginx": func(t *testing.T) *webServer {
			return startNginx(t, "ssl_protocols TLSv1.2; keepalive_timeout 50ms;", accept)
		},
		"Apache": func(t *testing.T) *webServer {
			return startApache(t, "SSLProtocol TLSv1.2\nKeepAliveTimeout 50ms", accept)
		},
	} {
		t.Run(name, func(t *testing.T) {
			s := start(t)
			awaitClose := func(n int32) {
				testkit.WaitFor(t, patience, fmt.Sprint("idle close ", n), func() bool { return s.gateway.serverClosed.Load() == n })
			}
			want(t, post(t, s.client, hooks, "{}"), "", "")
			awaitClose(1)
			want(t, postResending(t, s.client, hooks), "", "")
			awaitClose(2)
			want(t, post(t, s.client, hooks, "{}"), surehook.Connect, "closed the connection before responding")
			if n := s.handled.Load(); n != 2 {
				t.Errorf("%d requests were handled", n)
			}
		})
	}
}
