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
	report, err := paired.Run(ctx, o, os.Stderr)
	err = errors.Join(err, printPaired(report, o.JSON))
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
