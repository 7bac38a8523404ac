package main

import (
	"context"
	"io"
	"regexp"
	"slices"
	"strings"

	"golang.org/x/sync/errgroup"

	"github.com/surehook/surehook/scripts/internal/testlog"
)

// The tests wait about half of the time, so four packages keep two cores busy.
const parallelPackages = 4

// A selection names the tests to run in one package.
type selection struct {
	pkg   string
	tests []string
}

// A runner runs selected tests. Test names are not unique across packages, so each
// package gets a go test command of its own.
type runner struct {
	flags []string
	alone string // the package that runs last, with nothing beside it
	out   io.Writer
}

// run adds the results to total.
func (r runner) run(ctx context.Context, selections []selection, total *testlog.Log) error {
	var together, alone []selection
	for _, s := range selections {
		if s.pkg == r.alone {
			alone = append(alone, s)
		} else {
			together = append(together, s)
		}
	}
	if err := r.runTogether(ctx, together, total); err != nil {
		return err
	}
	return r.runTogether(ctx, alone, total)
}

func (r runner) runTogether(ctx context.Context, selections []selection, total *testlog.Log) error {
	logs := make([]*testlog.Log, len(selections))
	var group errgroup.Group
	group.SetLimit(parallelPackages)
	for i, s := range selections {
		group.Go(func() error {
			var err error
			logs[i], err = goTest(ctx, slices.Concat(r.flags, []string{"-run", pattern(s.tests), s.pkg}), r.out)
			return err
		})
	}
	if err := group.Wait(); err != nil {
		return err
	}
	for _, log := range logs {
		merge(total, log)
	}
	return nil
}

func merge(total, log *testlog.Log) {
	total.Packages = append(total.Packages, log.Packages...)
	total.FailedPackages = append(total.FailedPackages, log.FailedPackages...)
	total.Tests = append(total.Tests, log.Tests...)
	total.Failed = total.Failed || log.Failed
}

// pattern returns a value for -run that selects the named tests and their subtests.
func pattern(names []string) string {
	var alternatives []string
	for _, name := range names {
		levels := strings.ReplaceAll(regexp.QuoteMeta(name), "/", "$/^")
		alternatives = append(alternatives, "^"+levels+"$")
	}
	return strings.Join(alternatives, "|")
}
