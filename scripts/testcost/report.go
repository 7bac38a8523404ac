//go:build linux

package main

import (
	"cmp"
	"fmt"
	"io"
	"maps"
	"slices"
	"time"

	"github.com/surehook/surehook/scripts/internal/testlog"
)

// slowTest is the shortest elapsed time, in seconds, that the report lists.
const slowTest = 1.0

// A cost is one row of the report.
type cost struct {
	name    string
	steps   map[string]time.Duration
	total   time.Duration
	kernel  time.Duration
	elapsed time.Duration // of the test binary
}

func newCost(name string) *cost {
	return &cost{name: name, steps: map[string]time.Duration{}}
}

func (c *cost) add(s sample) {
	c.steps[s.Step] += s.User + s.Kernel
	c.total += s.User + s.Kernel
	c.kernel += s.Kernel
	if s.Step == stepRun {
		c.elapsed += s.Elapsed
	}
}

func (c *cost) print(out io.Writer) {
	for _, d := range []time.Duration{c.total, c.steps[stepCompile], c.steps[stepLink], c.steps[stepRun], c.kernel, c.elapsed} {
		fmt.Fprintf(out, "%8.1f", d.Seconds())
	}
	fmt.Fprintf(out, "  %s\n", c.name)
}

// report prints the slow tests, and then the packages with the most expensive last.
func report(out io.Writer, samples []sample, tests []*testlog.Test) {
	fmt.Fprintf(out, " elapsed  test of at least %g s\n", slowTest)
	slices.SortFunc(tests, func(a, b *testlog.Test) int { return cmp.Compare(a.Elapsed, b.Elapsed) })
	for _, test := range tests {
		if test.Elapsed >= slowTest {
			fmt.Fprintf(out, "%8.1f  %s %s\n", test.Elapsed, packageName(test.Package), test.Name)
		}
	}

	total := newCost("total, in seconds")
	packages := map[string]*cost{}
	for _, s := range samples {
		if packages[s.Package] == nil {
			packages[s.Package] = newCost(s.Package)
		}
		packages[s.Package].add(s)
		total.add(s)
	}
	fmt.Fprintln(out, "\n     CPU compile    link     run  kernel elapsed  package")
	for _, c := range slices.SortedFunc(maps.Values(packages), func(a, b *cost) int { return cmp.Compare(a.total, b.total) }) {
		c.print(out)
	}
	total.print(out)
}
