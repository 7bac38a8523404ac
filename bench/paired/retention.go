package paired

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"runtime"
	"time"

	"github.com/surehook/surehook/bench/binaries"
	"github.com/surehook/surehook/bench/payload"
	"github.com/surehook/surehook/bench/traffic"
)

const (
	// shortDay is the interval of the node's retention job, so that each day has one pass.
	shortDay = time.Minute
	// passOffset is when that pass starts within a day, which leaves it time to finish.
	passOffset = 5 * time.Second
	// keptDays is how many past days the store keeps, as with the shortest --retain.
	keptDays = 2
	// maxDays ends a run before the node looks for missing partitions, which it does hourly.
	maxDays = 50
	// deleteTimeout bounds the wait for the last events to be deleted.
	deleteTimeout = 10 * time.Minute
)

// RetentionOptions selects the load of the retention benchmark.
type RetentionOptions struct {
	Store    string
	Rate     int
	Days     int
	Payload  string
	Workload traffic.Workload
}

// RegisterFlags sets the defaults, and binds the options to flags.
func (o *RetentionOptions) RegisterFlags(fs *flag.FlagSet) {
	o.Workload.Nodes = 1
	fs.StringVar(&o.Store, "store", storePostgres, "the `store`: sqlite or postgres")
	fs.IntVar(&o.Rate, "rate", 150, "`events` per second")
	fs.IntVar(&o.Days, "days", 12, "`number` of simulated days, of one minute each")
	fs.StringVar(&o.Payload, "payload", payload.Realistic, payloadUsage)
	fs.StringVar(&o.Workload.IDs, "ids", traffic.OwnIDs, idsUsage)
}

// Validate returns an error for the first option that is out of range.
func (o RetentionOptions) Validate() error {
	switch {
	case o.Store != storeSQLite && o.Store != storePostgres:
		return fmt.Errorf("unknown --store %q: choose %s or %s", o.Store, storeSQLite, storePostgres)
	case o.Days <= keptDays || o.Days > maxDays:
		return fmt.Errorf("--days must be from %d to %d, got %d", keptDays+1, maxDays, o.Days)
	}
	if highest := maxEvents / (o.Days * int(shortDay.Seconds())); o.Rate < 1 || o.Rate > highest {
		return fmt.Errorf("--rate must be from 1 to %d for %d days, got %d", highest, o.Days, o.Rate)
	}
	return validateWorkload(o.Workload)
}

// RunRetention runs the working tree twice at the same time. One side deletes as
// many events as it accepts, and the other keeps them all. It prints a line for each day.
func RunRetention(ctx context.Context, o RetentionOptions, out, progress io.Writer) (err error) {
	if err := checkPlatform(runtime.GOOS); err != nil {
		return err
	}
	if o.Workload.Payloads, err = payload.Load(o.Payload); err != nil {
		return fmt.Errorf("--payload: %w", err)
	}
	builder, err := binaries.NewBuilder(progress)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, builder.Close()) }()
	tree, err := builder.WorkingTree(ctx, "")
	if err != nil {
		return err
	}
	s := steadyState{out: out, pair: pair{
		builds:   [2]build{{name: "deleting", binary: tree.Path}, {name: "keeping", binary: tree.Path}},
		store:    o.Store,
		rate:     o.Rate,
		workload: o.Workload,
		timing:   timing{connect: connect, settle: settle, stall: stallTimeout},
	}}
	return s.run(ctx, o.Days)
}

// steadyState is a pair whose first side's events expire.
type steadyState struct {
	pair   pair
	stores [2]agingStore
	out    io.Writer
}

func (s *steadyState) run(ctx context.Context, count int) (err error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer func() { err = errors.Join(err, s.pair.close()) }()
	if err := s.pair.start(ctx); err != nil {
		return err
	}
	days := newCalendar(count)
	for i := range s.stores {
		if s.stores[i], err = openAgingStore(&s.pair.sides[i], days); err != nil {
			return err
		}
		defer func() { err = errors.Join(err, s.stores[i].db.Close()) }()
		if err := s.stores[i].partition(ctx); err != nil {
			return err
		}
	}
	s.printHeader()
	for day, end := range days {
		if day > keptDays {
			if err := s.stores[0].expire(ctx, day-keptDays-1); err != nil {
				return err
			}
		}
		if err := s.measureDay(ctx, day, end); err != nil {
			return fmt.Errorf("day %d: %w", day+1, err)
		}
	}
	return s.measureDeletion(ctx, count)
}

