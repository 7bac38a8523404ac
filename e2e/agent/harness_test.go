// Package agent tests what an agent sees of a pull request, through the surehook binary,
// the official TypeScript MCP SDK and the real gh.
package agent

import (
	"bufio"
	"context"
	"encoding/json"
	"io"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"testing"
	"time"

	"github.com/tidwall/gjson"

	"github.com/surehook/surehook/internal/testkit"
	"github.com/surehook/surehook/internal/testkit/nodetest"
	"github.com/surehook/surehook/internal/testkit/pgserver"
)

func TestMain(m *testing.M) { os.Exit(pgserver.Main(m)) }

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// agent has nothing but an MCP connection.
type agent struct {
	t       *testing.T
	calls   io.Writer
	results *bufio.Reader
	cursor  string
}

// installHost returns the path of host.mjs, beside the SDK.
func installHost(t *testing.T) string {
	npm := testkit.Program(t, "npm")
	files, err := filepath.Glob("testdata/*.*")
	check(t, err)
	dir := testkit.Cached(t, "mcp-host", files, func(dir string) {
		check(t, os.CopyFS(dir, os.DirFS("testdata")))
		install := exec.CommandContext(t.Context(), npm, "ci", "--ignore-scripts", "--no-audit", "--no-fund", "--loglevel=error")
		install.Dir = dir
		if out, err := install.CombinedOutput(); err != nil {
			t.Fatalf("npm ci: %v\n%s", err, out)
		}
	})
	return filepath.Join(dir, "host.mjs")
}

// connect starts an agent whose key has the permissions that the manual names.
func connect(t *testing.T, node *nodetest.Node, transport string) *agent {
	key := node.Call("POST", "/v1/keys", `{"platform":true,"name":"agent","permissions":["webhooks:manage","events:pull","read"]}`).Get("key").Str
	serverURL := "SUREHOOK_URL=http://" + node.Addr
	target := []string{testkit.Binary(t), "mcp", "--session", "s1"}
	if transport == "http" {
		target = []string{serveHTTP(t, serverURL, target)}
	}
	// The host ends when its input does, and then stops its own child.
	host := exec.CommandContext(context.Background(), testkit.Program(t, "node"), append([]string{installHost(t), transport}, target...)...)
	host.Env = []string{serverURL, "SUREHOOK_KEY=" + key}
	host.Stderr = t.Output()
	calls, err := host.StdinPipe()
	check(t, err)
	results, err := host.StdoutPipe()
	check(t, err)
	check(t, host.Start())
	t.Cleanup(func() {
		check(t, calls.Close())
		check(t, host.Wait())
	})
	return &agent{t: t, calls: calls, results: bufio.NewReader(results)}
}

// serveHTTP runs the MCP server until the test ends, and returns its URL.
func serveHTTP(t *testing.T, serverURL string, command []string) string {
	addr := testkit.FreeAddr(t)
	server := exec.CommandContext(t.Context(), command[0], append(command[1:], "--http", addr)...)
	server.Env = []string{serverURL}
	check(t, server.Start())
	t.Cleanup(func() { _ = server.Wait() }) // killed when the test's context ends
	testkit.WaitFor(t, time.Minute, "the MCP server to listen", func() bool {
		conn, err := net.Dial("tcp", addr)
		return err == nil && conn.Close() == nil
	})
	return "http://" + addr
}

// call returns a tool's structured result, and fails the test if the tool does.
func (a *agent) call(tool string, arguments map[string]any) gjson.Result {
	a.t.Helper()
	check(a.t, json.NewEncoder(a.calls).Encode(map[string]any{"name": tool, "arguments": arguments}))
	line, err := a.results.ReadString('\n')
	check(a.t, err)
	if gjson.Get(line, "isError").Bool() {
		a.t.Fatalf("%s: %s", tool, line)
	}
	return gjson.Get(line, "structuredContent")
}

// wait acknowledges the previous result and returns the next one.
func (a *agent) wait(seconds int) gjson.Result {
	a.t.Helper()
	result := a.call("sentinel_wait", map[string]any{"cursor": a.cursor, "timeoutSeconds": seconds})
	a.cursor = result.Get("cursor").Str
	return result
}
