package app

import (
	"encoding/base64"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/engine"
	"github.com/surehook/surehook/internal/config"
	"github.com/surehook/surehook/internal/core/secret/seal"
	"github.com/surehook/surehook/internal/testkit"
	"github.com/surehook/surehook/internal/testkit/enginetest"
	"github.com/surehook/surehook/internal/testkit/receivertest"
)

var (
	// A step of the manual's procedure, such as "1. Restart each node with the keys `old, new`".
	rotationStep = regexp.MustCompile("(?m)^\\d\\. (Restart|Run) .*? keys? `([a-z, ]+)`")
	namedKeys    = strings.NewReplacer(
		"old", base64.StdEncoding.EncodeToString([]byte(strings.Repeat("o", 32))),
		"new", base64.StdEncoding.EncodeToString([]byte(strings.Repeat("n", 32))),
		", ", "\n")
)

// rotatingCluster is two nodes that are restarted one at a time.
type rotatingCluster struct {
	t         *testing.T
	cfg       config.Config
	receiver  *receivertest.Receiver
	nodes     [2]*engine.Engine
	endpoints []string
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func (c *rotatingCluster) stop(node int) {
	if e := c.nodes[node]; e != nil {
		c.nodes[node] = nil
		must(c.t, errors.Join(e.Stop(c.t.Context()), e.Store().Close()))
	}
}

func (c *rotatingCluster) restart(node int, keyNames string) {
	must(c.t, c.tryRestart(node, keyNames))
}

func (c *rotatingCluster) tryRestart(node int, keyNames string) error {
	c.stop(node)
	keys, err := seal.ParseKeys(namedKeys.Replace(keyNames))
	must(c.t, err)
	c.nodes[node], err = engine.New(engine.Options{Store: mustOpen(c.t, c.cfg), MasterKeys: keys, AllowNetworks: enginetest.Loopback()})
	must(c.t, err)
	return c.nodes[node].Start(c.t.Context())
}

// deliverEverywhere has each node create an endpoint, and then send to all endpoints.
func (c *rotatingCluster) deliverEverywhere(step string) {
	for _, e := range c.nodes {
		w := engine.Webhook{URL: c.receiver.URL, Headers: map[string]string{"Authorization": "Bearer token"}}
		ep, _, err := e.CreateWebhook(c.t.Context(), enginetest.Scoped(w), engine.Actor{})
		must(c.t, err)
		c.endpoints = append(c.endpoints, ep.ID)
	}
	for node, e := range c.nodes {
		for _, id := range c.endpoints {
			attempt, err := e.TestWebhook(c.t.Context(), id, engine.Actor{})
			must(c.t, err)
			if attempt.Code != surehook.OK {
				c.t.Fatalf("during %q, node %d failed with %s", step, node, attempt.Code)
			}
		}
	}
}

// deleteMiddleEndpoints keeps a long run within a tenant's limit of endpoints. It leaves the
// oldest, which go through every step, and the newest, which may use either key.
func (c *rotatingCluster) deleteMiddleEndpoints() {
	const oldest, newest = 2, 4
	for len(c.endpoints) > oldest+newest {
		must(c.t, c.nodes[0].DeleteWebhook(c.t.Context(), c.endpoints[oldest], engine.Actor{}))
		c.endpoints = slices.Delete(c.endpoints, oldest, oldest+1)
	}
}

func newRotatingCluster(t *testing.T) *rotatingCluster {
	t.Helper()
	c := &rotatingCluster{t: t, cfg: config.Default(), receiver: receivertest.New(t, nil)}
	c.cfg.Data = t.TempDir()
	c.cfg.Database = enginetest.Database(t)
	c.cfg.DatabaseReserve = false
	for node := range c.nodes {
		c.restart(node, "old")
	}
	return c
}

func (c *rotatingCluster) stopAll() {
	for node := range c.nodes {
		c.stop(node)
	}
}

func TestTheManualsOnlineRotationFailsNoAttempt(t *testing.T) {
	manual, err := os.ReadFile("../../docs/master-key.md")
	must(t, err)
	steps := rotationStep.FindAllStringSubmatch(string(manual), -1)
	if len(steps) == 0 || steps[len(steps)-1][2] != "new" {
		t.Fatalf("the procedure does not end with the new key alone: %q", steps)
	}
	c := newRotatingCluster(t)
	defer c.stopAll()
	for _, step := range steps {
		if step[1] == "Run" {
			c.rotate(step[2])
			c.deliverEverywhere(step[0])
			continue
		}
		for node := range c.nodes {
			c.restart(node, step[2])
			c.deliverEverywhere(step[0])
		}
	}
}

// rotate runs the command twice from a key file. The running nodes would lack a generated key.
func (c *rotatingCluster) rotate(keyNames string) {
	for range 2 {
		must(c.t, os.WriteFile(filepath.Join(c.cfg.Data, KeyFile), []byte(namedKeys.Replace(keyNames)), 0o600))
		result, err := RotateMaster(c.t.Context(), c.cfg, true, nil, nil)
		must(c.t, err)
		if result.NewKey {
			c.t.Fatal("an online rotation generated a key")
		}
	}
	if _, err := RotateMaster(c.t.Context(), c.cfg, true, nil, nil); !errors.Is(err, errOneKey) {
		c.t.Errorf("with one key left in the file: %v", err)
	}
}

// tryStep restarts a node with some keys, or runs the command with them if node is -1. A node
// that is refused starts again with its previous keys.
func (c *rotatingCluster) tryStep(current *[2]string, node int, keyNames string) error {
	if node < 0 {
		cfg := c.cfg
		cfg.MasterKey = namedKeys.Replace(keyNames)
		_, err := RotateMaster(c.t.Context(), cfg, true, nil, nil)
		return err
	}
	err := c.tryRestart(node, keyNames)
	if err != nil {
		c.restart(node, current[node])
		return err
	}
	current[node] = keyNames
	return nil
}

func TestRotationStepsOutOfOrderAreRefused(t *testing.T) {
	testkit.SkipUnderRace(t, "the test of the manual's order covers the same code there")
	c := newRotatingCluster(t)
	defer c.stopAll()
	c.deliverEverywhere("the start")
	current := [2]string{"old", "old"}
	const command = -1
	for i, step := range []struct {
		node          int
		keys, refusal string
	}{
		{command, "new, old", "does not encrypt with the first"},
		{0, "new, old", "lacks this node's first master key"},
		{0, "old, new", ""},
		{1, "old, new", ""},
		{0, "new, old", ""},
		{command, "new, old", "does not encrypt with the first"},
		{1, "new, old", ""},
		{0, "new", "rotation is not finished"},
		{command, "new", "both keys"},
		{command, "new, old", ""},
		{0, "new", ""},
		{1, "old", "does not match this store"},
	} {
		err := c.tryStep(&current, step.node, step.keys)
		if (err == nil) != (step.refusal == "") || !strings.Contains(fmt.Sprint(err), step.refusal) {
			t.Fatalf("step %d returned %v, want the refusal %q", i, err, step.refusal)
		}
	}
	c.deliverEverywhere("the end")
	c.stopAll()
	if err := c.tryStep(&current, command, "old"); !errors.Is(err, seal.ErrOtherKey) {
		t.Errorf("with a key that is not the store's, the command returned %v, want a refusal", err)
	}
}

func TestNoOrderOfRotationStepsFailsAnAttempt(t *testing.T) {
	testkit.SkipUnderRace(t, "the test of the manual's order covers the same code there")
	rings := []string{"old", "old, new", "new, old", "new"}
	for seed := range testkit.Size[uint64](1, 20) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			random := rand.New(rand.NewPCG(seed, 0))
			c := newRotatingCluster(t)
			defer c.stopAll()
			current := [2]string{"old", "old"}
			for range testkit.Size(8, 40) {
				node := random.IntN(3) - 1
				keys := rings[random.IntN(len(rings))]
				err := c.tryStep(&current, node, keys)
				c.deliverEverywhere(fmt.Sprintf("node %d with %s: %v", node, keys, err))
				c.deleteMiddleEndpoints()
			}
		})
	}
}
