// Package traefik tests the relay behind a real Traefik.
package traefik

import (
	"bufio"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/surehook/surehook/internal/testkit"
	"github.com/surehook/surehook/internal/testkit/receivertest"
)

const (
	patience = time.Minute
	secret   = "0123456789abcdef0123456789abcdef"

	// wasmObject is what the WASM plugin logs.
	wasmObject = `{"path":"/wasm","query":"id=1%27 <ü> \"\\","action":"block","blocked_rule":"injection/sqli","would_block_rules":[]}`
)

const routes = `http:
  routers:
    site: {rule: 'PathPrefix("/")', priority: 1, service: noop@internal, middlewares: [script, prefix]}
    shop: {rule: 'Path("/wasm")', service: noop@internal, middlewares: [waf]}
    admin: {rule: 'PathPrefix("/admin")', service: noop@internal, middlewares: [login]}
    down: {rule: 'PathPrefix("/down")', service: down}
  services:
    down: {loadBalancer: {servers: [{url: "http://%s"}]}}
  middlewares:
    script: {plugin: {script: {unused: true}}}
    waf: {plugin: {waf: {unused: true}}}
    prefix: {addPrefix: {prefix: /site}}
    login: {basicAuth: {users: ["admin:{SHA}none"]}}
`

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func write(t *testing.T, path, text string) {
	t.Helper()
	must(t, os.MkdirAll(filepath.Dir(path), 0o700))
	must(t, os.WriteFile(path, []byte(text), 0o600))
}

func read(t *testing.T, path string) string {
	t.Helper()
	text, err := os.ReadFile(path)
	must(t, err)
	return string(text)
}

// start runs a program in dir until the test ends, with its output in the file output.
func start(t *testing.T, dir, output, program string, args ...string) {
	t.Helper()
	out, err := os.Create(output)
	must(t, err)
	cmd := exec.CommandContext(t.Context(), program, args...)
	cmd.Dir = dir
	cmd.Stdout = out
	cmd.Stderr = out
	must(t, cmd.Start())
	t.Cleanup(func() {
		_ = cmd.Wait() // killed with the test's context
		_ = out.Close()
		if t.Failed() {
			t.Logf("%s:\n%s", output, regexp.MustCompile(`(?m)^(.{400}).+$`).ReplaceAllString(read(t, output), "$1…"))
		}
	})
}

// proxy is a running Traefik.
type proxy struct {
	t      *testing.T
	addr   string
	dir    string
	output string // the file with its standard output and error
}

func startTraefik(t *testing.T, flags ...string) *proxy {
	t.Helper()
	program := testkit.Program(t, "traefik")
	dir := t.TempDir()
	p := &proxy{t: t, addr: testkit.FreeAddr(t), dir: dir, output: filepath.Join(dir, "output.log")}
	const manifest = "displayName: test\ntype: middleware\nsummary: test\ntestData: {}\n"
	plugins := filepath.Join(dir, "plugins-local/src/example.com")
	write(t, plugins+"/plugin/.traefik.yml", manifest+"import: example.com/plugin\n")
	write(t, plugins+"/plugin/plugin.go", read(t, "testdata/plugin/plugin.go"))
	write(t, plugins+"/waf/.traefik.yml", manifest+"runtime: wasm\n")
	write(t, plugins+"/waf/plugin.wasm", string(wasmPlugin(wasmObject)))
	write(t, dir+"/routes.yml", fmt.Sprintf(routes, testkit.FreeAddr(t)))
	start(t, dir, p.output, program, append([]string{
		"--global.checkNewVersion=false",
		"--global.sendAnonymousUsage=false",
		"--entryPoints.web.address=" + p.addr,
		"--entryPoints.web.forwardedHeaders.insecure=true", // a client's header then starts the access log line
		"--providers.file.filename=routes.yml",
		"--experimental.localPlugins.script.moduleName=example.com/plugin",
		"--experimental.localPlugins.waf.moduleName=example.com/waf",
		"--accessLog.addInternals=true",
		"--accessLog.fields.headers.defaultMode=keep",
	}, flags...)...)
	testkit.WaitFor(t, patience, "Traefik's routes", func() bool { return p.get("/") == http.StatusTeapot })
	return p
}

