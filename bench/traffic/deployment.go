package traffic

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"os"
	"path/filepath"
	"time"

	"github.com/surehook/surehook/client"
	"github.com/surehook/surehook/internal/app"
)

const (
	deploymentTenant = "bench"
	logTailBytes     = 2000 // enough for the last few log lines or the end of a panic
)

// DeploymentConfig describes a Deployment.
type DeploymentConfig struct {
	Binary   string
	Dir      string // an empty directory for the store and the log; the caller removes it
	Database string // a PostgreSQL connection string; empty selects SQLite
	Profile  []byte // the endpoint's custom profile as JSON; empty selects standard
	Workload Workload
	// Subscriptions is the number of MCP subscriptions that match no event, and renew while Publish runs.
	Subscriptions int
	// OutboxTable adds an outbox table to Database, through which Churn publishes a part of its events.
	OutboxTable bool
	// KeepSentinels is how long expired MCP subscriptions are kept; 0 selects the server's default.
	KeepSentinels time.Duration
	// StallTimeout is how long Publish waits for the next delivery before it
	// counts the remaining events as missing.
	StallTimeout time.Duration
}

// Deployment is one or more nodes with default settings, an empty store and an endpoint
// for each tenant that responds at once. It lets other benchmarks use this package's
// publishers and receiver. Only Resources and Waiting may be called concurrently with other methods.
type Deployment struct {
	config DeploymentConfig
	rig    *rig
	proxy  *databaseProxy // nil if the workload has none
	agents *agents        // nil without subscriptions

	admin     *client.Client
	endpoints []string // IDs
	order     orderCheck
	backlog   *stream // nil until FillBacklog
}

// Outcome describes the events of one call to Publish.
type Outcome struct {
	Published   int
	Seconds     float64 // from the start to the last delivery
	Accept      Latency // from publish to the 202, or to the commit in the outbox
	Arrival     Latency // from publish to delivery
	AfterAccept Latency // from the 202 or the commit to delivery
}

// Latency holds percentiles in milliseconds.
type Latency struct{ P50, P99 float64 }

// Deploy starts a deployment. The server is killed when ctx ends.
func Deploy(ctx context.Context, config DeploymentConfig) (*Deployment, error) {
	cert, err := newCertificate(config.Dir)
	if err != nil {
		return nil, err
	}
	// The store is named SQLite in either case, so that the rig looks for no server of its own.
	t := &trial{env: &environment{cert: cert}, binary: config.Binary, logName: "deployment", Result: Result{Scenario: "deployment", Store: storeSQLite}}
	d := &Deployment{config: config}
	database := config.Database
	if config.Workload.Proxy {
		if d.proxy, err = distantDatabase(ctx, database, config.Workload.Distance); err != nil {
			return nil, err
		}
		database = d.proxy.dsn
	}
	if database != "" {
		t.settings = []string{"SUREHOOK_DATABASE=" + database}
	}
	if config.Subscriptions > 0 {
		t.settings = append(t.settings, "SUREHOOK_TEST_RATE=0") // creating them would take half an hour
	}
	if config.KeepSentinels > 0 {
		t.settings = append(t.settings, "SUREHOOK_KEEP_SENTINELS="+config.KeepSentinels.String())
	}
	r := &rig{trial: t, dir: config.Dir, adminKey: rand.Text(), nodeCount: config.Workload.Nodes}
	d.rig = r
	_, _ = rand.Read(r.masterKey[:]) // never fails
	if config.OutboxTable {
		if r.table, err = sharedAppDatabase(ctx, config.Database); err != nil {
			return nil, err
		}
		t.settings = append(t.settings, "SUREHOOK_OUTBOX="+r.table.url)
	}
	if err := r.startNodes(ctx); err != nil {
		d.Close()
		return nil, err
	}
	err = d.run(ctx, func(ctx context.Context) {
		if len(config.Profile) > 0 {
			r.setDefaultProfile(ctx, config.Profile)
		}
		if config.Subscriptions > 0 { // first, so that the endpoints do not get their events
			d.agents = r.startAgents(ctx, config.Subscriptions)
		}
		if err := d.createEndpoints(ctx); err != nil {
			r.fail(fmt.Errorf("create endpoint: %w", err))
		}
		if config.Workload.Outbox {
			r.connectOutbox(ctx, config.Database)
		}
	})
	if err != nil {
		d.Close()
		return nil, err
	}
	return d, nil
}

