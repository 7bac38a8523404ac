//go:build linux

package installtest

import (
	"bytes"
	"context"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"io"
	"net/http"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/client"
	"github.com/surehook/surehook/internal/testkit"
	"github.com/surehook/surehook/internal/testkit/receivertest"
)

const (
	rollingAdminKey = "rolling-upgrade-admin-key"
	rollingTimeout  = 3 * time.Minute

	firstRelease            = "f8126b0" // 0.1.0
	lastUncompressedRelease = "d9fcbe2" // 1.0.0
	lastReleaseBeforeOutbox = "809df73" // 1.1.0
	previousRelease         = "7e21bdc" // 1.3.0

	compressedEvents = `surehook.events WHERE original_size > 0`
	pendingRetries   = `surehook.pending WHERE attempt > 0`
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
	cmd.Env = []string{"SUREHOOK_DATABASE=" + n.database, "SUREHOOK_ADMIN_KEY=" + rollingAdminKey, "SUREHOOK_MASTER_KEY=" + strings.Repeat("Bw", 21) + "c="}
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
		if strings.Contains(line, `"level":"ERROR"`) && !reportsAnOlderNode(line) {
			t.Errorf("the node at %s logged an error: %s", n.address, line)
		}
	}
}

// reportsAnOlderNode recognizes the problem that the upgrade notes announce: a new node
// does not know an older one's retention period.
func reportsAnOlderNode(line string) bool {
	return strings.Contains(line, `"problem":"settings_differ"`) && strings.Contains(line, "unknown (an earlier release)")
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
	c := startRollingCluster(t, buildRelease(t, firstRelease), 0)
	for _, n := range c.nodes {
		c.publishMore(t, events)
		n.replace(t, binary)
	}
	c.publishMore(t, events)
	c.finish(t)
}

func TestRollingUpgradeAdoptsCompressionAndProfilesAfterTheLastOldNode(t *testing.T) {
	installTier(t)
	const events = 200
	old := buildRelease(t, lastUncompressedRelease)
	c := startRollingCluster(t, old, 50*time.Millisecond)
	first := c.nodes[0]
	second := c.nodes[1]
	c.publishMore(t, events)
	testkit.WaitFor(t, rollingTimeout, "a retry is pending", func() bool { return c.count(t, pendingRetries) > 0 })

	first.replace(t, binary)
	c.publishMore(t, events)
	err := putProfile(t, first)
	if p, ok := errors.AsType[*client.Problem](err); !ok || p.Status != http.StatusConflict {
		t.Errorf("storing a profile beside an old node: got %v, want 409", err)
	}
	wantError(t, err, "older release")
	c.publishMore(t, events)
	checkReads(t, c, second)
	if n := c.count(t, compressedEvents); n > 0 {
		t.Errorf("%d events were compressed beside an old node", n)
	}

	second.replace(t, binary)
	testkit.WaitFor(t, rollingTimeout, "both nodes compress", func() bool { return compresses(t, c, first) && compresses(t, c, second) })
	c.publishMore(t, events)
	must(t, putProfile(t, first))
	checkProfile(t, c, second)
	checkReads(t, c, first)
	c.finish(t)
	if n := c.count(t, compressedEvents); n < events {
		t.Errorf("%d events were compressed, want at least %d", n, events)
	}

	checkNoReturn(t, c, old)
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

func publishOne(t *testing.T, c *rollingCluster, n *rollingNode) string {
	t.Helper()
	receipt, err := n.api.Publish(t.Context(), client.Event{Type: payloadType(0), Data: c.payloads[0]})
	must(t, err)
	c.accepted.Store(receipt.ID, payloadType(0))
	return receipt.ID
}

func compresses(t *testing.T, c *rollingCluster, n *rollingNode) bool {
	return c.count(t, compressedEvents+` AND octet_length(data) < original_size AND id = $1`, publishOne(t, c, n)) > 0
}

func putProfile(t *testing.T, n *rollingNode) error {
	_, err := n.api.Profiles().Put(t.Context(), "acme", client.ProfileInput{ProfileDefinition: surehook.ProfileDefinition{
		Envelope:   "payload",
		Signatures: []surehook.ProfileSignature{{Header: "X-Acme-Signature", Value: "sha256={signature}"}},
	}})
	return err
}

func checkProfile(t *testing.T, c *rollingCluster, n *rollingNode) {
	t.Helper()
	receiver := receivertest.New(t, nil)
	hook, err := n.api.CreateWebhook(t.Context(), client.WebhookInput{Platform: true, URL: receiver.URL, Profile: "acme", EventTypes: []string{payloadType(0)}})
	must(t, err)
	publishOne(t, c, n)
	request := receiver.Wait(t, 1)[0]
	mac := hmac.New(sha256.New, []byte(hook.Secret))
	mac.Write(c.payloads[0])
	if got, want := request.Get("X-Acme-Signature"), "sha256="+hex.EncodeToString(mac.Sum(nil)); got != want {
		t.Errorf("got the signature %q, want %q", got, want)
	}
	if !bytes.Equal(request.Body, c.payloads[0]) {
		t.Errorf("the custom profile sent the wrong body: %.100q", request.Body)
	}
}
