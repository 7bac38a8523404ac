package main

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/surehook/surehook/scripts/internal/testlog"
)

// rest runs the tests that a recorded run left out, except those that the race run has
// completed at their normal size. raceRecord is empty if there was no race run.
func (r runner) rest(ctx context.Context, record, raceRecord string) (*testlog.Log, error) {
	earlier, err := load(record)
	if err != nil {
		return nil, err
	}
	if raceRecord != "" {
		raced, err := load(raceRecord)
		if err != nil {
			return nil, err
		}
		done := completedInFull(raced)
		earlier.Tests = slices.DeleteFunc(earlier.Tests, func(test *testlog.Test) bool {
			return test.Tier != "" && done[fullName(test)]
		})
	}

	log := new(testlog.Log)
	if err := r.run(ctx, leftOut(earlier), log); err != nil {
		return nil, err
	}
	for _, problem := range compare(earlier, log) {
		fmt.Fprintln(r.out, problem)
		log.Failed = true
	}
	return log, nil
}

// completedInFull returns the full names of the tests that passed or failed, and whose
// work was not reduced by the test itself, a parent or a subtest.
func completedInFull(raced *testlog.Log) map[string]bool {
	reduced := map[string]bool{}
	done := map[string]bool{}
	for _, test := range raced.Tests { // a parent comes before its subtests
		inherited := slices.ContainsFunc(parents(test), func(name string) bool { return reduced[name] })
		if test.Reduced || inherited {
			reduced[fullName(test)] = true
			for _, parent := range parents(test) {
				delete(done, parent)
			}
			continue
		}
		done[fullName(test)] = test.Outcome == testlog.Pass || test.Outcome == testlog.Fail
	}
	return done
}

// leftOut selects the tests that a run left to a higher tier, in the order of its packages.
func leftOut(log *testlog.Log) []selection {
	names := map[string][]string{}
	for _, test := range log.Tests {
		if test.Tier != "" {
			names[test.Package] = append(names[test.Package], test.Name)
		}
	}
	var selections []selection
	for _, pkg := range log.Packages {
		if names[pkg] != nil {
			selections = append(selections, selection{pkg, names[pkg]})
		}
	}
	return selections
}

// compare names the tests that ran in neither log, or in both. A test that contains a
// left-out subtest has to start in both.
func compare(earlier, later *testlog.Log) []string {
	started := map[string]bool{}
	for _, test := range later.Tests {
		started[fullName(test)] = true
	}
	containers := map[string]bool{}
	for _, test := range earlier.Tests {
		if test.Tier == "" {
			continue
		}
		for _, parent := range parents(test) {
			containers[parent] = true
		}
	}

	var problems []string
	for _, test := range earlier.Tests {
		name := fullName(test)
		switch {
		case containers[name]:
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

// parents returns the full names of the tests that contain a subtest.
func parents(test *testlog.Test) []string {
	var names []string
	name := test.Name
	for i := strings.LastIndex(name, "/"); i >= 0; i = strings.LastIndex(name, "/") {
		name = name[:i]
		names = append(names, test.Package+" "+name)
	}
	return names
}
