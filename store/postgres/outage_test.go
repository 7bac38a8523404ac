package postgres_test

import (
	"context"
	"errors"
	"log/slog"
	"net/url"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/engine"
	"github.com/surehook/surehook/internal/testkit"
	"github.com/surehook/surehook/internal/testkit/enginetest"
	"github.com/surehook/surehook/internal/testkit/pgserver"
	"github.com/surehook/surehook/internal/testkit/receivertest"
	"github.com/surehook/surehook/store/postgres"
)

const reconnecting = "stopped responding, but a new one works"

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatalf("%v (%v)", err, errors.Unwrap(err))
	}
}

// through returns dsn with the proxies as its hosts.
func through(t *testing.T, dsn string, proxies ...*proxy) string {
	t.Helper()
	u, err := url.Parse(dsn)
	check(t, err)
	var hosts []string
	for _, p := range proxies {
		hosts = append(hosts, p.address)
	}
	u.Host = strings.Join(hosts, ",")
	query := u.Query()
	query.Set("target_session_attrs", "read-write")
	query.Del("sslmode") // the default tries each host twice
	u.RawQuery = query.Encode()
	return u.String()
}

func session(t *testing.T, dsn string) *pgx.Conn {
	t.Helper()
	conn, err := pgx.Connect(t.Context(), dsn)
	check(t, err)
	t.Cleanup(func() { _ = conn.Close(context.Background()) })
	return conn
}

// busyNode is an engine with one endpoint and several publishers.
type busyNode struct {
	log      testkit.Buffer
	receiver *receivertest.Receiver
	stop     func() // waits for the publishers

	mu       sync.Mutex
	accepted []string
	failures []error
}

func startBusyNode(t *testing.T, dsn string) *busyNode {
	t.Helper()
	n := &busyNode{receiver: receivertest.New(t, nil)}
	store, err := postgres.Open(t.Context(), dsn, postgres.Options{MaxConns: 4, Logger: slog.New(slog.NewTextHandler(&n.log, nil))})
	check(t, err)
	t.Cleanup(func() { check(t, store.Close()) })
	e := enginetest.Start(t, engine.Options{Store: store, AllowNetworks: enginetest.Loopback()})
	_, _, err = e.CreateWebhook(t.Context(), engine.Webhook{Platform: true, URL: n.receiver.URL}, engine.Actor{})
	check(t, err)
	running, cancel := context.WithCancel(t.Context())
	var publishers sync.WaitGroup
	n.stop = func() {
		cancel()
		publishers.Wait()
	}
	t.Cleanup(n.stop)
	t.Cleanup(func() {
		if t.Failed() {
			t.Logf("the store's log:\n%s", n.log.String())
		}
	})
	for range 4 {
		publishers.Go(func() {
			for running.Err() == nil {
				n.publish(t.Context(), e)
				<-time.After(100 * time.Millisecond)
			}
		})
	}
	n.receiver.Wait(t, 8)
	return n
}

func (n *busyNode) publish(ctx context.Context, e *engine.Engine) {
	id := e.NewID("evt")
	_, err := e.Publish(ctx, surehook.Event{ID: id, Type: "a.b", Data: []byte(`{}`)})
	n.mu.Lock()
	defer n.mu.Unlock()
	if err != nil {
		n.failures = append(n.failures, err)
		return
	}
	n.accepted = append(n.accepted, id)
}

func (n *busyNode) acceptedIDs() []string {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.accepted
}

// awaitProgress waits until new events are accepted, and every accepted event has arrived.
func (n *busyNode) awaitProgress(t *testing.T) {
	t.Helper()
	began := time.Now()
	want := len(n.acceptedIDs()) + 8
	testkit.WaitFor(t, time.Minute, "new events", func() bool { return len(n.acceptedIDs()) >= want })
	n.stop()
	testkit.WaitFor(t, time.Minute, "all accepted events", func() bool {
		arrived := make(map[string]bool)
		for _, r := range n.receiver.Requests() {
			arrived[r.ID()] = true
		}
		for _, id := range n.acceptedIDs() {
			if !arrived[id] {
				return false
			}
		}
		return true
	})
	t.Logf("publishing and delivery resumed after %s", time.Since(began))
}

