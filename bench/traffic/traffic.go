// Package traffic measures the surehook binary against slow, distant, fragile
// and failing receivers. Events go in over REST and come out over HTTPS, all on
// loopback. Every scenario gets a new server with default settings and an empty
// store. CPU time and memory are read from /proc, so they require Linux.
package traffic

import (
	"cmp"
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"runtime"
	"slices"
	"strings"

	"github.com/surehook/surehook/internal/testkit/pgserver"
)

const (
	storeSQLite   = "sqlite"
	storePostgres = "postgres"
	storeCluster  = "cluster"  // two nodes on one PostgreSQL database
	storeCluster4 = "cluster4" // four nodes; runs only on request
)

var allStores = []string{storeSQLite, storePostgres, storeCluster, storeCluster4}

const defaultStores = storeSQLite + "," + storePostgres + "," + storeCluster

// clusterNodes is the number of nodes for the stores that have several.
var clusterNodes = map[string]int{storeCluster: 2, storeCluster4: 4}

// Options selects the scenarios, stores and binaries of a run.
type Options struct {
	Scenarios string // comma-separated; empty selects all
	Stores    string // comma-separated; empty selects defaultStores
	Runs      int    // of each scenario on each store; 0 is 1
	Binary    string // empty builds the checkout
	Baseline  string // a binary or a git revision; empty or "none" skips the comparison
	Aged      bool   // run only the scenario of a large, old installation
	Kafka     bool   // run only the comparison of Kafka intake with the REST API
	Table     bool   // choose among the scenarios of an outbox table
	HTTP2     bool   // receivers speak only HTTP/2
	Logs      string // directory that keeps the servers' logs
	Routes    string // a regular expression that selects the calls of abuse; empty selects all
	Override  Params // non-zero fields replace each scenario's defaults
}

// RegisterFlags binds the options to command-line flags.
func (o *Options) RegisterFlags(fs *flag.FlagSet) {
	fs.StringVar(&o.Scenarios, "scenario", "", "traffic: any of "+strings.Join(namesOf(scenarios), ",")+" (default all)")
	fs.StringVar(&o.Stores, "store", "", "traffic: any of "+strings.Join(allStores, ",")+" (default "+defaultStores+")")
	fs.IntVar(&o.Runs, "runs", 1, fmt.Sprintf("traffic: repeat each scenario up to %d times, and report medians", maxRuns))
	fs.StringVar(&o.Binary, "binary", "", "traffic: surehook binary to measure (default: build the checkout)")
	fs.StringVar(&o.Baseline, "baseline", "d35415f", "traffic: binary or git revision that burst compares CPU time with, or none")
	fs.BoolVar(&o.Aged, "aged", false, "run the real binary on a large, old store; takes the traffic flags")
	fs.BoolVar(&o.Kafka, "kafka", false, "compare Kafka intake with POST /v1/events/batch on the real binary; takes the traffic flags")
	fs.BoolVar(&o.Table, "outbox-table", false, "measure an outbox table on the real binary; takes the traffic flags, and the scenarios "+strings.Join(namesOf(tableScenarios()), ","))
	fs.BoolVar(&o.HTTP2, "http2", false, "traffic: receivers speak only HTTP/2")
	fs.StringVar(&o.Logs, "logs", "", "traffic: keep the servers' logs in this directory")
	fs.StringVar(&o.Routes, "routes", "", "traffic: regular expression that selects the calls of abuse (default all)")
	p := &o.Override
	fs.IntVar(&p.Rate, "rate", 0, "traffic: override the measured events per second (per tenant in mixed; the rate limit in quota and chat; fleet, burst and realistic default to full load)")
	fs.DurationVar(&p.Latency, "latency", 0, "traffic: override the receivers' response time (the highest median in mixed; the later one in shift)")
	fs.IntVar(&p.Count, "count", 0, "traffic: override the number of events published at once, per tenant (megabytes of stored events in abuse)")
	fs.IntVar(&p.Tenants, "tenants", 0, "traffic: override the number of tenants")
	fs.IntVar(&p.Workers, "workers", 0, "traffic: override the receiver's workers in fragile and queueing, or the connections in abuse")
	fs.DurationVar(&p.Duration, "duration", 0, "traffic: override how long events are published, or each call is repeated in abuse")
	fs.Uint64Var(&p.Seed, "seed", 0, "traffic: override the random seed of mixed and flaky, which is 1")
}

