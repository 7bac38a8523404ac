package operations

import (
	"context"
	"fmt"
	"math/rand/v2"
	"net/http"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/surehook/surehook/internal/testkit"
	"github.com/surehook/surehook/internal/testkit/alerttest"
	"github.com/surehook/surehook/internal/testkit/enginetest"
	"github.com/surehook/surehook/internal/testkit/nodetest"
	"github.com/surehook/surehook/internal/testkit/receivertest"
)

// partialFaults each break one small thing, call expectBystandersServed while it is broken, and repair it.
var partialFaults = []struct {
	name   string
	inject func(*partialCluster, *testing.T)
}{
	{"damaged row", (*partialCluster).damageRow},
	{"held lock", (*partialCluster).holdLock},
	{"silent connection", (*partialCluster).silenceConnection},
	{"broken address", (*partialCluster).breakAddress},
	{"silent name server", (*partialCluster).silenceNameServer},
	{"other settings", (*partialCluster).startWithOtherSettings},
}

var bystanders = []string{"acme", "globex"}

// partialCluster is two nodes with default settings. The second reaches the database through a proxy.
type partialCluster struct {
	random   *rand.Rand
	dsn      string
	nodes    [2]*nodetest.Node
	proxy    *silencer
	names    *nameServers // nil if the nodes cannot get their own resolv.conf
	receiver *receivertest.Receiver
	events   int
}

// Tenants that a fault does not touch keep publishing and receiving, and a stall that lasts is
// listed with its cause.
func TestPartialFaultsStaySmall(t *testing.T) {
	t.Parallel()
	for seed := *firstSeed; seed < *firstSeed+*seeds; seed++ {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			c := newPartialCluster(t, seed)
			for _, i := range c.random.Perm(len(partialFaults)) {
				c.random = rand.New(rand.NewPCG(seed, uint64(i))) // so that -run can select one fault
				if !t.Run(partialFaults[i].name, func(t *testing.T) { partialFaults[i].inject(c, t) }) {
					return
				}
			}
			for _, node := range c.nodes {
				expectNoProblem(t, node)
			}
		})
	}
}

func newPartialCluster(t *testing.T, seed uint64) *partialCluster {
	t.Helper()
	c := &partialCluster{random: rand.New(rand.NewPCG(seed, 0)), dsn: enginetest.Database(t), names: startNameServers(t)}
	// Requests are in flight while a fault strikes.
	c.receiver = receivertest.New(t, func(int, receivertest.Request) receivertest.Answer {
		return receivertest.Answer{Delay: 50 * time.Millisecond}
	})
	c.proxy = startSilencer(t, c.dsn)
	for i, dsn := range []string{c.dsn, c.proxy.dsn} {
		c.nodes[i] = nodetest.New(t, dsn)
		if c.names != nil {
			c.nodes[i].Wrapper = c.names.wrapper
		}
		c.nodes[i].Start()
	}
	for _, tenant := range bystanders {
		c.createEndpoint(tenant, c.receiver.URL, "")
	}
	return c
}

func (c *partialCluster) node() *nodetest.Node { return c.nodes[c.random.IntN(len(c.nodes))] }

// createEndpoint is ordered or not by chance. fields are further JSON members, each after a comma.
func (c *partialCluster) createEndpoint(tenant, url, fields string) (id string) {
	if c.random.IntN(2) == 0 {
		fields += `,"ordering":"sequence"`
	}
	return c.node().Call("POST", "/v1/webhooks", fmt.Sprintf(`{"url":%q,"tenant_id":%q%s}`, url, tenant, fields)).Get("id").String()
}

func (c *partialCluster) newEvent(tenant, text string) (id, body string) {
	c.events++
	id = fmt.Sprint(tenant, "-", c.events)
	return id, fmt.Sprintf(`{"id":%q,"type":"a.created","tenant_id":%q,"owner":"owner-of-%[2]s","data":{"text":%q}}`, id, tenant, text)
}

func (c *partialCluster) publish(t *testing.T, node *nodetest.Node, tenant, text string) (id string) {
	t.Helper()
	id, body := c.newEvent(tenant, text)
	publish(t, node, body)
	return id
}

// expectArrivals waits for some events, and returns the number of their requests.
func (c *partialCluster) expectArrivals(t *testing.T, ids ...string) (requests int) {
	t.Helper()
	testkit.WaitFor(t, patience, fmt.Sprint("the arrival of ", ids), func() bool {
		arrived := map[string]int{}
		for _, r := range c.receiver.Requests() {
			arrived[r.ID()]++
		}
		requests = 0
		for _, id := range ids {
			if arrived[id] == 0 {
				return false
			}
			requests += arrived[id]
		}
		return true
	})
	return requests
}

// expectBystandersServed publishes for the other tenants, and returns the number of duplicate requests.
func (c *partialCluster) expectBystandersServed(t *testing.T, nodes ...*nodetest.Node) (duplicates int) {
	t.Helper()
	var ids []string
	for range 20 {
		ids = append(ids, c.publish(t, nodes[c.random.IntN(len(nodes))], bystanders[c.random.IntN(len(bystanders))], ""))
	}
	return c.expectArrivals(t, ids...) - len(ids)
}

// keepPublishing sends a tenant's events to a node, more at once than it has workers, until the test ends.
func keepPublishing(t *testing.T, node *nodetest.Node, tenant string) {
	t.Helper()
	body := fmt.Sprintf(`{"type":"unsubscribed","tenant_id":%q,"owner":"owner-of-%[1]s","data":{}}`, tenant)
	var publishers sync.WaitGroup
	t.Cleanup(publishers.Wait)
	for range 6 {
		publishers.Go(func() {
			for t.Context().Err() == nil {
				tryPublish(t.Context(), node, body)
				<-time.After(200 * time.Millisecond)
			}
		})
	}
}

// tryPublish ignores the result, which a fault may keep from arriving.
func tryPublish(ctx context.Context, node *nodetest.Node, body string) {
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, "http://"+node.Addr+"/v1/events", strings.NewReader(body))
	if err != nil {
		return
	}
	req.Header.Set("Authorization", "Bearer "+nodetest.AdminKey)
	if res, err := http.DefaultClient.Do(req); err == nil {
		_ = res.Body.Close()
	}
}

func expectListed(t *testing.T, node *nodetest.Node, cause string) {
	t.Helper()
	testkit.WaitFor(t, patience, "a problem that names "+cause, func() bool {
		return strings.Contains(node.Call("GET", "/v1/problems", "").Raw, cause)
	})
}

// expectAlerts evaluates the shipped rules on both nodes' metrics. The named alerts must fire, and
// none that reports a stalled node. Other alerts may remain from an earlier fault.
func (c *partialCluster) expectAlerts(t *testing.T, alerts ...string) {
	t.Helper()
	judged := append([]string{"SurehookBacklogStalled", "SurehookCannotSend", "SurehookNoDeliveringNode"}, alerts...)
	alerttest.ExpectAmong(t, []string{c.nodes[0].Addr, c.nodes[1].Addr}, fmt.Sprintf("alertname=~%q", strings.Join(judged, "|")), alerts...)
}
