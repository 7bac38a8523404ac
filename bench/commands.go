package main

import (
	"context"
	"flag"
	"io"

	"github.com/surehook/surehook/bench/traffic"
)

// command describes a subcommand.
type command struct {
	name      string
	argument  string         // in the usage line; empty if the command takes none
	scenarios *traffic.Suite // set if the arguments select scenarios
	summary   string         // in the list of commands
	about     string
	takes     string // how long it runs with its defaults on two cores, without builds
	example   string // arguments and flags
	streams   bool   // it prints while it runs, and has no --json
	define    func(*flag.FlagSet) job
}

// job is a command whose options are bound to flags.
type job struct {
	// check takes the arguments and validates the options, after the flags are parsed.
	check func(arguments []string) error
	// run returns no report if the command streams its output to out.
	run func(ctx context.Context, out, progress io.Writer) (report, error)
}

// report holds a command's results. It also encodes as JSON.
type report interface {
	Empty() bool
	WriteTable(io.Writer) error
}

// commands lists the most common first.
var commands = []command{
	{
		name:    "headline",
		summary: "the README's figures, each beside the limit (make bench)",
		about: "Measures the README's figures, each beside the limit: a sender that stores nothing.\n" +
			"It prints a Markdown table, and fails if an event is lost.",
		takes:   "It takes about 9 minutes.",
		example: "--store sqlite",
		define:  defineHeadline,
	},
	{
		name:      "traffic",
		argument:  "[SCENARIO...]",
		scenarios: &traffic.Receivers,
		summary:   "throughput and latency with slow, limited and failing receivers",
		about: "Measures throughput, latency and memory with slow, limited and failing receivers.\n" +
			"Each scenario has its own defaults, which --json shows, and ignores the flags that do not apply to it.",
		takes:   "A scenario takes about 3 minutes for three runs on three stores, and all of them about an hour.",
		example: "flood --store sqlite,postgres --against main",
		define:  defineTraffic,
	},
	{
		name:     "compare",
		argument: "COMMIT",
		summary:  "the cost of an event in the working tree and in a commit, side by side",
		about: "Measures an event's CPU time, writes and latency in the working tree and in COMMIT, at the same time.\n" +
			"COMMIT can also be a binary's path that starts with / or a dot, 'limit' for a sender that stores nothing,\n" +
			"or 'plain' for the working tree without --owners and --ordered.",
		takes:   "It takes about 6 minutes, or a minute for one store and rate.",
		example: "main --store sqlite --rate 150",
		define:  defineCompare,
	},
	{
		name:    "aged",
		summary: "a restart on a large, old store",
		about:   "Measures a restart with 100,000 endpoints and a million pending retries, and a healthy tenant afterwards.",
		takes:   "It takes about 13 minutes.",
		example: "--store cluster --runs 1 --against main",
		define:  defineAged,
	},
	{
		name:    "abuse",
		summary: "a healthy tenant while another floods every API route",
		about:   "Measures a healthy tenant's latency while another tenant floods each API route in turn.",
		takes:   "It takes about 6 minutes for each store.",
		example: "--store sqlite --routes /v1/events",
		define:  defineAbuse,
	},
	{
		name:      "batch",
		argument:  "[SCENARIO...]",
		scenarios: &traffic.Batch,
		summary:   "batched deliveries against single requests",
		about:     "Compares the events per second of batches (max_events 100, max_wait_ms 500) and of single requests.",
		takes:     "It takes about 2 minutes.",
		example:   "ordered --store postgres",
		define:    defineBatch,
	},
	{
		name:    "kafka",
		summary: "Kafka intake against POST /v1/events/batch",
		about:   "Compares reading a Kafka topic with POST /v1/events/batch, in three rounds. It needs java and mvn.",
		takes:   "It takes about a minute.",
		example: "--store postgres --count 500000",
		define:  defineKafka,
	},
	{
		name:      "outbox",
		argument:  "[SCENARIO...]",
		scenarios: &traffic.Outbox,
		summary:   "throughput and latency of an outbox table",
		about:     "Measures the throughput and latency of an outbox table in PostgreSQL, MySQL and SQLite.",
		takes:     "It takes about 17 minutes.",
		example:   "drain-postgres --count 100000",
		define:    defineOutbox,
	},
	{
		name:    "retention",
		summary: "a store that deletes as fast as it accepts",
		about:   "Measures the size and latency of a store that deletes as fast as it accepts, and the cost of deleting.",
		takes:   "It takes about 14 minutes: one for each day, and two more.",
		example: "--store sqlite --days 6",
		streams: true,
		define:  defineRetention,
	},
	{
		name:    "soak",
		summary: "check that two nodes level off and lose nothing",
		about:   "Runs two nodes under changing load, and fails if an event is lost, an API call fails or a resource keeps growing.",
		takes:   "It takes about 36 minutes.",
		example: "--rate 200",
		streams: true,
		define:  defineSoak,
	},
}
