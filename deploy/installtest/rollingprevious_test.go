//go:build linux

package installtest

import (
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/surehook/surehook/client"
	"github.com/surehook/surehook/internal/testkit"
	"github.com/surehook/surehook/internal/testkit/pgserver"
	"github.com/surehook/surehook/internal/testkit/receivertest"
)

const (
	orderType  = "order.paid"
	shopTenant = "acme"
)

func TestRollingUpgradeKeepsAnOutboxTableASubscriptionAndARelayBacklog(t *testing.T) {
	installTier(t)
	const events = 1000
	old := buildRelease(t, previousRelease)
	c := startRollingCluster(t, old, 10*time.Millisecond)
	s := startShop(t, c, old)
	relays := []*relayGroup{
		startRelays(t, old, "", 1),
		startRelays(t, old, pgserver.Database(t), 2),
	}
	continueLoad := func() {
		c.publishMore(t, events)
		s.orders.awaitMore(t, 50)
		for _, group := range relays {
			group.lines.awaitMore(t, 50)
		}
	}
	upgrade := func(index int) {
		c.nodes[index].replace(t, binary)
		for _, group := range relays {
			group.nodes[index%len(group.nodes)].replace(t, binary)
		}
		continueLoad()
		for _, n := range c.nodes {
			must(t, subscribe(t, n, orderType, s.agent.URL))
		}
	}
	continueLoad()
	testkit.WaitFor(t, rollingTimeout, "a retry is pending", func() bool { return c.count(t, pendingRetries) > 0 })
	for _, group := range relays {
		group.subscriber.Wait(t, 1)
	}

	upgrade(0)
	checkReads(t, c, c.nodes[1])
	upgrade(1)

	c.finish(t)
	s.finish(t)
	for _, group := range relays {
		group.finish(t)
	}
	for _, n := range c.nodes {
		testkit.WaitFor(t, rollingTimeout, "the node reports no problem", func() bool {
			problems, err := n.api.Problems(t.Context())
			return err == nil && len(problems) == 0
		})
	}
	checkNoReturn(t, c, old)
}

// shop is an application that commits orders to the outbox table in its own database.
// Its tenant receives them at an endpoint, and through an MCP subscription.
type shop struct {
	db              *pgxpool.Pool
	orders          *markerStream
	endpoint, agent *markerReceiver
}

// startShop restarts the cluster's nodes with a program, so that they read the shop's table.
func startShop(t *testing.T, c *rollingCluster, program string) *shop {
	database := pgserver.Database(t)
	db, err := pgxpool.New(t.Context(), database)
	must(t, err)
	t.Cleanup(db.Close)
	createOutboxTable(t, db, program)
	for _, n := range c.nodes {
		n.settings = []string{"SUREHOOK_OUTBOX=" + database}
		n.replace(t, program)
	}

	s := &shop{db: db, endpoint: newMarkerReceiver(t, "webhook-id"), agent: newMarkerReceiver(t, "webhook-id")}
	first := c.nodes[0]
	_, err = first.api.PutEventType(t.Context(), client.EventType{Name: orderType})
	must(t, err)
	_, err = first.api.CreateWebhook(t.Context(), client.WebhookInput{TenantID: shopTenant, URL: s.endpoint.URL})
	must(t, err)
	must(t, subscribe(t, first, orderType, s.agent.URL))

	// The rows have no event ID, so both releases must derive the same ID from a row.
	s.orders = startMarkerStream(t, func(marker string) error {
		event := fmt.Sprintf(`{"type":%q,"tenant_id":%q,"data":{"order":%q}}`, orderType, shopTenant, marker)
		_, err := db.Exec(t.Context(), `INSERT INTO surehook_outbox (event) VALUES ($1)`, event)
		return err
	})
	return s
}

func (s *shop) finish(t *testing.T) {
	t.Helper()
	orders := s.orders.stop()
	testkit.WaitFor(t, rollingTimeout, "the outbox table is empty", func() bool {
		var rows int
		must(t, s.db.QueryRow(t.Context(), `SELECT count(*) FROM surehook_outbox`).Scan(&rows))
		return rows == 0
	})
	s.endpoint.wantOneEventEach(t, orders)
	s.agent.wantOneEventEach(t, orders)
	t.Logf("%d rows of the outbox table arrived at the endpoint and at the agent", orders)
}

