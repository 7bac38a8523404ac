//go:build linux

// Testcost runs go test and reports the CPU time that each package costs to
// compile, link and run. The time to run includes every child process, such as
// PostgreSQL, Kafka or Chromium. The arguments go to go test:
//
//	go run ./scripts/testcost -p 4 ./...
package main

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"

	"github.com/surehook/surehook/scripts/internal/testlog"
)

// logVariable names the file to which the wrappers append their samples.
const logVariable = "SUREHOOK_TESTCOST_LOG"

func main() {
	code, err := run(os.Args[1:])
	if err != nil {
		fmt.Fprintln(os.Stderr, "testcost:", err)
		os.Exit(1)
	}
	os.Exit(code)
}

func run(args []string) (int, error) {
	if len(args) == 0 {
		return measure([]string{"./..."})
	}
	switch args[0] {
	case wrapTest:
		return wrap(args[1:], testSample)
	case wrapTool:
		return wrap(args[1:], toolSample)
	}
	return measure(args)
}

// measure runs go test with this program around every tool and test binary, prints
// the report, and returns the exit code of go test.
func measure(args []string) (int, error) {
	self, err := os.Executable()
	if err != nil {
		return 0, err
	}
	dir, err := os.MkdirTemp("", "testcost")
	if err != nil {
		return 0, err
	}
	defer os.RemoveAll(dir) //nolint:errcheck // a temporary directory
	log := filepath.Join(dir, "samples")

	flags := []string{"test", "-count=1", "-json", "-exec", self + " " + wrapTest, "-toolexec", self + " " + wrapTool}
	cmd := exec.Command("go", append(flags, args...)...) //nolint:gosec,noctx // the developer's own arguments
	cmd.Env = append(os.Environ(), logVariable+"="+log)
	cmd.Stderr = os.Stderr
	results, err := testlog.Run(cmd, os.Stdout)
	if err != nil {
		return 0, err
	}
	samples, err := readSamples(log)
	if err != nil {
		return 0, err
	}
	report(os.Stdout, samples, results.Tests)
	return cmd.ProcessState.ExitCode(), nil
}
