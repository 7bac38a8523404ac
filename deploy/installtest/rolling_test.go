//go:build linux

package installtest

import (
	"context"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/surehook/surehook/client"
	"github.com/surehook/surehook/internal/testkit"
	"github.com/surehook/surehook/internal/testkit/pgserver"
)

const rollingAdminKey = "rolling-upgrade-admin-key"

func buildFirstRelease(t *testing.T) string {
	dir := t.TempDir()
	_, err := output(exec.CommandContext(t.Context(), "sh", "-ec", `git -C ../.. archive f8126b0 | tar -xC "$0"; go build -C "$0" -trimpath -o old ./cmd/surehook`, dir))
	must(t, err)
	return filepath.Join(dir, "old")
}

type rollingNode struct {
	address, data, database string
	api                     *client.Client
	process                 *exec.Cmd
}

func newRollingNode(t *testing.T, database, program string) *rollingNode {
	address := testkit.FreeAddr(t)
	api, err := client.New("http://"+address, rollingAdminKey)
	must(t, err)
	n := &rollingNode{address: address, data: t.TempDir(), database: database, api: api}
	t.Cleanup(func() { _ = n.process.Wait() })
	n.start(t, program)
	return n
}

func (n *rollingNode) start(t *testing.T, program string) {
	n.process = exec.CommandContext(t.Context(), program, "serve", "--listen", n.address, "--data", n.data, "--allow-networks", "127.0.0.0/8", "--log-level", "warn")
	n.process.Env = []string{"SUREHOOK_DATABASE=" + n.database, "SUREHOOK_ADMIN_KEY=" + rollingAdminKey, "SUREHOOK_MASTER_KEY=" + strings.Repeat("Bw", 21) + "c="}
	n.process.Stderr = t.Output()
	must(t, n.process.Start())
	testkit.WaitFor(t, 3*time.Minute, "the node is ready", func() bool {
		return exec.CommandContext(t.Context(), binary, "healthcheck", "http://"+n.address).Run() == nil
	})
}

func TestRollingUpgradeUnderLoadLosesNothing(t *testing.T) {
	installTier(t)
	var accepted, arrived sync.Map
	receiver := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		if r.URL.RawQuery != "token=query" || r.Header.Get("Authorization") != "Bearer header" {
			t.Errorf("wrong credentials: %s, %q", r.URL, r.Header.Get("Authorization"))
		}
		arrived.Store(r.URL.Path+r.Header.Get("Webhook-Id"), true)
	}))
	defer receiver.Close()
	old, database := buildFirstRelease(t), pgserver.Database(t)
	nodes := []*rollingNode{newRollingNode(t, database, old), newRollingNode(t, database, old)}
	orderings := []string{"none", "sequence"}
	for _, ordering := range orderings {
		_, err := nodes[0].api.CreateWebhook(t.Context(), client.WebhookInput{URL: receiver.URL + "/" + ordering + "?token=query", Ordering: ordering,
			Headers: map[string]string{"Authorization": "Bearer header"}})
		must(t, err)
	}

	var count atomic.Int64
	var publishers sync.WaitGroup
	load, stop := context.WithCancel(t.Context())
	defer stop()
	for i := range 8 {
		publishers.Go(func() {
			for load.Err() == nil {
				receipt, err := nodes[i%2].api.Publish(load, client.Event{Type: "a.b", Owner: fmt.Sprint(count.Load() / 3), Data: []byte("1")})
				if err != nil {
					<-time.After(10 * time.Millisecond) // this node is being replaced
					continue
				}
				accepted.Store(receipt.ID, true)
				count.Add(1)
			}
		})
	}
	publishMore := func() {
		target := count.Load() + 2000
		testkit.WaitFor(t, 3*time.Minute, "more events are accepted", func() bool { return count.Load() >= target })
	}
	for _, n := range nodes {
		publishMore()
		must(t, n.process.Process.Signal(syscall.SIGTERM))
		must(t, n.process.Wait())
		n.start(t, binary)
	}
	publishMore()
	stop()
	publishers.Wait()
	for id := range accepted.Range {
		for _, ordering := range orderings {
			delivery := fmt.Sprint("/", ordering, id)
			testkit.WaitFor(t, 3*time.Minute, delivery+" arrives", func() bool { _, ok := arrived.Load(delivery); return ok })
		}
	}
	t.Logf("%d events arrived at both endpoints", count.Load())
}
