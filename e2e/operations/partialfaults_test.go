package operations

import (
	"context"
	"fmt"
	"net"
	"net/http"
	"net/url"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/surehook/surehook/internal/testkit"
	"github.com/surehook/surehook/internal/testkit/alerttest"
	"github.com/surehook/surehook/internal/testkit/nodetest"
)

const onlyCreated = `,"event_types":["a.created"]`

var deadCounted = regexp.MustCompile(`(?m)^webhook_dead_total\S* 1$`)

// damageRow flips one bit in the compressed data of an event in a backlog.
func (c *partialCluster) damageRow(t *testing.T) {
	const tenant = "damaged"
	endpoint := c.createEndpoint(tenant, c.receiver.URL, "")
	c.node().Call("PATCH", "/v1/webhooks/"+endpoint, `{"paused":true}`)
	for _, node := range c.nodes {
		// Each node has then loaded the pause, because an append checks the configuration's version.
		c.publish(t, node, bystanders[0], "")
	}
	var ids []string
	for range 12 {
		ids = append(ids, c.publish(t, c.node(), tenant, strings.Repeat("compressible ", 500)))
	}
	i := c.random.IntN(len(ids))
	damaged := ids[i]
	bit := fmt.Sprintf(`length(data) * 8 - %d`, 1+c.random.IntN(32)) // of the checksum; some bits of a frame change nothing
	column(t, c.dsn, `UPDATE surehook.events SET data = set_bit(data, `+bit+`, 1 - get_bit(data, `+bit+`)) WHERE id = '`+damaged+`'`)
	c.node().Call("PATCH", "/v1/webhooks/"+endpoint, `{"paused":false}`)

	if n := c.expectBystandersServed(t, c.nodes[:]...); n > 0 {
		t.Errorf("other tenants got %d duplicates", n)
	}
	c.expectArrivals(t, slices.Delete(ids, i, i+1)...)
	testkit.WaitFor(t, patience, "a dead letter that names the cause", func() bool {
		letters := c.node().Call("GET", "/v1/dead-letters?tenant_id="+tenant, "").Raw
		return strings.Contains(letters, `"event_damaged"`) && strings.Contains(letters, `"`+damaged+`"`)
	})
	testkit.WaitFor(t, patience, "the dead letter to be counted", func() bool {
		return deadCounted.MatchString(alerttest.Metrics(t, c.nodes[0].Addr) + alerttest.Metrics(t, c.nodes[1].Addr))
	})
	c.expectAlerts(t, "SurehookDeadLettersGrowing")
}

// holdLock keeps an owner's row locked, as an application's forgotten transaction would.
func (c *partialCluster) holdLock(t *testing.T) {
	const tenant = "locked"
	c.createEndpoint(tenant, c.receiver.URL, onlyCreated)
	c.expectArrivals(t, c.publish(t, c.node(), tenant, ""))
	conn, err := pgx.Connect(t.Context(), c.dsn)
	check(t, err)
	defer func() { _ = conn.Close(context.Background()) }()
	statement := []string{`SELECT FROM surehook.owners WHERE tenant = $1 FOR UPDATE`, `UPDATE surehook.owners SET tenant = tenant WHERE tenant = $1`}[c.random.IntN(2)]
	tx, err := conn.Begin(t.Context())
	check(t, err)
	_, err = tx.Exec(t.Context(), statement, tenant)
	check(t, err)
	for _, node := range c.nodes {
		keepPublishing(t, node, tenant)
	}

	c.expectBystandersServed(t, c.nodes[:]...)
	expectListed(t, c.node(), fmt.Sprint(conn.PgConn().PID()))
	c.expectAlerts(t, "SurehookJobFailing")
	c.expectBystandersServed(t, c.nodes[:]...)
	check(t, tx.Rollback(t.Context()))
	c.expectArrivals(t, c.publish(t, c.node(), tenant, ""))
}

