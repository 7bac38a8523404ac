package traffic

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"github.com/surehook/surehook/client"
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
	// StallTimeout is how long Publish waits for the next delivery before it
	// counts the remaining events as missing.
	StallTimeout time.Duration
}

// Deployment is one server with default settings, an empty store and one
// endpoint that responds at once. It lets other benchmarks use this package's
// publishers and receiver. Its methods must not be called concurrently.
type Deployment struct {
	config DeploymentConfig
	rig    *rig
}

// Outcome describes the events of one call to Publish.
type Outcome struct {
	Published int
	Missing   int     // accepted but never delivered
	Seconds   float64 // from the start to the last delivery
	P50, P99  float64 // milliseconds from publish to delivery
}

// Deploy starts a deployment. The server is killed when ctx ends.
func Deploy(ctx context.Context, config DeploymentConfig) (*Deployment, error) {
	cert, err := newCertificate(config.Dir)
	if err != nil {
		return nil, err
	}
	// The store is named SQLite in either case, so that the rig looks for no server of its own.
	t := &trial{env: &environment{cert: cert}, Result: Result{Scenario: "deployment", Store: storeSQLite}}
	if config.Database != "" {
		t.settings = []string{"SUREHOOK_DATABASE=" + config.Database}
	}
	r := &rig{trial: t, binary: config.Binary, dir: config.Dir, adminKey: rand.Text()}
	_, _ = rand.Read(r.masterKey[:]) // never fails
	if err := r.startNodes(ctx); err != nil {
		return nil, err
	}
	d := &Deployment{config: config, rig: r}
	err = d.run(ctx, func(ctx context.Context) {
		if len(config.Profile) > 0 {
			r.setDefaultProfile(ctx, config.Profile)
		}
		r.subscribe(ctx, deploymentTenant, r.listen(respondAfter(0)))
	})
	if err != nil {
		d.Close()
		return nil, err
	}
	return d, nil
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

// PID returns the server's process ID.
func (d *Deployment) PID() int { return d.rig.nodes[0].process.Pid }

// Close kills the server and stops the receiver.
func (d *Deployment) Close() { d.rig.close() }

// Publish sends rate events per second for the duration that starts at begin,
// and waits for their deliveries. A rate of 0 sends events at once, as fast as
// the server accepts them.
func (d *Deployment) Publish(ctx context.Context, begin time.Time, rate int, duration time.Duration) (Outcome, error) {
	var s *stream
	err := d.run(ctx, func(ctx context.Context) {
		s = d.rig.publish(ctx, load{tenant: only(deploymentTenant), rate: rate, duration: duration, begin: begin})
		d.drain(ctx, s)
	})
	if err != nil {
		return Outcome{}, err
	}
	return Outcome{
		Published: len(s.events),
		Missing:   s.missing(),
		Seconds:   s.completionSeconds(),
		P50:       s.percentile(50),
		P99:       s.percentile(99),
	}, nil
}

// drain waits for as long as deliveries keep arriving.
func (d *Deployment) drain(ctx context.Context, s *stream) {
	for pending := s.missing(); pending > 0; pending = s.missing() {
		if !poll(ctx, d.config.StallTimeout, func() bool { return s.missing() < pending }) {
			break
		}
	}
	if !d.rig.nodes[0].running() {
		d.rig.fail(errors.New("the server exited"))
	}
}

// run calls step and returns the first failure that the rig reported.
func (d *Deployment) run(ctx context.Context, step func(context.Context)) error {
	stepCtx, fail := context.WithCancelCause(ctx)
	defer fail(nil)
	d.rig.fail = fail
	step(stepCtx)
	if ctx.Err() != nil {
		return ctx.Err()
	}
	if err := context.Cause(stepCtx); err != nil {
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