// createEndpoints starts the receiver, and gives each tenant an endpoint with the workload's settings.
func (d *Deployment) createEndpoints(ctx context.Context) (err error) {
	if d.admin, err = client.New("http://"+d.rig.nodes[0].addr, d.rig.adminKey); err != nil {
		return err
	}
	w := d.config.Workload
	var in client.WebhookInput
	handler := d.rig.handler(respondAfter(0))
	if w.Ordered {
		in.Ordering = "sequence"
		handler = d.order.handler(d.rig)
	}
	if w.Concurrency > 0 {
		in.Limits = &client.Limits{Concurrency: w.Concurrency}
	}
	origin := d.rig.serve(handler)
	for _, tenant := range w.tenants() {
		in.TenantID = tenant
		in.URL = origin + "/" + tenant
		endpoint, err := d.admin.CreateWebhook(ctx, in)
		if err != nil {
			return err
		}
		d.endpoints = append(d.endpoints, endpoint.ID)
	}
	return nil
}

// setDefaultProfile gives new endpoints a custom profile.
func (r *rig) setDefaultProfile(ctx context.Context, definition []byte) {
	in := client.ProfileInput{Default: new(true)}
	c, err := client.New("http://"+r.nodes[0].addr, r.adminKey)
	if err == nil {
		err = json.Unmarshal(definition, &in.ProfileDefinition)
	}
	if err == nil {
		_, err = c.Profiles().Put(ctx, "custom", in)
	}
	if err != nil {
		r.fail(fmt.Errorf("store the profile: %w", err))
	}
}

// PIDs returns the process IDs of the nodes.
func (d *Deployment) PIDs() (pids []int) {
	for _, n := range d.rig.nodes {
		pids = append(pids, n.process.Pid)
	}
	return pids
}

// SQLiteFile returns the path of the store, if it is SQLite.
func (d *Deployment) SQLiteFile() string { return filepath.Join(d.rig.dataDir(0), app.StoreFile) }

// RoundTrips returns the nodes' round trips to the database so far, or NaN without a proxy.
func (d *Deployment) RoundTrips() float64 {
	if d.proxy == nil {
		return math.NaN()
	}
	return float64(d.proxy.roundTrips.Load())
}

// Close kills the server and stops the receiver.
func (d *Deployment) Close() {
	d.rig.close()
	if d.rig.table != nil {
		_ = d.rig.table.db.Close() // every statement has returned
	}
}

// Publish sends rate events per second for the duration that starts at begin,
// and waits for their deliveries. A rate of 0 sends events at once, as fast as
// the server accepts them.
func (d *Deployment) Publish(ctx context.Context, begin time.Time, rate int, duration time.Duration) (Outcome, error) {
	var s *stream
	inTurn := d.config.Workload.tenantsInTurn()
	err := d.run(ctx, func(ctx context.Context) {
		if d.agents != nil {
			defer d.agents.keepRenewing(ctx)()
		}
		s = d.rig.publish(ctx, load{tenant: inTurn, rate: rate, duration: duration, begin: begin, workload: d.config.Workload})
		d.drain(ctx, s)
	})
	if err != nil {
		return Outcome{}, err
	}
	return Outcome{
		Published:   len(s.events),
		Seconds:     s.completionSeconds(),
		Accept:      s.latency(func(e *event) float64 { return millis(e.accepted - e.published) }),
		Arrival:     s.latency(func(e *event) float64 { return millis(e.arrived) - millis(e.published) }),
		AfterAccept: s.latency(func(e *event) float64 { return millis(e.arrived) - millis(e.accepted) }),
	}, nil
}

// drain waits for as long as deliveries keep arriving, and fails the run if any is missing.
func (d *Deployment) drain(ctx context.Context, s *stream) {
	for pending := s.missing(); pending > 0; pending = s.missing() {
		if !poll(ctx, d.config.StallTimeout, func() bool { return s.missing() < pending }) {
			break
		}
	}
	d.checkRunning()
	if missing := s.missing(); missing > 0 {
		d.rig.fail(fmt.Errorf("%d of %d accepted events were not delivered", missing, len(s.events)))
	}
}

func (d *Deployment) checkRunning() {
	for _, n := range d.rig.nodes {
		if !n.running() {
			d.rig.fail(errors.New("the server exited"))
		}
	}
}

// run calls step and returns the first failure that the rig reported, and the first violation of order.
func (d *Deployment) run(ctx context.Context, step func(context.Context)) error {
	stepCtx, fail := context.WithCancelCause(ctx)
	defer fail(nil)
	d.rig.fail = fail
	step(stepCtx)
	if ctx.Err() != nil {
		return ctx.Err()
	}
	if err := errors.Join(context.Cause(stepCtx), d.order.err()); err != nil {
		return fmt.Errorf("%w; the server's log ends with:\n%s", err, d.logTail())
	}
	return nil
}

// logTail only adds detail to an error, so it ignores errors of its own.
func (d *Deployment) logTail() []byte {
	logs, _ := filepath.Glob(filepath.Join(d.config.Dir, "*.log"))
	if len(logs) == 0 {
		return nil
	}
	log, _ := os.ReadFile(logs[0])
	return log[max(0, len(log)-logTailBytes):]
}
