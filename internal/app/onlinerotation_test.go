package app

import (
	"encoding/base64"
	"errors"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/engine"
	"github.com/surehook/surehook/internal/config"
	"github.com/surehook/surehook/internal/core/secret/seal"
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
	c.stop(node)
	keys, err := seal.ParseKeys(namedKeys.Replace(keyNames))
	must(c.t, err)
	c.nodes[node], err = engine.New(engine.Options{Store: mustOpen(c.t, c.cfg), MasterKeys: keys, AllowNetworks: enginetest.Loopback()})
	must(c.t, err)
	must(c.t, c.nodes[node].Start(c.t.Context()))
}

// deliverEverywhere has each node create an endpoint, and then send to all endpoints.
func (c *rotatingCluster) deliverEverywhere(step string) {
	for _, e := range c.nodes {
		w := engine.Webhook{URL: c.receiver.URL, Headers: map[string]string{"Authorization": "Bearer token"}}
		ep, _, err := e.CreateWebhook(c.t.Context(), w, engine.Actor{})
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

func TestTheManualsOnlineRotationFailsNoAttempt(t *testing.T) {
	manual, err := os.ReadFile("../../docs/operations.md")
	must(t, err)
	steps := rotationStep.FindAllStringSubmatch(string(manual), -1)
	if len(steps) == 0 || steps[len(steps)-1][2] != "new" {
		t.Fatalf("the procedure does not end with the new key alone: %q", steps)
	}
	c := &rotatingCluster{t: t, cfg: config.Default(), receiver: receivertest.New(t, nil)}
	c.cfg.Data = t.TempDir()
	c.cfg.Database = enginetest.Database(t)
	for node := range c.nodes {
		defer c.stop(node)
		c.restart(node, "old")
	}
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
