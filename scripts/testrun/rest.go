package main

import (
	"context"
	"fmt"
	"io"
	"regexp"
	"slices"
	"strings"

	"golang.org/x/sync/errgroup"

	"github.com/surehook/surehook/scripts/internal/testlog"
)

// The tests wait about half of the time, so four packages keep two cores busy.
const parallelPackages = 4

// rest runs the tests that an earlier run left out. Test names are not unique across
// packages, so each package gets a go test command of its own.
type rest struct {
	flags []string
	alone string
	out   io.Writer
}

func (r rest) run(ctx context.Context, record string) (*testlog.Log, error) {
	earlier, err := load(record)
	if err != nil {
		return nil, err
	}
	leftOut := map[string][]string{}
	for _, test := range earlier.Tests {
		if test.Tier != "" {
			leftOut[test.Package] = append(leftOut[test.Package], test.Name)
		}
	}
	var together, alone []string
	for _, pkg := range earlier.Packages {
		switch {
		case leftOut[pkg] == nil:
		case pkg == r.alone:
			alone = append(alone, pkg)
		default:
			together = append(together, pkg)
		}
	}

	log := new(testlog.Log)
	for _, packages := range [][]string{together, alone} {
		if err := r.runPackages(ctx, packages, leftOut, log); err != nil {
			return nil, err
		}
	}
	for _, problem := range compare(earlier, log) {
		fmt.Fprintln(r.out, problem)
		log.Failed = true
	}
	return log, nil
}

// runPackages runs the named tests of some packages, and adds the results to total.
func (r rest) runPackages(ctx context.Context, packages []string, names map[string][]string, total *testlog.Log) error {
	logs := make([]*testlog.Log, len(packages))
	var group errgroup.Group
	group.SetLimit(parallelPackages)
	for i, pkg := range packages {
		group.Go(func() error {
			var err error
			logs[i], err = goTest(ctx, slices.Concat(r.flags, []string{"-run", pattern(names[pkg]), pkg}), r.out)
			return err
		})
	}
	if err := group.Wait(); err != nil {
		return err
	}
	for _, log := range logs {
		total.Packages = append(total.Packages, log.Packages...)
		total.FailedPackages = append(total.FailedPackages, log.FailedPackages...)
		total.Tests = append(total.Tests, log.Tests...)
		total.Failed = total.Failed || log.Failed
	}
	return nil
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

// compare names the tests that ran in neither log, or in both. A test that contains a
// left-out subtest has to start in both.
func compare(earlier, later *testlog.Log) []string {
	started := map[string]bool{}
	for _, test := range later.Tests {
		started[fullName(test)] = true
	}
	parents := map[string]bool{}
	for _, test := range earlier.Tests {
		if test.Tier == "" {
			continue
		}
		name := test.Name
		for i := strings.LastIndex(name, "/"); i >= 0; i = strings.LastIndex(name, "/") {
			name = name[:i]
			parents[test.Package+" "+name] = true
		}
	}

	var problems []string
	for _, test := range earlier.Tests {
		name := fullName(test)
		switch {
		case parents[name]:
		case test.Tier != "":
			if !started[name] {
				problems = append(problems, name+" was left out, and did not run now: its name must be the same in every run")
			}
		case started[name]:
			problems = append(problems, name+" ran twice: its parent must choose a tier before it starts a subtest")
		}
	}
	return problems
}

func fullName(test *testlog.Test) string {
	return test.Package + " " + test.Name
}
