// Package nodetest runs the surehook binary as a server that tests can kill and start again.
package nodetest

import (
	"context"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/tidwall/gjson"

	"github.com/surehook/surehook/internal/testkit"
)

// AdminKey is the admin key of every node.
const AdminKey = "whk_test_0123456789abcdef0123456789abcdef0123456789"

// MasterKey is the master key that every node starts with.
var MasterKey = strings.Repeat("Ab1", 14) + "A="

const startTimeout = 3 * time.Minute

var deliveryLines = regexp.MustCompile(`.*"msg":"delivered".*\n`)

// Node is a surehook server. Args and Env may be changed while it is stopped. If a flag or
// a variable is repeated, the last value applies.
type Node struct {
	Addr string
	Data string // the data directory
	Args []string
	Env  []string // the whole environment
	Log  testkit.Buffer
	// Wrapper is a command that gets the server's command line as further arguments, and must exec it.
	Wrapper []string

	t      *testing.T
	cmd    *exec.Cmd
	binary string // empty for the ordinary one
}

// New returns a node that is not started yet. An empty dsn means SQLite.
// It calls testkit.Slow.
func New(t *testing.T, dsn string) *Node {
	t.Helper()
	testkit.Slow(t)
	n := &Node{t: t, Addr: testkit.FreeAddr(t), Data: filepath.Join(t.TempDir(), "data")}
	n.Args = []string{"serve", "--listen", n.Addr, "--data", n.Data}
	n.Env = []string{
		"SUREHOOK_ADMIN_KEY=" + AdminKey,
		"SUREHOOK_MASTER_KEY=" + MasterKey,
		"SUREHOOK_ALLOW_NETWORKS=127.0.0.0/8",
		"SUREHOOK_DATABASE_RESERVE=false", // it writes 96 MiB
		"AWS_EC2_METADATA_DISABLED=true",
		"AWS_CONFIG_FILE=" + os.DevNull,
		"AWS_SHARED_CREDENTIALS_FILE=" + os.DevNull,
	}
	if dsn != "" {
		n.Env = append(n.Env, "SUREHOOK_DATABASE="+dsn)
	}
	t.Cleanup(func() {
		n.Kill()
		if t.Failed() {
			log := deliveryLines.ReplaceAllString(n.Log.String(), "")
			t.Log(log[max(len(log)-4000, 0):])
		}
	})
	return n
}

func (n *Node) check(err error) {
	n.t.Helper()
	if err != nil {
		n.t.Fatal(err)
	}
}

func (n *Node) command(args []string) *exec.Cmd {
	binary := n.binary
	if binary == "" {
		binary = testkit.Binary(n.t)
	}
	line := slices.Concat(n.Wrapper, []string{binary}, args)
	cmd := exec.CommandContext(context.Background(), line[0], line[1:]...) //nolint:gosec // the test chooses the arguments
	cmd.Env = n.Env
	cmd.Stdout = &n.Log
	cmd.Stderr = &n.Log
	return cmd
}

// Start returns when the server responds.
func (n *Node) Start() {
	n.t.Helper()
	n.Launch()
	n.WaitStarted()
}

// Launch starts the process, and returns at once.
func (n *Node) Launch() {
	n.t.Helper()
	cmd := n.command(n.Args)
	n.check(cmd.Start())
	n.cmd = cmd
}

// WaitStarted returns when the server responds.
func (n *Node) WaitStarted() {
	n.t.Helper()
	testkit.WaitFor(n.t, startTimeout, "the node to start", func() bool {
		if strings.Contains(n.Log.String(), "invalid configuration") {
			n.t.Fatal("the node refused its configuration")
		}
		status, _, _ := n.Request(AdminKey, http.MethodGet, "/v1/webhooks", "") // fails until it listens
		return status == http.StatusOK
	})
}

// Stop shuts the server down gracefully.
func (n *Node) Stop() {
	n.t.Helper()
	n.check(n.cmd.Process.Signal(os.Interrupt))
	n.check(n.cmd.Wait())
}

// Kill ends the server as a crash would.
func (n *Node) Kill() {
	if n.cmd == nil {
		return
	}
	_ = n.cmd.Process.Kill() // it may have exited
	_ = n.cmd.Wait()
}

// Run runs another surehook command in the node's environment. Its output goes to Log.
func (n *Node) Run(args ...string) {
	n.t.Helper()
	n.check(n.command(args).Run())
}

// Request calls the REST API, and returns the response's status and body.
func (n *Node) Request(key, method, path, body string) (int, gjson.Result, error) {
	req, err := http.NewRequestWithContext(n.t.Context(), method, "http://"+n.Addr+path, strings.NewReader(body))
	if err != nil {
		return 0, gjson.Result{}, err
	}
	req.Header.Set("Authorization", "Bearer "+key)
	res, err := http.DefaultClient.Do(req)
	if err != nil {
		return 0, gjson.Result{}, err
	}
	defer func() { _ = res.Body.Close() }()
	out, err := io.ReadAll(res.Body)
	return res.StatusCode, gjson.ParseBytes(out), err
}

// Call makes a request with the admin key, and fails the test unless it succeeds.
func (n *Node) Call(method, path, body string) gjson.Result {
	n.t.Helper()
	status, out, err := n.Request(AdminKey, method, path, body)
	n.check(err)
	if status >= http.StatusMultipleChoices {
		n.t.Fatalf("%s %s: %s", method, path, out.Raw)
	}
	return out
}
