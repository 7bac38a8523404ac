package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"slices"

	"github.com/surehook/surehook/bench/traffic"
)

// defineSuite binds the flags that all suites have. The options hold the defaults.
func defineSuite(fs *flag.FlagSet, o *traffic.Options) job {
	fs.StringVar(&o.Stores, "store", o.Stores, "`stores`, separated by commas: sqlite, postgres, cluster (two nodes) or cluster4")
	fs.IntVar(&o.Runs, "runs", o.Runs, "`number` of runs on each store, up to 100")
	fs.StringVar(&o.Binary, "binary", "", "measure this `file` instead of the working tree")
	fs.StringVar(&o.Logs, "logs", "", "keep the servers' logs of the last run in this `directory`")
	return job{
		check: func(arguments []string) error {
			o.Scenarios = arguments
			return errors.Join(refuseZeros(fs), o.Validate())
		},
		run: func(ctx context.Context, _, progress io.Writer) (report, error) {
			return traffic.Run(ctx, *o, progress)
		},
	}
}

// refuseZeros reports a parameter that was given as 0, which a scenario would replace with its default.
func refuseZeros(fs *flag.FlagSet) (err error) {
	parameters := []string{"rate", "latency", "count", "tenants", "workers", "duration", "seed"}
	fs.Visit(func(f *flag.Flag) {
		if slices.Contains(parameters, f.Name) && isZero(f.Value.String()) {
			err = fmt.Errorf("--%s must be above 0; leave it out for the default", f.Name)
		}
	})
	return err
}

func defineAgainst(fs *flag.FlagSet, o *traffic.Options) {
	fs.StringVar(&o.Against, "against", "", "alternate with this `commit`, or a binary's path that starts with / or a dot, and report ratios")
}

func defineHeadline(fs *flag.FlagSet) job {
	o := &traffic.Options{Suite: traffic.Headline, Stores: "sqlite,postgres", Runs: 3}
	fs.DurationVar(&o.Override.Duration, "duration", 0, "publish for this long in every scenario, for a quick check; the figures then differ")
	return defineSuite(fs, o)
}

func defineTraffic(fs *flag.FlagSet) job {
	o := &traffic.Options{Suite: traffic.Receivers, Stores: "sqlite,postgres,cluster", Runs: 3}
	defineAgainst(fs, o)
	fs.BoolVar(&o.HTTP2, "http2", false, "make the receivers speak only HTTP/2")
	p := &o.Override
	fs.IntVar(&p.Rate, "rate", 0, "`events` per second: for each tenant in mixed, and the receiver's limit in quota and chat")
	fs.DurationVar(&p.Latency, "latency", 0, "the receivers' response time: the highest median in mixed, and the later one in shift")
	fs.IntVar(&p.Count, "count", 0, "`number` of events that a tenant publishes at once")
	fs.IntVar(&p.Tenants, "tenants", 0, "`number` of tenants, in the scenarios that have many")
	fs.IntVar(&p.Workers, "workers", 0, "`number` of the receiver's workers in fragile and queueing")
	fs.DurationVar(&p.Duration, "duration", 0, "how long events are published")
	fs.Uint64Var(&p.Seed, "seed", 0, "`number` that draws the receivers and failures of mixed and flaky (default 1)")
	return defineSuite(fs, o)
}

func defineAged(fs *flag.FlagSet) job {
	o := &traffic.Options{Suite: traffic.Aged, Stores: "sqlite,cluster", Runs: 3}
	defineAgainst(fs, o)
	defaults := o.Suite.Defaults()
	fs.IntVar(&o.Override.Tenants, "tenants", defaults.Tenants, "`number` of tenants, each with one endpoint")
	fs.IntVar(&o.Override.Rate, "rate", defaults.Rate, "the healthy tenant's `events` per second")
	fs.DurationVar(&o.Override.Duration, "duration", defaults.Duration, "how long the healthy tenant publishes")
	return defineSuite(fs, o)
}

func defineAbuse(fs *flag.FlagSet) job {
	o := &traffic.Options{Suite: traffic.Abuse, Stores: "sqlite,postgres", Runs: 1}
	defaults := o.Suite.Defaults()
	fs.StringVar(&o.Routes, "routes", "", "make only the calls whose method, route and arguments match this `regexp`")
	fs.IntVar(&o.Override.Count, "count", defaults.Count, "`megabytes` of events that the abuser stores first")
	fs.IntVar(&o.Override.Workers, "workers", defaults.Workers, "`number` of the abuser's connections")
	fs.IntVar(&o.Override.Rate, "rate", defaults.Rate, "the healthy tenant's `events` per second")
	fs.DurationVar(&o.Override.Duration, "duration", defaults.Duration, "how long each call is repeated")
	return defineSuite(fs, o)
}

func defineBatch(fs *flag.FlagSet) job {
	o := &traffic.Options{Suite: traffic.Batch, Stores: "sqlite,postgres", Runs: 3}
	fs.DurationVar(&o.Override.Duration, "duration", o.Suite.Defaults().Duration, "how long deliveries are counted, after a warm-up")
	fs.DurationVar(&o.Override.Latency, "latency", 0, "the receiver's response time")
	return defineSuite(fs, o)
}

func defineKafka(fs *flag.FlagSet) job {
	o := &traffic.Options{Suite: traffic.Kafka, Stores: "sqlite,postgres", Runs: 1}
	defaults := o.Suite.Defaults()
	fs.IntVar(&o.Override.Count, "count", defaults.Count, "`number` of records in the topic")
	fs.IntVar(&o.Override.Workers, "workers", defaults.Workers, "`number` of connections to the REST API")
	return defineSuite(fs, o)
}

func defineOutbox(fs *flag.FlagSet) job {
	o := &traffic.Options{Suite: traffic.Outbox, Stores: "sqlite", Runs: 1}
	p := &o.Override
	fs.IntVar(&p.Count, "count", 0, "`number` of rows in drain (default 1000000), or of idle periods in arrival (default 3)")
	fs.IntVar(&p.Workers, "workers", 0, "`number` of connections to the REST API in drain (default 4)")
	fs.IntVar(&p.Rate, "rate", 0, "`rows` per second in arrival (default 100)")
	fs.DurationVar(&p.Duration, "duration", 0, "length of an idle period in arrival; the load lasts a sixth of it (default 1m)")
	return defineSuite(fs, o)
}