// environment holds the resources that all scenarios of a run share.
type environment struct {
	Options
	progress io.Writer
	dir      string
	cert     certificate
	postgres *pgserver.Server
}

// Run runs the selected scenarios and announces each on progress. A missed
// target is part of the report, not an error. After an error, the report holds
// the scenarios that finished.
func Run(ctx context.Context, o Options, progress io.Writer) (report Report, err error) {
	available := scenarios
	if o.Table {
		available = tableScenarios()
		o.Stores = cmp.Or(o.Stores, storeSQLite)
	}
	names, nameErr := choose("scenario", o.Scenarios, namesOf(available))
	if o.Aged {
		available = []scenario{agedScenario}
		names = []string{agedScenario.name}
		o.Stores = cmp.Or(o.Stores, storeSQLite+","+storeCluster)
	}
	if o.Kafka {
		available = []scenario{kafkaScenario}
		names = []string{kafkaScenario.name}
		o.Stores = cmp.Or(o.Stores, storeSQLite+","+storePostgres)
	}
	stores, storeErr := choose("store", cmp.Or(o.Stores, defaultStores), allStores)
	if err := errors.Join(nameErr, storeErr, o.Override.validate(), validateRuns(o.Runs)); err != nil {
		return report, err
	}
	if o.Baseline == "none" || !slices.Contains(names, "burst") {
		o.Baseline = ""
	}
	report = Report{Platform: runtime.GOOS + "/" + runtime.GOARCH, Cores: runtime.NumCPU(), HTTP2: o.HTTP2, Baseline: o.Baseline}
	env := &environment{Options: o, progress: progress}
	defer func() { err = errors.Join(err, env.close()) }()
	if err := env.prepare(ctx, stores); err != nil {
		return report, err
	}
	for _, s := range available {
		if !slices.Contains(names, s.name) {
			continue
		}
		results, err := env.repeat(ctx, s, stores)
		if err != nil {
			return report, err
		}
		report.Results = append(report.Results, results...)
	}
	return report, nil
}

func choose(kind, list string, known []string) ([]string, error) {
	if list == "" {
		return known, nil
	}
	names := strings.Split(list, ",")
	for _, name := range names {
		if !slices.Contains(known, name) {
			return nil, fmt.Errorf("unknown %s %q: choose from %s", kind, name, strings.Join(known, ", "))
		}
	}
	return names, nil
}

func (e *environment) prepare(ctx context.Context, stores []string) (err error) {
	if e.dir, err = os.MkdirTemp("", "surehook-traffic-"); err != nil {
		return err
	}
	if e.Logs != "" {
		if err := os.MkdirAll(e.Logs, 0o750); err != nil {
			return err
		}
	}
	if e.cert, err = newCertificate(e.dir); err != nil {
		return err
	}
	if e.Binary == "" {
		if e.Binary, err = Build(ctx, ".", e.dir); err != nil {
			return err
		}
	}
	if e.Baseline != "" {
		if e.Baseline, err = resolveBaseline(ctx, e.Baseline, e.dir); err != nil {
			return fmt.Errorf("baseline (skip it with --baseline none): %w", err)
		}
	}
	if slices.ContainsFunc(stores, func(store string) bool { return store != storeSQLite }) {
		e.postgres, err = pgserver.Start(ctx, pgserver.Config{})
	}
	return err
}

func (e *environment) close() (err error) {
	if e.postgres != nil {
		err = e.postgres.Close()
	}
	return errors.Join(err, os.RemoveAll(e.dir))
}
