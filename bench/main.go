// Command bench measures the surehook binary. Run it without arguments for a list of
// its commands, and see README.md for the results and the method.
package main

import (
	"context"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"os/signal"
	"runtime/debug"
	"syscall"

	"github.com/surehook/surehook/bench/traffic"
)

const (
	exitFailed      = 1
	exitUsage       = 2   // as the flag package exits
	exitInterrupted = 130 // as a shell reports SIGINT

	// gcPercent makes collections rare in the load generator, which shares the cores with the servers.
	gcPercent = 400
)

func main() {
	debug.SetGCPercent(gcPercent)
	traffic.ExitIfBystander()
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM, syscall.SIGHUP)
	code := run(ctx, os.Args[1:], os.Stdout, os.Stderr)
	stop()
	os.Exit(code)
}

// run runs a command line, and returns the exit code.
func run(ctx context.Context, args []string, stdout, stderr io.Writer) int {
	call, err := parse(args, stdout)
	if errors.Is(err, flag.ErrHelp) {
		return 0
	}
	if err != nil {
		fmt.Fprintln(stderr, "bench:", err)
		return exitUsage
	}
	return call.execute(ctx, stdout, stderr)
}

// execute prints the results that are complete, even after an error or a signal.
func (c *invocation) execute(ctx context.Context, stdout, stderr io.Writer) int {
	results, err := c.run(ctx, stdout, stderr)
	err = errors.Join(err, c.write(results, stdout))
	if ctx.Err() != nil {
		fmt.Fprintln(stderr, "bench: interrupted")
		return exitInterrupted
	}
	if err != nil {
		fmt.Fprintln(stderr, "bench:", err)
		return exitFailed
	}
	return 0
}

func (c *invocation) write(results report, out io.Writer) error {
	if results == nil || results.Empty() {
		return nil
	}
	if !c.json {
		return results.WriteTable(out)
	}
	encoder := json.NewEncoder(out)
	encoder.SetEscapeHTML(false)
	return encoder.Encode(results)
}