func (s *steadyState) printHeader() {
	fmt.Fprintln(s.out, "Sizes are in KB. The figures in parentheses are those of the side that keeps all events.")
	fmt.Fprintf(s.out, "%3s %8s %8s", "day", "held", "store")
	for _, p := range s.stores[0].parts() {
		fmt.Fprintf(s.out, " %10s", p.name)
	}
	fmt.Fprintf(s.out, " %14s %14s %14s\n", "p50 ms", "p99 ms", "CPU µs/event")
}

func (s *steadyState) measureDay(ctx context.Context, day int, end time.Time) error {
	before, err := s.pair.usage(ctx)
	if err != nil {
		return err
	}
	if time.Until(end) < minDuration {
		return errors.New("the servers are a day behind: lower --rate")
	}
	outcomes, after, err := s.pair.load(ctx, time.Until(end)-s.pair.timing.connect)
	if err != nil {
		return err
	}
	held, err := s.stores[0].events(ctx)
	if err != nil {
		return err
	}
	line := fmt.Appendf(nil, "%3d %8d %8.0f", day+1, held, after[0].store.stored/1000)
	for _, p := range s.stores[0].parts() {
		var size int64
		if err := s.stores[0].db.QueryRowContext(ctx, p.query).Scan(&size); err != nil {
			return fmt.Errorf("read the size of %s: %w", p.name, err)
		}
		line = fmt.Appendf(line, " %10d", size/1000)
	}
	deleting := newSample(outcomes[0], before[0], after[0])
	keeping := newSample(outcomes[1], before[1], after[1])
	both := func(a, b traffic.Value) string { return fmt.Sprintf("%s (%s)", a, b) }
	fmt.Fprintf(s.out, "%s %14s %14s %14s\n", line, both(deleting.P50, keeping.P50), both(deleting.P99, keeping.P99), both(deleting.CPU, keeping.CPU))
	return nil
}

// measureDeletion deletes the remaining days while nothing is published, because the
// cost would be lost in the noise of a load. The other side shows the cost of being idle.
func (s *steadyState) measureDeletion(ctx context.Context, days int) error {
	held, err := s.stores[0].events(ctx)
	if err != nil {
		return err
	}
	if err := s.pair.both(func(i int, _ *side) error { return s.stores[i].vacuum(ctx, "") }); err != nil {
		return err
	}
	before, err := s.pair.usage(ctx)
	if err != nil {
		return err
	}
	for day := days - keptDays - 1; day < days; day++ {
		if err := s.stores[0].expire(ctx, day); err != nil {
			return err
		}
	}
	if err := s.awaitDeletion(ctx); err != nil {
		return fmt.Errorf("wait for retention: %w", err)
	}
	if err := s.stores[0].vacuum(ctx, "event_keys"); err != nil {
		return err
	}
	after, err := s.pair.usage(ctx)
	if err != nil {
		return err
	}
	deleting := newSample(traffic.Outcome{Published: held}, before[0], after[0])
	idle := newSample(traffic.Outcome{Published: held}, before[1], after[1])
	fmt.Fprintf(s.out, "\nDeleting %d events took, per event: %.1f µs of node CPU", held, deleting.NodeCPU-idle.NodeCPU)
	if s.pair.store == storePostgres {
		fmt.Fprintf(s.out, ", %.1f µs of database CPU and %.0f bytes of WAL", deleting.DatabaseCPU-idle.DatabaseCPU, deleting.WAL-idle.WAL)
	}
	fmt.Fprintln(s.out)
	return nil
}

// awaitDeletion polls both sides, so that the polls cancel out.
func (s *steadyState) awaitDeletion(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, deleteTimeout)
	defer cancel()
	for {
		if err := sleep(ctx, time.Second); err != nil {
			return err
		}
		var found [2]bool
		err := s.pair.both(func(i int, _ *side) (err error) {
			found[i], err = s.stores[i].hasEvents(ctx)
			return err
		})
		if err != nil || !found[0] {
			return err
		}
	}
}
