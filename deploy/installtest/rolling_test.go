//go:build linux

package installtest

import (
	"bytes"
	"context"
	"io"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/surehook/surehook/client"
	"github.com/surehook/surehook/internal/testkit"
)

const (
	rollingAdminKey = "rolling-upgrade-admin-key"
	rollingTimeout  = 3 * time.Minute

	previousRelease = "7e21bdc" // 1.3.0

	pendingRetries = `surehook.pending WHERE attempt > 0`
)

// buildRelease does not use -trimpath, so that the release shares its compiled dependencies with the tests.
func buildRelease(t *testing.T, commit string) string {
	dir := t.TempDir()
	_, err := output(exec.CommandContext(t.Context(), "sh", "-ec", `git -C ../.. archive "$1" | tar -xC "$0"; go build -C "$0" -buildvcs=false -o old ./cmd/surehook`, dir, commit))
	must(t, err)
	return filepath.Join(dir, "old")
}

type rollingNode struct {
	address, data, database string
	arguments               []string // the command, and the flags that only it has
	settings                []string // further variables for the next start
	api                     *client.Client
	process                 *exec.Cmd
	log                     *testkit.Buffer // of that process
}

func newRollingNode(t *testing.T, database, program string) *rollingNode {
	return startNode(t, database, program, "serve", "--allow-networks", "127.0.0.0/8")
}

// startNode runs a server or a relay. Without a database, it uses SQLite.
func startNode(t *testing.T, database, program string, arguments ...string) *rollingNode {
	address := testkit.FreeAddr(t)
	api, err := client.New("http://"+address, rollingAdminKey)
	must(t, err)
	n := &rollingNode{address: address, data: t.TempDir(), database: database, arguments: arguments}
	n.api = api.WithPublishRetries(0) // retries would hide a failure
	t.Cleanup(func() { _ = n.process.Wait() })
	n.start(t, program)
	return n
}

func (n *rollingNode) command(ctx context.Context, program string) *exec.Cmd {
	cmd := exec.CommandContext(ctx, program, n.arguments...)
	cmd.Args = append(cmd.Args, "--listen", n.address, "--data", n.data, "--log-level", "warn")
	cmd.Env = []string{"SUREHOOK_ADMIN_KEY=" + rollingAdminKey, "SUREHOOK_MASTER_KEY=" + strings.Repeat("Bw", 21) + "c="}
	if n.database != "" {
		cmd.Env = append(cmd.Env, "SUREHOOK_DATABASE="+n.database)
	}
	cmd.Env = append(cmd.Env, n.settings...)
	return cmd
}

func (n *rollingNode) start(t *testing.T, program string) {
	n.log = new(testkit.Buffer)
	n.process = n.command(t.Context(), program)
	n.process.Stderr = io.MultiWriter(t.Output(), n.log)
	must(t, n.process.Start())
	testkit.WaitFor(t, rollingTimeout, "the node is ready", func() bool {
		return exec.CommandContext(t.Context(), binary, "healthcheck", "http://"+n.address).Run() == nil
	})
}

// stop ends the node with SIGTERM, and fails the test if the node has logged an error.
func (n *rollingNode) stop(t *testing.T) {
	t.Helper()
	must(t, n.process.Process.Signal(syscall.SIGTERM))
	must(t, n.process.Wait())
	for line := range strings.Lines(n.log.String()) {
		if strings.Contains(line, `"level":"ERROR"`) {
			t.Errorf("the node at %s logged an error: %s", n.address, line)
		}
	}
}

// replace restarts the node with a program.
func (n *rollingNode) replace(t *testing.T, program string) {
	t.Helper()
	n.stop(t)
	n.start(t, program)
}

func TestRollingUpgradeUnderLoadLosesNothing(t *testing.T) {
	installTier(t)
	const events = 2000
	c := startRollingCluster(t, buildRelease(t, previousRelease), 0)
	for _, n := range c.nodes {
		c.publishMore(t, events)
		n.replace(t, binary)
	}
	c.publishMore(t, events)
	c.finish(t)
}

// checkNoReturn stops the cluster, and expects an earlier release to refuse its store.
func checkNoReturn(t *testing.T, c *rollingCluster, old string) {
	t.Helper()
	for _, n := range c.nodes {
		n.stop(t)
		n.settings = nil
	}
	ctx, cancel := context.WithTimeout(t.Context(), rollingTimeout)
	defer cancel()
	_, err := output(c.nodes[0].command(ctx, old))
	wantError(t, err, "use a newer surehook")
}

// checkReads reads the latest events through a node, whichever node stored them.
func checkReads(t *testing.T, c *rollingCluster, n *rollingNode) {
	t.Helper()
	left := 100
	for listed, err := range n.api.Events(t.Context(), client.EventFilter{}) {
		must(t, err)
		index, published := c.indexes[listed.Type]
		if !published {
			continue // a test's own event
		}
		event, err := n.api.Event(t.Context(), listed.ID)
		must(t, err)
		if !bytes.Equal(event.Data, c.payloads[index]) {
			t.Errorf("%s has wrong data: %.100q", event.ID, event.Data)
		}
		if left--; left == 0 {
			return
		}
	}
	t.Error("the list of events ended early")
}
