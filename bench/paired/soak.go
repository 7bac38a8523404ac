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
	// soakKeptDays gives a delivery time to outlast a pause and its receiver's outages.
	soakKeptDays = 3
	// soakSpareDays covers the days up to the first deletion, and a late first pass.
	soakSpareDays = soakKeptDays + 4
	minSoak       = 3 * shortDay
	maxSoak       = (maxDays - soakSpareDays) * shortDay
	maxSoakRate   = 5000
	sampleEvery   = 5 * time.Second
)

// SoakOptions selects the length and load of the soak test.
type SoakOptions struct {
	Duration time.Duration // from the first deletion
	Rate     int
}

// RegisterFlags sets the defaults, and binds the options to flags.
func (o *SoakOptions) RegisterFlags(fs *flag.FlagSet) {
	fs.DurationVar(&o.Duration, "duration", 30*time.Minute, "how long to run after retention's first deletion, from 3m to 43m")
	fs.IntVar(&o.Rate, "rate", 100, "`events` per second")
}

// Validate returns an error for the first option that is out of range.
func (o SoakOptions) Validate() error {
	switch {
	case o.Duration < minSoak || o.Duration > maxSoak:
		return fmt.Errorf("--duration must be from %v to %v, got %v", minSoak, maxSoak, o.Duration)
	case o.Rate < 1 || o.Rate > maxSoakRate:
		return fmt.Errorf("--rate must be from 1 to %d, got %d", maxSoakRate, o.Rate)
	}
	return nil
}

// RunSoak runs two nodes of the working tree under traffic.Deployment.Churn while their store
// expires. It prints a line for each minute, and returns an error if something grows or is lost.
func RunSoak(ctx context.Context, o SoakOptions, out, progress io.Writer) (err error) {
	if err := checkPlatform(runtime.GOOS); err != nil {
		return err
	}
	config := traffic.DeploymentConfig{
		Workload:      traffic.Workload{Nodes: 2, IDs: traffic.OwnIDs},
		OutboxTable:   true,
		KeepSentinels: soakKeptDays * shortDay,
	}
	if config.Workload.Payloads, err = payload.Load(payload.Realistic); err != nil {
		return err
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
	config.Binary = tree.Path
	s := &soak{SoakOptions: o, out: out}
	defer func() { err = errors.Join(err, s.side.close()) }()
	if err := s.side.start(ctx, storePostgres, config); err != nil {
		return err
	}
	if s.store, err = openAgingStore(&s.side, newCalendar(int(o.Duration/shortDay)+soakSpareDays)); err != nil {
		return err
	}
	defer func() { err = errors.Join(err, s.store.db.Close()) }()
	if err := s.store.partition(ctx); err != nil {
		return err
	}
	return s.run(ctx)
}

type soak struct {
	SoakOptions
	side  side
	store agingStore
	out   io.Writer

	firstDeletion time.Time
	samples       [][]float64 // since then, each in the order of gauges
}

func (s *soak) run(ctx context.Context) error {
	watching, cancel := context.WithCancel(ctx)
	defer cancel()
	stop := make(chan struct{})
	var watchErr error
	go func() {
		defer close(stop)
		watchErr = s.watch(watching)
	}()
	did, err := s.side.deployment.Churn(ctx, s.Rate, stop)
	cancel()
	<-stop
	if err != nil {
		return err
	}
	fmt.Fprintf(s.out, "\nNothing was lost: %d events, %d checked deliveries, %d simulated receiver failures, %d endpoint changes.\n",
		did.Events, did.Deliveries, did.Faults, did.Changes)
	fmt.Fprintf(s.out, "That includes %d events from the outbox table, %d addressed events and %d MCP subscriptions.\n\n",
		did.TableEvents, did.AddressedEvents, did.Subscriptions)
	if watchErr != nil {
		return watchErr
	}
	return judge(s.out, gauges, s.samples)
}

// watch expires one day after another and takes samples, until the duration has passed.
func (s *soak) watch(ctx context.Context) error {
	printHeader(s.out)
	for day, end := range s.store.days {
		if old := day - soakKeptDays - 1; old >= 0 {
			if err := s.store.backdateDeliveries(ctx, old); err != nil {
				return err
			}
			if err := s.store.expire(ctx, old); err != nil {
				return err
			}
		}
		var today [][]float64
		for left := shortDay - sampleEvery; left >= 0; left -= sampleEvery {
			if err := sleep(ctx, time.Until(end.Add(-left))); err != nil {
				return err
			}
			values, err := s.sample(ctx)
			if err != nil {
				return err
			}
			today = append(today, values)
		}
		printRow(s.out, day+1, today)
		if s.firstDeletion.IsZero() {
			continue
		}
		if time.Since(s.firstDeletion) >= s.Duration {
			return nil
		}
	}
	return errors.New("retention began too late, or not at all")
}

func (s *soak) sample(ctx context.Context) ([]float64, error) {
	nodes, receiverConnections, err := s.side.deployment.Resources(ctx)
	if err != nil {
		return nil, err
	}
	var connections, partitions, tables, permanent, outbox float64
	var days int
	if err := s.store.db.QueryRowContext(ctx, soakQuery).Scan(&connections, &partitions, &tables, &permanent, &outbox, &days); err != nil {
		return nil, fmt.Errorf("read the database's statistics: %w", err)
	}
	values := append(processFigures(nodes, receiverConnections), connections, partitions, tables, permanent, outbox)
	if days == len(s.store.days) {
		return values, nil
	}
	if s.firstDeletion.IsZero() {
		s.firstDeletion = time.Now()
		fmt.Fprintln(s.out, "Retention has deleted the first day.")
	}
	s.samples = append(s.samples, values)
	return values, nil
}
