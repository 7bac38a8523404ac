//go:build linux

package main

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"time"
)

// slowTest is the shortest elapsed time, in seconds, that the report lists.
const slowTest = 1.0

// An event is a line of go test -json.
type event struct {
	Action  string
	Package string
	Test    string
	Output  string
	Elapsed float64
}

// readTests returns the finished tests. It copies build errors and the output of
// failed tests to out.
func readTests(events io.Reader, out io.Writer) ([]event, error) {
	var finished []event
	output := map[string][]string{}
	for decoder := json.NewDecoder(events); ; {
		var e event
		err := decoder.Decode(&e)
		if errors.Is(err, io.EOF) {
			return finished, nil
		}
		if err != nil {
			return nil, fmt.Errorf("read the output of go test: %w", err)
		}
		key := e.Package + " " + e.Test
		switch e.Action {
		case "build-output":
			fmt.Fprint(out, e.Output)
		case "output":
			output[key] = append(output[key], e.Output)
		case "fail":
			fmt.Fprint(out, strings.Join(output[key], ""))
			fallthrough
		case "pass":
			delete(output, key)
			if e.Test != "" {
				finished = append(finished, e)
			}
		}
	}
}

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
func report(out io.Writer, samples []sample, tests []event) {
	fmt.Fprintln(out, " elapsed  test")
	slices.SortFunc(tests, func(a, b event) int { return cmp.Compare(a.Elapsed, b.Elapsed) })
	for _, test := range tests {
		if test.Elapsed >= slowTest {
			fmt.Fprintf(out, "%8.1f  %s %s\n", test.Elapsed, packageName(test.Package), test.Test)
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
