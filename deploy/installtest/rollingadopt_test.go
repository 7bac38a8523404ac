//go:build linux

package installtest

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"os/exec"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/surehook/surehook/client"
	"github.com/surehook/surehook/internal/testkit"
	"github.com/surehook/surehook/internal/testkit/receivertest"
)

const adoptingTenant = "acme"

func TestRollingUpgradeAdoptsAnOutboxTableSubscriptionsAndAddressing(t *testing.T) {
	installTier(t)
	const events = 1000
	old := buildRelease(t, lastReleaseBeforeOutbox)
	c := startRollingCluster(t, old, 10*time.Millisecond)
	first := c.nodes[0]
	second := c.nodes[1]
	a := newAdopter(t, c)
	c.publishMore(t, events)
	testkit.WaitFor(t, rollingTimeout, "a retry is pending", func() bool { return c.count(t, pendingRetries) > 0 })

	first.replace(t, binary)
	c.publishMore(t, events)
	wantError(t, a.subscribe(t, first), "older release")
	_, err := a.publishAddressed(t, first)
	if p, ok := errors.AsType[*client.Problem](err); !ok || p.Status != http.StatusConflict {
		t.Errorf("an addressed event beside an old node: got %v, want 409", err)
	}
	checkReads(t, c, second)
	checkImport(t, second)

	second.replace(t, binary)
	c.publishMore(t, events)
	testkit.WaitFor(t, rollingTimeout, "a subscription is accepted", func() bool { return a.subscribe(t, first) == nil })
	var addressed client.Receipt
	testkit.WaitFor(t, rollingTimeout, "an addressed event is accepted", func() bool {
		addressed, err = a.publishAddressed(t, second)
		return err == nil
	})
	rows := a.addOutboxTable(t)
	c.publishMore(t, events)
	c.finish(t)

	awaitEvents(t, a.agent, rows)
	awaitEvents(t, a.named, append(rows, addressed.ID))
	if addressed.Deliveries != 1 {
		t.Errorf("the addressed event has %d deliveries, want only that to its endpoint", addressed.Deliveries)
	}
	testkit.WaitFor(t, rollingTimeout, "the outbox table is empty", func() bool { return c.count(t, "surehook_outbox") == 0 })
	checkNoReturn(t, c, old)
}

// checkImport runs the new CLI's import, with an empty cell, against a node.
func checkImport(t *testing.T, n *rollingNode) {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), binary, "endpoints", "import", "-", "--json")
	cmd.Env = []string{"SUREHOOK_URL=http://" + n.address, "SUREHOOK_KEY=" + rollingAdminKey}
	cmd.Stdin = strings.NewReader("uid,tenant_id,url,secret,description\nimported,idle,http://127.0.0.1:9/," + rollingSecret + ",\n")
	out, err := output(cmd)
	must(t, err)
	if !strings.Contains(out, `"action":"create"`) {
		t.Errorf("the import printed %s, want a created endpoint", out)
	}
}

// adopter is a tenant that starts to use the features which 1.1.0 lacks.
type adopter struct {
	cluster      *rollingCluster
	agent, named *receivertest.Receiver
	namedID      string
}

// newAdopter creates the tenant's endpoint and event type, through a node of 1.1.0.
func newAdopter(t *testing.T, c *rollingCluster) *adopter {
	a := &adopter{cluster: c, agent: receivertest.New(t, receivertest.EchoChallenge), named: receivertest.New(t, nil)}
	api := c.nodes[0].api
	_, err := api.PutEventType(t.Context(), client.EventType{Name: payloadType(0)})
	must(t, err)
	endpoint, err := api.CreateWebhook(t.Context(), client.WebhookInput{TenantID: adoptingTenant, URL: a.named.URL})
	must(t, err)
	a.namedID = endpoint.ID
	return a
}

func (a *adopter) subscribe(t *testing.T, n *rollingNode) error {
	return subscribe(t, n, payloadType(0), a.agent.URL)
}

// subscribe creates an agent's MCP subscription through a node, or renews it.
func subscribe(t *testing.T, n *rollingNode, eventType, url string) error {
	params := fmt.Appendf(nil, `{"name":%q,"delivery":{"mode":"webhook","url":%q,"secret":%q}}`, eventType, url, rollingSecret)
	response, err := n.api.ForwardMCP(t.Context(), client.ForwardedMCPCall{TenantID: adoptingTenant, User: "agent",
		MCPCall: client.MCPCall{Method: "events/subscribe", Params: params}})
	if response.Error != nil {
		return errors.New(response.Error.Message)
	}
	return err
}

func (a *adopter) publishAddressed(t *testing.T, n *rollingNode) (client.Receipt, error) {
	return n.api.Publish(t.Context(), client.Event{Type: payloadType(0), TenantID: adoptingTenant, WebhookIDs: []string{a.namedID}, Data: a.cluster.payloads[0]})
}

// addOutboxTable creates the table, and restarts one node after the other to drain it. It commits
// rows before, between and after the restarts, and returns their events' IDs.
func (a *adopter) addOutboxTable(t *testing.T) (ids []string) {
	c := a.cluster
	createOutboxTable(t, c.db, binary)
	insertRows := func() {
		for range 50 {
			id := "row-" + strconv.Itoa(len(ids))
			event, err := json.Marshal(client.Event{ID: id, Type: payloadType(0), TenantID: adoptingTenant, Data: c.payloads[0]})
			must(t, err)
			_, err = c.db.Exec(t.Context(), `INSERT INTO surehook_outbox (event) VALUES ($1)`, string(event))
			must(t, err)
			ids = append(ids, id)
		}
	}
	insertRows()
	for _, n := range c.nodes {
		n.settings = []string{"SUREHOOK_OUTBOX=" + n.database}
		n.replace(t, binary)
		insertRows()
	}
	return ids
}

func createOutboxTable(t *testing.T, db *pgxpool.Pool, program string) {
	t.Helper()
	schema, err := output(exec.CommandContext(t.Context(), program, "outbox", "schema", "postgres"))
	must(t, err)
	_, err = db.Exec(t.Context(), schema)
	must(t, err)
}

// awaitEvents waits until a receiver has a request for each of the events.
func awaitEvents(t *testing.T, receiver *receivertest.Receiver, ids []string) {
	t.Helper()
	for _, id := range ids {
		quoted := []byte(strconv.Quote(id))
		testkit.WaitFor(t, rollingTimeout, id+" arrives at "+receiver.URL, func() bool {
			return slices.ContainsFunc(receiver.Requests(), func(r receivertest.Request) bool { return bytes.Contains(r.Body, quoted) })
		})
	}
}
