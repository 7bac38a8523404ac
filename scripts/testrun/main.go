// Testrun runs go test, and reports the tests that the selected tier left out.
//
//	testrun [-record FILE] -- ARGUMENTS    run go test with the arguments
//	testrun -rest FILE -- FLAGS            run only the tests that a recorded run left out
//	testrun -concurrent PACKAGES -- FLAGS  run only those tests of the packages that have concurrency
//	testrun -repeat FILE -- FLAGS          repeat the tests that scripts/affected -tests has listed
//
// With -rest, it fails if one of those tests does not run, or if another test runs again.
// With -pauses, it suspends the tests' processes at random.
package main

import (
	"context"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"strings"
	"syscall"
	"time"

	"github.com/surehook/surehook/scripts/internal/testlog"
)

var errTestsFailed = errors.New("tests failed")

func main() {
	// go test removes its build directory after an interrupt only if its output is still read.
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	err := run(ctx, os.Args[1:], os.Stdout)
	stop()
	if err != nil {
		fmt.Fprintln(os.Stderr, "testrun:", err)
		os.Exit(1)
	}
}

func run(ctx context.Context, args []string, out io.Writer) error {
	flags := flag.NewFlagSet("testrun", flag.ExitOnError)
	record := flags.String("record", "", "write the results to this `file`")
	restOf := flags.String("rest", "", "run the tests that were left out in this `file`")
	raced := flags.String("raced", "", "with -rest, omit the tests that ran at their normal size in this `file`")
	repeat := flags.String("repeat", "", "repeat the tests that this `file` lists")
	concurrent := flags.String("concurrent", "", "run the tests that have concurrency in these `packages`")
	limit := flags.Duration("for", 5*time.Minute, "with -repeat, the time to use, such as 30s or 5m (STRESS_TIME in make stress)")
	alone := flags.String("alone", "", "with -rest or -repeat, run this `package` last, with nothing beside it")
	pauses := flags.Bool("pauses", false, "suspend the tests' processes at random")
	if err := flags.Parse(args); err != nil {
		return err
	}
	if *pauses {
		stop, err := startPauses(ctx)
		if err != nil {
			return err
		}
		defer func() { fmt.Fprintf(out, "Processes were paused %d times.\n", stop()) }()
	}

	r := runner{flags: flags.Args(), alone: *alone, out: out}
	var log *testlog.Log
	var err error
	switch {
	case *restOf != "":
		log, err = r.rest(ctx, *restOf, *raced)
	case *repeat != "":
		log, err = r.repeat(ctx, *repeat, *limit)
	case *concurrent != "":
		log, err = r.concurrent(ctx, strings.Fields(*concurrent))
	default:
		log, err = goTest(ctx, flags.Args(), out)
	}
	if err != nil {
		return err
	}
	summarize(out, log)
	if *record != "" {
		if err := save(*record, log); err != nil {
			return err
		}
	}
	if log.Failed {
		return errTestsFailed
	}
	return nil
}

func goTest(ctx context.Context, args []string, out io.Writer) (*testlog.Log, error) {
	cmd := exec.CommandContext(ctx, "go", append([]string{"test", "-json"}, args...)...) //nolint:gosec // the developer's own arguments
	cmd.Stderr = os.Stderr
	cmd.Cancel = func() error { return cmd.Process.Signal(os.Interrupt) }
	return testlog.Run(cmd, out)
}

func save(path string, log *testlog.Log) error {
	data, err := json.Marshal(log)
	if err != nil {
		return err
	}
	if err := os.MkdirAll(filepath.Dir(path), 0o750); err != nil {
		return err
	}
	return os.WriteFile(path, data, 0o600)
}

func load(path string) (*testlog.Log, error) {
	data, err := os.ReadFile(path)
	if err != nil {
		return nil, fmt.Errorf("%w (an earlier stage of make test-all writes this file)", err)
	}
	log := new(testlog.Log)
	if err := json.Unmarshal(data, log); err != nil {
		return nil, fmt.Errorf("%s: %w", path, err)
	}
	return log, nil
}
