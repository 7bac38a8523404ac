package main

import (
	"context"
	"encoding/json"
	"errors"
	"os"
	"os/signal"
	"runtime/debug"
	"syscall"

	"github.com/surehook/surehook/bench/traffic"
)

// runTraffic prints the results of the scenarios that finished, even after an error.
func runTraffic(ctx context.Context, o traffic.Options, asJSON bool) error {
	ctx, stop := signal.NotifyContext(ctx, syscall.SIGTERM) // stop the servers before exiting
	defer stop()
	debug.SetGCPercent(400) // publishers and receivers share the cores with the server
	report, err := traffic.Run(ctx, o, os.Stderr)
	if len(report.Results) == 0 {
		return err
	}
	if !asJSON {
		return errors.Join(err, report.WriteTable(os.Stdout), report.WriteMarkdown(os.Stdout))
	}
	out := json.NewEncoder(os.Stdout)
	out.SetEscapeHTML(false)
	return errors.Join(err, out.Encode(report))
}
