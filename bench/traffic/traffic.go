// Package traffic measures the surehook binary against slow, distant, fragile
// and failing receivers. Events go in over REST and come out over HTTPS, all on
// loopback. Every scenario gets a new server with default settings and an empty
// store. CPU time and memory are read from /proc, so they require Linux.
package traffic

import (
	"context"
	"errors"
	"io"
	"os"
	"runtime"
	"slices"

	"github.com/surehook/surehook/bench/binaries"
	"github.com/surehook/surehook/internal/testkit/pgserver"
)

// environment holds the resources that all scenarios of a run share.
type environment struct {
	Options
	progress io.Writer
	dir      string
	cert     certificate
	postgres *pgserver.Server

	builder *binaries.Builder
	tree    binaries.Binary
	other   binaries.Binary // set with Options.Against
	limit   binaries.Binary // set for the headline
}

// Run runs the selected scenarios and announces each on progress. A missed
// target is part of the report, not an error. After an error, the report holds
// the scenarios that finished.
func Run(ctx context.Context, o Options, progress io.Writer) (report Report, err error) {
	if err := o.Validate(); err != nil {
		return report, err
	}
	env := &environment{Options: o, progress: progress}
	if env.builder, err = binaries.NewBuilder(progress); err != nil {
		return report, err
	}
	defer func() { err = errors.Join(err, env.close()) }()
	if err := env.build(ctx); err != nil {
		return report, err
	}
	if err := env.prepare(ctx); err != nil {
		return report, err
	}
	report = Report{
		Platform: runtime.GOOS + "/" + runtime.GOARCH,
		Cores:    runtime.NumCPU(),
		HTTP2:    o.HTTP2,
		Runs:     o.Runs,
		Against:  env.other.Name,
		headline: o.Suite.headline,
	}
	for _, s := range o.Suite.selected(o.Scenarios) {
		results, err := env.repeat(ctx, s)
		if err != nil {
			return report, err
		}
		report.Results = append(report.Results, results...)
	}
	return report, nil
}

// build builds the other side first, so that a mistyped commit fails at once.
func (e *environment) build(ctx context.Context) (err error) {
	if e.Against != "" {
		if e.other, err = e.builder.Other(ctx, e.Against); err != nil {
			return err
		}
	}
	if e.Suite.headline {
		if e.limit, err = e.builder.Limit(ctx); err != nil {
			return err
		}
	}
	e.tree, err = e.builder.WorkingTree(ctx, e.Binary)
	return err
}

func (e *environment) prepare(ctx context.Context) (err error) {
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
	if slices.ContainsFunc(e.stores(), onPostgres) {
		e.postgres, err = pgserver.Start(ctx, pgserver.Config{})
	}
	return err
}

func (e *environment) close() (err error) {
	if e.postgres != nil {
		err = e.postgres.Close()
	}
	return errors.Join(err, os.RemoveAll(e.dir), e.builder.Close())
}