// silenceConnection stops one of the second node's connections in the middle of an append that has
// locked an owner, and then kills that node or not. Nobody repairs this fault: the nodes must.
func (c *partialCluster) silenceConnection(t *testing.T) {
	const tenant, marker = "silenced", "this-request-is-cut"
	healthy, cut := c.nodes[0], c.nodes[1]
	c.createEndpoint(tenant, c.receiver.URL, onlyCreated)
	c.expectArrivals(t, c.publish(t, cut, tenant, ""))
	silenced := c.proxy.arm(marker, c.random.Float64())
	_, body := c.newEvent(tenant, marker+strings.Repeat("x", 1500))
	var request sync.WaitGroup
	defer request.Wait() // its node then gives up its lease, which repeats deliveries
	request.Go(func() { tryPublish(t.Context(), cut, body) })
	select {
	case <-silenced:
	case <-time.After(patience):
		t.Fatal("the event did not pass the proxy")
	}
	running := c.nodes[:]
	if killed := c.random.IntN(3) > 0; killed {
		cut.Kill()
		running = c.nodes[:1]
	}
	keepPublishing(t, healthy, tenant)

	id := c.publish(t, healthy, tenant, "")
	if len(running) == 1 {
		cut.Start() // otherwise its deliveries would wait for its lease
	}
	c.expectBystandersServed(t, running...)
	c.expectArrivals(t, id)
	c.expectAlerts(t)
}

// hostURL returns the receiver's URL with a host that the cluster's name servers know.
func (c *partialCluster) hostURL(t *testing.T, host string) *url.URL {
	t.Helper()
	if c.names == nil {
		t.Skip("a node's own resolv.conf needs root with CAP_SYS_ADMIN")
	}
	u, err := url.Parse(c.receiver.URL)
	check(t, err)
	u.Host = net.JoinHostPort(host, u.Port())
	return u
}

// breakAddress makes the first of a host's two addresses respond with 503.
func (c *partialCluster) breakAddress(t *testing.T) {
	const tenant = "two-addresses"
	u := c.hostURL(t, twoAddressHost)
	listener, err := new(net.ListenConfig).Listen(t.Context(), "tcp", net.JoinHostPort(extraAddress.String(), u.Port()))
	check(t, err)
	broken := &http.Server{ReadHeaderTimeout: patience, Handler: http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.WriteHeader(http.StatusServiceUnavailable)
	})}
	go func() { _ = broken.Serve(listener) }()
	defer func() { _ = broken.Close() }()
	c.createEndpoint(tenant, u.String(), "")

	ids := []string{c.publish(t, c.node(), tenant, ""), c.publish(t, c.node(), tenant, "")}
	c.expectBystandersServed(t, c.nodes[:]...)
	c.expectArrivals(t, ids...)
	c.expectAlerts(t)
}

// silenceNameServer stops the first of two name servers, and sends to hosts that no cache has.
func (c *partialCluster) silenceNameServer(t *testing.T) {
	tenants := []string{"quiet-a", "quiet-b", "quiet-c"}
	for _, tenant := range tenants {
		c.createEndpoint(tenant, c.hostURL(t, tenant+"."+zone).String(), `,"limits":{"attempts":1}`)
	}
	c.names.firstSilent.Store(true)
	defer c.names.firstSilent.Store(false)
	var ids []string
	for _, tenant := range tenants {
		ids = append(ids, c.publish(t, c.node(), tenant, ""))
	}
	c.expectBystandersServed(t, c.nodes[:]...)
	c.expectArrivals(t, ids...)
	c.expectAlerts(t)
}

// startWithOtherSettings adds a node that differs in one setting. None of them keeps more than
// the default, so the problem ends when the node stops.
func (c *partialCluster) startWithOtherSettings(t *testing.T) {
	settings := [][]string{{"--session-idle", "10m"}, {"--inbox-events", "10"}, {"--own-hosts", "hooks.example.com"}, {"--default-concurrency", "2"}}
	setting := settings[c.random.IntN(len(settings))]
	other := nodetest.New(t, c.dsn)
	other.Wrapper = c.nodes[0].Wrapper
	other.Args = append(other.Args, setting...)
	other.Start()
	c.expectBystandersServed(t, c.nodes[0], c.nodes[1], other)
	expectListed(t, c.node(), setting[0]+" is ")
	c.expectAlerts(t, "SurehookSettingsDiffer")
	other.Stop()
}
