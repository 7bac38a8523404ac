package main

import (
	"context"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/signal"
	"runtime/debug"
	"syscall"

	"github.com/surehook/surehook/bench/paired"
)

const (
	exitUsage       = 2   // as the flag package exits
	exitInterrupted = 130 // as a shell reports SIGINT

	// pairedGCPercent makes collections rare in the load generator, which shares the cores with the servers.
	pairedGCPercent = 400
)

// runPaired runs the paired benchmark and returns the exit code.
func runPaired(args []string) int {
	o, err := paired.ParseFlags(args, os.Stderr)
	return runParsed(err, func(ctx context.Context) error {
		report, err := paired.Run(ctx, o, os.Stderr)
		return errors.Join(err, printPaired(report, o.JSON))
	})
}

// runRetention runs the retention benchmark and returns the exit code.
func runRetention(args []string) int {
	o, err := paired.ParseRetentionFlags(args, os.Stderr)
	return runParsed(err, func(ctx context.Context) error { return paired.RunRetention(ctx, o, os.Stdout, os.Stderr) })
}

// runSoak runs the soak test and returns the exit code.
func runSoak(args []string) int {
	o, err := paired.ParseSoakFlags(args, os.Stderr)
	return runParsed(err, func(ctx context.Context) error { return paired.RunSoak(ctx, o, os.Stdout, os.Stderr) })
}

// runParsed runs a benchmark unless parsing its flags gave an error, and returns the exit code.
func runParsed(err error, run func(context.Context) error) int {
	if errors.Is(err, flag.ErrHelp) {
		return 0
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, "bench:", err)
		return exitUsage
	}
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM, syscall.SIGHUP)
	defer stop()
	debug.SetGCPercent(pairedGCPercent)
	err = run(ctx)
	if ctx.Err() != nil {
		fmt.Fprintln(os.Stderr, "bench: interrupted")
		return exitInterrupted
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, "bench:", err)
		return 1
	}
	return 0
}

// printPaired prints the comparisons that finished, even after an error.
func printPaired(report paired.Report, asJSON bool) error {
	if len(report.Comparisons) == 0 {
		return nil
	}
	if asJSON {
		return json.NewEncoder(os.Stdout).Encode(report)
	}
	return report.WriteTable(os.Stdout)
}
