// Package testlog runs go test -json and collects its results.
package testlog

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os/exec"
	"strings"

	"github.com/surehook/surehook/internal/testkit"
)

// The outcomes of a test.
const (
	Pass = "pass"
	Fail = "fail"
	Skip = "skip"
)

// A Test is a test or subtest.
type Test struct {
	Package string
	Name    string
	Outcome string // empty if the test binary exited first
	Tier    string // set if the test was left to a higher tier
	Reason  string // why it was
	Reduced bool   // it was skipped or did less work because of the race detector
	Paused  bool   // it called Parallel, and has not continued

	output strings.Builder
}

// A Log holds the results of go test, in the order in which packages and tests started.
type Log struct {
	Packages       []string
	FailedPackages []string // also those that did not compile
	Tests          []*Test
	Failed         bool // go test exited with an error
}

// Run runs a go test -json command. It writes what go test prints without -json to out:
// a line for each package, build errors, and the output of failed tests.
func Run(cmd *exec.Cmd, out io.Writer) (*Log, error) {
	events, err := cmd.StdoutPipe()
	if err != nil {
		return nil, err
	}
	if err := cmd.Start(); err != nil {
		return nil, err
	}
	r := reader{out: out, tests: map[key]*Test{}}
	err = r.read(events)
	_, _ = io.Copy(io.Discard, events) // after a read error, go test must not block on the pipe
	r.log.Failed = cmd.Wait() != nil
	return &r.log, err
}

// An event is a line of go test -json.
type event struct {
	Action  string
	Package string
	Test    string
	Output  string
	Key     string
	Value   string
}

// A key identifies a test, or with an empty name, its package.
type key struct{ pkg, name string }

type reader struct {
	out   io.Writer
	log   Log
	tests map[key]*Test
}

func (r *reader) read(events io.Reader) error {
	decoder := json.NewDecoder(events)
	for {
		var e event
		err := decoder.Decode(&e)
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err != nil {
			return fmt.Errorf("read the output of go test: %w", err)
		}
		r.handle(e)
	}
}

func (r *reader) handle(e event) {
	switch e.Action {
	case "build-output":
		fmt.Fprint(r.out, e.Output)
	case "start":
		r.log.Packages = append(r.log.Packages, e.Package)
	case "run":
		test := &Test{Package: e.Package, Name: e.Test}
		r.tests[key{e.Package, e.Test}] = test
		r.log.Tests = append(r.log.Tests, test)
	case "output":
		if !isProgress(e.Output) {
			r.test(e).output.WriteString(e.Output)
		}
	case "pause":
		r.test(e).Paused = true
	case "cont":
		r.test(e).Paused = false
	case "attr":
		r.test(e).setAttr(e.Key, e.Value)
	case Pass, Fail, Skip:
		r.finish(e)
	}
}

// isProgress reports whether go test prints the line only because of -json.
func isProgress(line string) bool {
	return line == "PASS\n" || strings.HasPrefix(line, "=== ")
}

func (r *reader) test(e event) *Test {
	k := key{e.Package, e.Test}
	if r.tests[k] == nil {
		r.tests[k] = &Test{Package: e.Package, Name: e.Test}
	}
	return r.tests[k]
}

func (t *Test) setAttr(key, value string) {
	switch key {
	case testkit.TierAttr:
		t.Tier = value
	case testkit.ReasonAttr:
		t.Reason = value
	case testkit.ReducedAttr:
		t.Reduced = true
	}
}

func (r *reader) finish(e event) {
	test := r.test(e)
	test.Outcome = e.Action
	if e.Test != "" {
		if e.Action != Fail {
			test.output.Reset()
		}
		return
	}
	output := test.output.String()
	switch e.Action {
	case Pass:
		fmt.Fprint(r.out, lastLine(output))
	case Fail:
		r.log.FailedPackages = append(r.log.FailedPackages, e.Package)
		fmt.Fprint(r.out, r.failures(e.Package)+output)
	}
}

// failures returns the output of a package's tests that failed or did not finish.
func (r *reader) failures(pkg string) string {
	var text strings.Builder
	for _, test := range r.log.Tests {
		if test.Package == pkg {
			text.WriteString(test.output.String())
		}
	}
	return text.String()
}

func lastLine(text string) string {
	return text[strings.LastIndex(strings.TrimSuffix(text, "\n"), "\n")+1:]
}