// relayGroup is the relays of one store. Each follows its own log, and their subscriber is down until finish.
type relayGroup struct {
	nodes      []*rollingNode
	lines      *markerStream
	subscriber *markerReceiver
}

// With a high max_attempts, a backlog outlasts an outage.
const backlogRelayConfig = `
sources: [{type: log_tail, path: %q, from_beginning: true}]
subscribers: [{id: siem, url: %q, secret_file: %q, retry: {max_attempts: 100, max_delay_ms: 10000}}]
relay: {instance_id: relay-%d}
`

func startRelays(t *testing.T, program, database string, count int) *relayGroup {
	g := &relayGroup{subscriber: newMarkerReceiver(t, "X-PurpleWolf-Event-Id")}
	g.subscriber.Use(func(int, receivertest.Request) receivertest.Answer {
		return receivertest.Answer{Status: http.StatusServiceUnavailable}
	})
	dir := t.TempDir()
	secret := filepath.Join(dir, "secret")
	writeFile(t, secret, relaySecret)
	var logs []*os.File
	for i := range count {
		log, err := os.Create(filepath.Join(dir, fmt.Sprintf("traefik-%d.log", i)))
		must(t, err)
		t.Cleanup(func() { _ = log.Close() })
		logs = append(logs, log)
		config := filepath.Join(dir, fmt.Sprintf("relay-%d.yaml", i))
		writeFile(t, config, fmt.Sprintf(backlogRelayConfig, log.Name(), g.subscriber.URL, secret, i))
		g.nodes = append(g.nodes, startNode(t, database, program, "relay", "--config", config))
	}
	next := 0
	g.lines = startMarkerStream(t, func(marker string) error {
		next = (next + 1) % count
		_, err := fmt.Fprintf(logs[next], auditLine, time.Now().UTC().Format(time.RFC3339), marker)
		return err
	})
	return g
}

var emptyBacklog = regexp.MustCompile(`(?m)^pwrelay_backlog_depth\{.*\} 0$`)

func (g *relayGroup) finish(t *testing.T) {
	t.Helper()
	lines := g.lines.stop()
	g.subscriber.Use(g.subscriber.accept)
	g.subscriber.wantOneEventEach(t, lines)
	for _, r := range g.subscriber.Requests() {
		header := http.Header{}
		for _, name := range []string{"X-PurpleWolf-Timestamp", "X-PurpleWolf-Signature"} {
			header.Set(name, r.Get(name))
		}
		must(t, relaySignature(r.Body, header))
	}
	for _, n := range g.nodes {
		testkit.WaitFor(t, rollingTimeout, "the relay reports an empty backlog", func() bool { return emptyBacklog.MatchString(n.metrics(t)) })
		n.stop(t)
	}
	t.Logf("a backlog of %d log lines arrived from %d relays", lines, len(g.nodes))
}

func (n *rollingNode) metrics(t *testing.T) string {
	t.Helper()
	request, err := http.NewRequestWithContext(t.Context(), http.MethodGet, "http://"+n.address+"/metrics", nil)
	must(t, err)
	request.Header.Set("Authorization", "Bearer "+rollingAdminKey)
	response, err := http.DefaultClient.Do(request)
	must(t, err)
	body, err := io.ReadAll(response.Body)
	must(t, errors.Join(err, response.Body.Close()))
	return string(body)
}

// subscribe creates an agent's MCP subscription through a node, or renews it.
func subscribe(t *testing.T, n *rollingNode, eventType, url string) error {
	params := fmt.Appendf(nil, `{"name":%q,"delivery":{"mode":"webhook","url":%q,"secret":%q}}`, eventType, url, rollingSecret)
	response, err := n.api.ForwardMCP(t.Context(), client.ForwardedMCPCall{TenantID: shopTenant, User: "agent",
		MCPCall: client.MCPCall{Method: "events/subscribe", Params: params}})
	if response.Error != nil {
		return errors.New(response.Error.Message)
	}
	return err
}

func createOutboxTable(t *testing.T, db *pgxpool.Pool, program string) {
	t.Helper()
	schema, err := output(exec.CommandContext(t.Context(), program, "outbox", "schema", "postgres"))
	must(t, err)
	_, err = db.Exec(t.Context(), schema)
	must(t, err)
}
