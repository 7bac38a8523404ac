// Package paired compares the working tree with a commit. It runs both builds
// at the same time and at the same fixed rate, so that changes in the machine's
// speed affect both alike and cancel out of the ratios. It requires Linux.
package paired

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"runtime"
	"time"

	"github.com/surehook/surehook/bench/binaries"
	"github.com/surehook/surehook/bench/payload"
	"github.com/surehook/surehook/bench/traffic"
)

const (
	// connect lets the publishers open their connections, which would delay the first events.
	connect = 100 * time.Millisecond
	// warmUp opens the connections to the receiver and the database, and prepares the statements.
	warmUp = time.Second
	// settle lets a server record its last attempts, which it delays for up to 100 ms.
	settle = 200 * time.Millisecond
	// coolDown lets a node return to its idle polling interval.
	coolDown = 2 * time.Second
	// stallTimeout is longer than a request timeout (15 s) and the first retry delay together.
	stallTimeout = 30 * time.Second

	// saturationShare is the part of the slower build's full-load rate that
	// counts as near saturation. The rest absorbs changes in the machine's speed.
	saturationShare = 0.8

	// limitName takes the place of a commit to select bench/floor, which stores nothing.
	limitName = "limit"
	// plainName takes the place of a commit to select the working tree, with no owners and no ordering.
	plainName = "plain"
)

// Run builds both sides and compares them on each store at each rate. After an
// error, the report holds the comparisons that finished.
func Run(ctx context.Context, o Options, progress io.Writer) (report Report, err error) {
	if err := checkPlatform(runtime.GOOS); err != nil {
		return report, err
	}
	if o.Workload.Payloads, err = payload.Load(o.Payload); err != nil {
		return report, fmt.Errorf("--payload: %w", err)
	}
	builder, err := binaries.NewBuilder(progress)
	if err != nil {
		return report, err
	}
	defer func() { err = errors.Join(err, builder.Close()) }()
	tree, other, err := buildSides(ctx, builder, o)
	if err != nil {
		return report, err
	}
	r := runner{
		tree:     build{name: tree.Name, binary: tree.Path, subscriptions: o.Subscriptions},
		commit:   build{name: other.Name, binary: other.Path},
		pairs:    o.Pairs,
		timing:   timing{connect: connect, warmUp: warmUp, duration: o.Duration, settle: settle, stall: stallTimeout, idle: o.Idle},
		workload: o.Workload,
		progress: progress,
	}
	if o.Profile != "" {
		if r.tree.profile, err = os.ReadFile(o.Profile); err != nil {
			return report, err
		}
	}
	report = Report{Commit: other.Name, GoVersion: runtime.Version(), Cores: runtime.NumCPU(), Seconds: o.Duration.Seconds(), Payload: o.Payload, Workload: o.Workload}
	sameSetup := o.Profile == "" && o.Subscriptions == 0 && o.Against != plainName
	report.Identical = sameSetup && tree.Digest == other.Digest
	for _, store := range o.Stores {
		for _, rate := range o.Rates {
			c, err := r.compare(ctx, store, rate)
			if err != nil {
				return report, err
			}
			report.Comparisons = append(report.Comparisons, c)
		}
	}
	return report, nil
}

func checkPlatform(goos string) error {
	if goos != "linux" {
		return fmt.Errorf("this benchmark reads CPU time and disk writes from the Linux kernel, and does not run on %s", goos)
	}
	return nil
}

// runner runs the pairs of two builds.
type runner struct {
	tree, commit build
	pairs        int
	timing       timing
	workload     traffic.Workload
	progress     io.Writer
}

// buildSides builds the other side first, so that a mistyped commit fails at once.
func buildSides(ctx context.Context, builder *binaries.Builder, o Options) (tree, other binaries.Binary, err error) {
	switch o.Against {
	case limitName:
		other, err = builder.Limit(ctx)
	case plainName:
		other, err = builder.WorkingTree(ctx, o.Binary)
		other.Name = plainName
	default:
		other, err = builder.Other(ctx, o.Against)
	}
	if err != nil {
		return tree, other, err
	}
	tree, err = builder.WorkingTree(ctx, o.Binary)
	return tree, other, err
}

// compare runs all pairs for one store and rate, and alternates their order.
func (r *runner) compare(ctx context.Context, store string, rate int) (c Comparison, err error) {
	c = Comparison{Store: store, Rate: rate, NearSaturation: rate == nearSaturation}
	if c.NearSaturation {
		if c.Rate, err = r.saturationRate(ctx, store); err != nil {
			return c, fmt.Errorf("%s at full load: %w", store, err)
		}
	}
	for i := range r.pairs {
		label := fmt.Sprintf("%s at %s, pair %d of %d", store, c.rateLabel(), i+1, r.pairs)
		result, err := r.measure(ctx, store, c.Rate, i%2 == 0)
		if err != nil {
			return c, fmt.Errorf("%s: %w", label, err)
		}
		fmt.Fprintf(r.progress, "%s: CPU ratio %.3f\n", label, result.Tree.CPU/result.Commit.CPU)
		c.Pairs = append(c.Pairs, result)
	}
	c.summarize(r.workload)
	return c, nil
}

// saturationRate finds a rate that both builds can just keep while they share the machine.
func (r *runner) saturationRate(ctx context.Context, store string) (int, error) {
	result, err := r.measure(ctx, store, fullLoad, true)
	if err != nil {
		return 0, err
	}
	fmt.Fprintf(r.progress, "%s at full load: %s %.0f/s, %s %.0f/s\n",
		store, r.tree.name, result.Tree.Delivered, r.commit.name, result.Commit.Delivered)
	slower := float64(min(result.Tree.Delivered, result.Commit.Delivered))
	return max(1, int(saturationShare*slower)), nil
}

func (r *runner) measure(ctx context.Context, store string, rate int, treeFirst bool) (PairResult, error) {
	tree := 1
	if treeFirst {
		tree = 0
	}
	commit := 1 - tree
	p := pair{store: store, rate: rate, timing: r.timing, workload: r.workload}
	p.builds[tree] = r.tree
	p.builds[commit] = r.commit
	samples, err := p.run(ctx)
	return PairResult{TreeFirst: treeFirst, Tree: samples[tree], Commit: samples[commit]}, err
}