// get sends a request without escaping anything, and returns its status, or 0.
func (p *proxy) get(target string, headers ...string) int {
	conn, err := new(net.Dialer).DialContext(p.t.Context(), "tcp", p.addr)
	if err != nil {
		return 0
	}
	defer func() { _ = conn.Close() }()
	lines := append([]string{"GET " + target + " HTTP/1.1", "Host: localhost", "Connection: close"}, headers...)
	if _, err := io.WriteString(conn, strings.Join(lines, "\r\n")+"\r\n\r\n"); err != nil {
		return 0
	}
	resp, err := http.ReadResponse(bufio.NewReader(conn), nil)
	if err != nil {
		return 0
	}
	defer func() { _ = resp.Body.Close() }()
	_, _ = io.Copy(io.Discard, conn) // Traefik closes the connection after it has logged the request
	return resp.StatusCode
}

// event is the part of an envelope that these tests compare.
type event struct {
	object, middleware, router, entryPoint string
}

// relay is a running relay with one source and one subscriber.
type relay struct {
	t          *testing.T
	addr       string
	output     string
	subscriber *receivertest.Receiver
}

func startRelay(t *testing.T, log string, allowForgeable bool) *relay {
	t.Helper()
	dir := t.TempDir()
	r := &relay{t: t, addr: testkit.FreeAddr(t), output: filepath.Join(dir, "relay.log"), subscriber: receivertest.New(t, nil)}
	write(t, dir+"/secret", secret)
	write(t, dir+"/relay.yaml", fmt.Sprintf("sources: [{type: log_tail, path: %q, from_beginning: true, allow_forgeable: %t}]\n"+
		"subscribers: [{id: siem, url: %q, secret_file: secret}]\n", log, allowForgeable, r.subscriber.URL))
	start(t, dir, r.output, testkit.Binary(t), "relay", "--config", "relay.yaml", "--listen", r.addr)
	return r
}

// metric returns the first series that starts with prefix, or -1.
func (r *relay) metric(prefix string) int {
	req, err := http.NewRequestWithContext(r.t.Context(), http.MethodGet, "http://"+r.addr+"/metrics", nil)
	must(r.t, err)
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		return -1
	}
	defer func() { _ = resp.Body.Close() }()
	body, err := io.ReadAll(resp.Body)
	must(r.t, err)
	match := regexp.MustCompile(`(?m)^` + regexp.QuoteMeta(prefix) + `.* (\d+)$`).FindSubmatch(body)
	if match == nil {
		return -1
	}
	n, err := strconv.Atoi(string(match[1]))
	must(r.t, err)
	return n
}

// events waits until the relay has read the given number of lines and has delivered their
// events, and returns those after verifying their signatures.
func (r *relay) events(lines int) map[event]int {
	r.t.Helper()
	testkit.WaitFor(r.t, patience, "the relay to read the log", func() bool { return r.metric("pwrelay_source_lines_total") >= lines })
	got := map[event]int{}
	for _, req := range r.subscriber.Wait(r.t, r.metric(`pwrelay_parsed_events_total{result="ok"}`)) {
		mac := hmac.New(sha256.New, []byte(secret))
		mac.Write([]byte(req.Get("X-PurpleWolf-Timestamp") + "." + string(req.Body)))
		if req.Get("X-PurpleWolf-Signature") != "sha256="+hex.EncodeToString(mac.Sum(nil)) {
			r.t.Errorf("wrong signature for %.200s", req.Body)
		}
		var envelope struct {
			Source map[string]string
			Event  json.RawMessage
		}
		must(r.t, json.Unmarshal(req.Body, &envelope))
		source := envelope.Source
		got[event{object: string(envelope.Event), middleware: source["middleware"], router: source["router"], entryPoint: source["entry_point"]}]++
	}
	return got
}
