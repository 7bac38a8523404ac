// Package mcpevents tests MCP Events with the official TypeScript client and that of Vercel's
// AI SDK, against the surehook binary and examples/mcp-forwarder.
package mcpevents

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

// patience only ends a hung test. It exceeds the longest delay between two attempts.
const patience = 5 * time.Minute

type object = map[string]any

func TestMain(m *testing.M) { os.Exit(pgserver.Main(m)) }

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func encode(t *testing.T, value any) string {
	t.Helper()
	encoded, err := json.Marshal(value)
	check(t, err)
	return string(encoded)
}

func npm(t *testing.T, dir string, args ...string) {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), testkit.Program(t, "npm"), args...)
	cmd.Dir = dir
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("npm %v: %v, want success\n%s", args, err, out)
	}
}

func copyFiles(t *testing.T, files []string, dir string) {
	t.Helper()
	for _, file := range files {
		content, err := os.ReadFile(file)
		check(t, err)
		check(t, os.WriteFile(filepath.Join(dir, filepath.Base(file)), content, 0o600))
	}
}

// install returns a copy of a Node.js project, with its dependencies from the cache.
func install(t *testing.T, name, source string) string {
	t.Helper()
	testkit.Program(t, "node")
	files, err := filepath.Glob(filepath.Join(source, "[^.]*.*"))
	check(t, err)
	dir := t.TempDir()
	copyFiles(t, files, dir)
	check(t, os.Symlink(testkit.NodeModules(t, name, source), filepath.Join(dir, "node_modules")))
	return dir
}

func installForwarder(t *testing.T) string {
	return install(t, "mcp-forwarder", "../../examples/mcp-forwarder")
}

// serve starts a server that ends with the test's context, and returns its URL.
func serve(t *testing.T, server *exec.Cmd, addr string) string {
	t.Helper()
	server.Stderr = t.Output()
	check(t, server.Start())
	t.Cleanup(func() { _ = server.Wait() }) // reports the kill
	testkit.WaitFor(t, patience, "the MCP server to listen", func() bool {
		conn, err := net.Dial("tcp", addr)
		return err == nil && conn.Close() == nil
	})
	return "http://" + addr
}

func serveDirectly(t *testing.T, node *nodetest.Node) string {
	addr := testkit.FreeAddr(t)
	server := exec.CommandContext(t.Context(), testkit.Binary(t), "mcp", "--http", addr)
	server.Env = []string{"SUREHOOK_URL=http://" + node.Addr}
	return serve(t, server, addr)
}

// serveForwarder runs the example with the given accounts, by token.
func serveForwarder(t *testing.T, node *nodetest.Node, accounts object) string {
	addr := testkit.FreeAddr(t)
	_, port, err := net.SplitHostPort(addr)
	check(t, err)
	key := node.Call("POST", "/v1/keys", `{"platform":true,"name":"forwarder","permissions":["webhooks:manage"]}`).Get("key").Str
	server := exec.CommandContext(t.Context(), testkit.Program(t, "node"), "--import", "tsx", "server.ts")
	server.Dir = installForwarder(t)
	server.Env = []string{
		"SUREHOOK_URL=http://" + node.Addr,
		"SUREHOOK_KEY=" + key,
		"DEMO_USERS=" + encode(t, accounts),
		"PORT=" + port,
		"TSX_DISABLE_CACHE=1", // it would leave files behind
	}
	return serve(t, server, addr)
}

// agent is a running testdata/host.mjs. Each has a tenant of its own.
type agent struct {
	node     *nodetest.Node
	tenant   string
	revoke   func()            // ends its access
	ids      map[string]string // of its subscriptions, by subject
	pending  string            // the ID of the event that was accepted before the kill
	commands io.Writer
	replies  *bufio.Reader
}

// startAgents connects each client in each of the three ways.
func startAgents(t *testing.T, node *nodetest.Node) []*agent {
	libraries := []string{"official", "vercel"}
	accounts := object{}
	for _, library := range libraries {
		accounts[library+"-token"] = object{"tenant_id": library + "-forwarded", "user": "user-17"}
	}
	forwarder := serveForwarder(t, node, accounts)
	direct := map[string]string{"stdio": testkit.Binary(t), "http": serveDirectly(t, node)}

	var agents []*agent
	for _, library := range libraries {
		for _, transport := range []string{"stdio", "http"} {
			a := &agent{node: node, tenant: library + "-" + transport}
			key := node.Call("POST", "/v1/keys", encode(t, object{"tenant_id": a.tenant, "permissions": []string{"webhooks:manage"}}))
			a.revoke = func() { node.Call("DELETE", "/v1/keys/"+key.Get("id").Str, "") }
			a.start(t, library, direct[transport], key.Get("key").Str)
			agents = append(agents, a)
		}
		token := library + "-token"
		a := &agent{node: node, tenant: library + "-forwarded"}
		a.revoke = func() { node.Call("POST", "/v1/mcp/end", encode(t, accounts[token])) }
		a.start(t, library, forwarder, token)
		agents = append(agents, a)
	}
	return agents
}

func (a *agent) start(t *testing.T, library, target, token string) {
	// The host ends when its input does, and then stops its own child.
	host := exec.CommandContext(context.Background(), testkit.Program(t, "node"), "host.mjs", library, target)
	host.Dir = install(t, "mcp-events-host", "testdata")
	host.Env = []string{"SUREHOOK_URL=http://" + a.node.Addr, "SUREHOOK_KEY=" + token}
	host.Stderr = t.Output()
	commands, err := host.StdinPipe()
	check(t, err)
	replies, err := host.StdoutPipe()
	check(t, err)
	check(t, host.Start())
	t.Cleanup(func() {
		check(t, commands.Close())
		check(t, host.Wait())
	})
	a.commands = commands
	a.replies = bufio.NewReader(replies)
}

// try returns an object with a command's result or error.
func (a *agent) try(t *testing.T, command string, params object) gjson.Result {
	t.Helper()
	check(t, json.NewEncoder(a.commands).Encode(object{"command": command, "params": params}))
	line, err := a.replies.ReadString('\n')
	if err != nil {
		t.Fatalf("%s: %s: %v, want a reply", a.tenant, command, err)
	}
	return gjson.Parse(line)
}

// do returns the result of a command that must succeed.
func (a *agent) do(t *testing.T, command string, params object) gjson.Result {
	t.Helper()
	reply := a.try(t, command, params)
	if reply.Get("error").Exists() {
		t.Fatalf("%s: %s returned %s, want a result", a.tenant, command, reply.Raw)
	}
	return reply.Get("result")
}

// await returns the first message that a subscription has got and that meets a GJSON condition.
func (a *agent) await(t *testing.T, subject, condition string) gjson.Result {
	t.Helper()
	var message gjson.Result
	testkit.WaitFor(t, patience, a.tenant+": the subscription to "+subject+" to get "+condition, func() bool {
		message = a.do(t, "received", object{"subject": subject}).Get("#(" + condition + ")")
		return message.Exists()
	})
	return message
}

// expect compares two texts.
func (a *agent) expect(t *testing.T, what, got, want string) {
	t.Helper()
	if got != want {
		t.Fatalf("%s: %s: got %q, want %q", a.tenant, what, got, want)
	}
}