// awaitRecovery also requires that no publish waited for its timeout.
func (n *busyNode) awaitRecovery(t *testing.T) {
	t.Helper()
	n.awaitProgress(t)
	for _, err := range n.failures {
		_, connecting := errors.AsType[*pgconn.ConnectError](err)
		if !connecting && errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("a publish waited on a dead connection until it timed out: %v", err)
		}
	}
	if !strings.Contains(n.log.String(), reconnecting) {
		t.Errorf("the connections were not replaced:\n%s", n.log.String())
	}
}

func TestNodeStartsBehindSilentHosts(t *testing.T) {
	t.Parallel() // it mostly waits
	dsn := pgserver.Database(t)
	hosts := []*proxy{newProxy(t, dsn), newProxy(t, dsn), newProxy(t, dsn)}
	hosts[0].silence()
	hosts[1].silence()
	began := time.Now()
	n := startBusyNode(t, through(t, dsn, hosts...))
	t.Logf("delivering after %s", time.Since(began))
	n.awaitProgress(t)
	// On a slow machine, the heartbeat and the listener may try a second host too.
	if tried := hosts[0].accepted.Load(); tried > 2*3 {
		t.Errorf("%d connections went to a silent host", tried)
	}
}

func TestNodeReplacesSilentConnections(t *testing.T) {
	t.Parallel() // it mostly waits
	dsn := pgserver.Database(t)
	p := newProxy(t, dsn)
	n := startBusyNode(t, through(t, dsn, p))
	admin := session(t, dsn)
	var old []int32 // without sessions that are still connecting
	check(t, admin.QueryRow(t.Context(), `SELECT array_agg(pid) FROM pg_stat_activity
		WHERE datname = current_database() AND application_name LIKE 'surehook%' AND query !~ '^(SHOW|$)'`).Scan(&old))
	p.silence()
	<-time.After(5 * time.Second)
	p.admitNew()
	n.awaitRecovery(t)
	testkit.WaitFor(t, time.Minute, "the old sessions to end, and a new listener", func() bool {
		var left, listeners int
		check(t, admin.QueryRow(t.Context(), `SELECT count(*) FILTER (WHERE pid = ANY($1)), count(*) FILTER (WHERE query LIKE 'LISTEN %')
			FROM pg_stat_activity WHERE datname = current_database()`, old).Scan(&left, &listeners))
		return left == 0 && listeners > 0
	})
}

func TestNodeFollowsAPromotion(t *testing.T) {
	t.Parallel() // it mostly waits
	primary, standby := replicatedPair(t)
	dsn := primary.DSN("postgres")
	first := newProxy(t, dsn)
	n := startBusyNode(t, through(t, dsn, first, newProxy(t, standby.DSN("postgres"))))
	first.silence()
	check(t, standby.Promote(t.Context()))
	n.awaitRecovery(t)
}

func TestNodeKeepsItsConnectionsToABusyDatabase(t *testing.T) {
	t.Parallel() // it mostly waits

	const wait = 7 * time.Second // longer than it takes to replace silent connections
	for name, delay := range map[string]func(t *testing.T, dsn string, p *proxy){
		"the pool waits for a lock": func(t *testing.T, dsn string, _ *proxy) {
			t.Helper()
			admin := session(t, dsn)
			_, err := admin.Exec(t.Context(), `BEGIN; LOCK TABLE surehook.pending`)
			check(t, err)
			<-time.After(wait)
			check(t, admin.Close(t.Context()))
		},
		"the server stalls": func(_ *testing.T, _ string, p *proxy) {
			p.stall.Lock()
			defer p.stall.Unlock()
			<-time.After(wait)
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			dsn := pgserver.Database(t)
			p := newProxy(t, dsn)
			n := startBusyNode(t, through(t, dsn, p))
			delay(t, dsn, p)
			n.awaitProgress(t)
			if strings.Contains(n.log.String(), reconnecting) {
				t.Errorf("working connections were closed:\n%s", n.log.String())
			}
		})
	}
}
