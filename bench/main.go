// Command bench measures deliveries against a raw net/http loop of the same run:
// alternating rounds, the receiver in a process of its own, medians.
//
//	go run ./bench            # the whole table, several minutes
//	go run ./bench --quick --json
//	go run ./bench --traffic  # the real binary against slow and failing receivers
//	go run ./bench --aged     # the real binary on a large, old store
//	go run ./bench --kafka    # Kafka intake against POST /v1/events/batch
//	go run ./bench --outbox-table    # an outbox table in PostgreSQL, MariaDB and SQLite
//	go run ./bench --against COMMIT  # the working tree and a commit, side by side
//	go run ./bench --retention       # size and latency while retention deletes as fast as events arrive
//	go run ./bench --soak            # two nodes for half an hour: nothing grows, and nothing is lost
package main

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"os/exec"
	"os/signal"
	"slices"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/bench/paired"
	"github.com/surehook/surehook/bench/traffic"
)

type options struct {
	quick, json bool
	postgres    bool
	svixOnly    bool
	batchOnly   bool
	rounds      int
	history     int
	size        int
}

func main() {
	if paired.Selected(os.Args[1:]) {
		os.Exit(runPaired(os.Args[1:]))
	}
	if paired.RetentionSelected(os.Args[1:]) {
		os.Exit(runRetention(os.Args[1:]))
	}
	if paired.SoakSelected(os.Args[1:]) {
		os.Exit(runSoak(os.Args[1:]))
	}
	flag.Bool("soak", false, "check that two nodes level off and lose nothing; has its own flags, which --soak --help lists")
	flag.Bool("retention", false, "measure a store that deletes as fast as it accepts; has its own flags, which --retention --help lists")
	flag.String("against", "", "compare the working tree with this `commit`; has its own flags, which --against HEAD --help lists")
	var o options
	var role, arg string
	flag.BoolVar(&o.quick, "quick", false, "the main figures, in under a minute")
	flag.BoolVar(&o.json, "json", false, "print one JSON object")
	flag.BoolVar(&o.postgres, "postgres", false, "measure PostgreSQL as well, on a server of our own")
	flag.BoolVar(&o.svixOnly, "svix", false, "only compare publishing through /api/v1 with /v1/events")
	flag.BoolVar(&o.batchOnly, "batch", false, "only compare batches with single requests")
	flag.IntVar(&o.history, "history", 0, "finished events to fill in, and retention to remove them (10000000 takes some minutes and 10 GB; on SQLite a million at most); with --quick little else")
	flag.IntVar(&o.rounds, "rounds", 5, "alternating rounds of each comparison")
	flag.IntVar(&o.size, "size", 1024, "bytes of a body")
	flag.StringVar(&role, "role", "", "internal: what a child process does")
	flag.StringVar(&arg, "arg", "", "internal: its parameters")
	trafficMode := flag.Bool("traffic", false, "run the real binary against slow, distant, fragile and failing receivers")
	var trafficOptions traffic.Options
	trafficOptions.RegisterFlags(flag.CommandLine)
	flag.Parse()
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt)
	var err error
	switch {
	case role != "":
		err = child(ctx, role, arg)
	case *trafficMode || trafficOptions.Aged || trafficOptions.Kafka || trafficOptions.Table:
		err = runTraffic(ctx, trafficOptions, o.json)
	default:
		err = run(ctx, o)
	}
	stop()
	if err != nil {
		fmt.Fprintln(os.Stderr, "bench:", err)
		os.Exit(1)
	}
}

// startReceiver runs the receiver in a child process.
func startReceiver(ctx context.Context) (remote, error) {
	ctx, cancel := context.WithCancel(ctx)
	cmd, err := self(ctx, "receiver", "")
	if err != nil {
		cancel()
		return remote{}, err
	}
	out, err := cmd.StdoutPipe()
	if err == nil {
		err = cmd.Start()
	}
	if err != nil {
		cancel()
		return remote{}, err
	}
	r := remote{stop: func() {
		cancel()
		_ = cmd.Wait() // killed, as meant
	}}
	line, err := bufio.NewReader(out).ReadBytes('\n')
	if err == nil {
		err = json.Unmarshal(line, &r)
	}
	if err != nil {
		r.stop()
	}
	return r, err
}

func self(ctx context.Context, role, arg string) (*exec.Cmd, error) {
	exe, err := os.Executable()
	if err != nil {
		return nil, err
	}
	cmd := exec.CommandContext(ctx, exe, "--role", role, "--arg", arg)
	cmd.Stderr = os.Stderr
	return cmd, nil
}

// in runs a scenario in a child process and reads its result.
func in[T any](ctx context.Context, role string, s scenario) (out T, err error) {
	arg, err := json.Marshal(s)
	if err != nil {
		return out, err
	}
	cmd, err := self(ctx, role, string(arg))
	if err != nil {
		return out, err
	}
	b, err := cmd.Output()
	if err != nil {
		return out, fmt.Errorf("%s: %w", role, err)
	}
	return out, json.Unmarshal(b, &out)
}

// scenario is what a child is asked to do.
type scenario struct {
	Remote    remote  `json:"remote"`
	Endpoints int     `json:"endpoints"`
	Size      int     `json:"size"`
	WarmMs    int     `json:"warm_ms"`
	RunMs     int     `json:"run_ms"`
	PerS      float64 `json:"per_s,omitempty"`
	Pending   int     `json:"pending,omitempty"`
	Profile   string  `json:"profile,omitempty"`
	Rounds    int     `json:"rounds,omitempty"`
	Nodes     int     `json:"nodes,omitempty"`
	InFlight  int     `json:"in_flight,omitempty"` // requests at once; 0: the engine's default
	Database  string  `json:"database,omitempty"`  // of PostgreSQL; empty: SQLite

	Window  int            `json:"window,omitempty"` // events published but not yet delivered; 0: the default
	Ordered bool           `json:"ordered,omitempty"`
	Batch   surehook.Batch `json:"batch"`
}

func (s scenario) warm() time.Duration { return time.Duration(s.WarmMs) * time.Millisecond }
func (s scenario) run() time.Duration  { return time.Duration(s.RunMs) * time.Millisecond }

func child(ctx context.Context, role, arg string) error {
	if role == "receiver" {
		return serveReceiver(os.Stdout)
	}
	var s scenario
	if err := json.Unmarshal([]byte(arg), &s); err != nil {
		return err
	}
	roles := map[string]func(context.Context, scenario) (any, error){
		"raw": func(_ context.Context, s scenario) (any, error) {
			return rawLoop(s.Remote.URL, workers, s.Size, s.warm(), s.run())
		},
		"rate": engineRate, "latency": engineLatency, "noisy": engineNoisy, "backlog": engineBacklog, "rest": restPublish, "svix": svixPublish,
		"nodes": engineNodes, "sql": sqlPublish, "history": engineHistory, "batch": engineBatches,
	}
	f, ok := roles[role]
	if !ok {
		return errors.New("unknown role " + role)
	}
	got, err := profiled(s.Profile, func() (any, error) { return f(ctx, s) })
	if err != nil {
		return err
	}
	return json.NewEncoder(os.Stdout).Encode(got)
}

func median(v []float64) float64 {
	if len(v) == 0 {
		return 0
	}
	v = slices.Sorted(slices.Values(v))
	return v[len(v)/2]
}

func progress(format string, a ...any) { fmt.Fprintf(io.Writer(os.Stderr), format+"\n", a...) }
