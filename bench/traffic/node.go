package traffic

import (
	"context"
	"fmt"
	"math"
	"net/http"
	"os"
	"os/exec"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/surehook/surehook/internal/testkit"
)

// node is one surehook serve process.
type node struct {
	addr    string
	process *os.Process
	exited  chan struct{}
	startup startup
}

// startup describes a node when /readyz first responded.
type startup struct {
	elapsed   time.Duration
	cpuMicros float64
	megabytes float64 // resident
}

// startNode starts a server and waits until it is ready. The server does not
// inherit SUREHOOK_ variables, which would change its defaults.
func startNode(ctx context.Context, binary string, log *os.File, settings []string) (*node, error) {
	addr, err := testkit.ReserveAddr(ctx)
	if err != nil {
		return nil, err
	}
	n := &node{addr: addr, exited: make(chan struct{})}
	cmd := exec.CommandContext(ctx, binary, "serve", "--listen", n.addr)
	inherited := slices.DeleteFunc(os.Environ(), func(v string) bool { return strings.HasPrefix(v, "SUREHOOK_") })
	cmd.Env = slices.Concat(inherited, settings)
	cmd.Stdout, cmd.Stderr = log, log
	began := time.Now()
	if err := cmd.Start(); err != nil {
		return nil, err
	}
	n.process = cmd.Process
	go func() {
		_ = cmd.Wait() // the log explains an early exit
		close(n.exited)
	}()
	if !poll(ctx, 5*time.Minute, func() bool { return !n.running() || n.ready() }) || !n.running() {
		n.kill()
		output, _ := os.ReadFile(log.Name()) // only adds detail to the error
		return nil, fmt.Errorf("the server did not become ready (%v): %s", cmd.ProcessState, output)
	}
	n.startup = startup{elapsed: time.Since(began), cpuMicros: n.cpuMicros(), megabytes: n.megabytes("VmRSS:")}
	return n, nil
}

func (n *node) running() bool {
	select {
	case <-n.exited:
		return false
	default:
		return true
	}
}

func (n *node) ready() bool {
	res, err := (&http.Client{Timeout: time.Second}).Get("http://" + n.addr + "/readyz")
	if err != nil {
		return false
	}
	defer res.Body.Close()
	return res.StatusCode == http.StatusOK
}

func (n *node) kill() {
	_ = n.process.Kill() // fails only if the process has exited
	<-n.exited
}

// cpuMicros returns the process's user and system time.
func (n *node) cpuMicros() float64 {
	const utime, stime, microsPerTick = 11, 12, 10_000
	return (n.procField("stat", ")", utime) + n.procField("stat", ")", stime)) * microsPerTick
}

func (n *node) peakMegabytes() float64 { return n.megabytes("VmHWM:") }

func (n *node) megabytes(field string) float64 { return n.procField("status", field, 0) * 1024 / 1e6 }

// procField returns the i-th field after marker in a /proc file, or NaN.
func (n *node) procField(file, marker string, i int) float64 {
	text, err := os.ReadFile(fmt.Sprintf("/proc/%d/%s", n.process.Pid, file))
	_, rest, _ := strings.Cut(string(text), marker)
	if fields := strings.Fields(rest); err == nil && i < len(fields) {
		if v, err := strconv.ParseFloat(fields[i], 64); err == nil {
			return v
		}
	}
	return math.NaN()
}

// poll reports whether done became true within the timeout.
func poll(ctx context.Context, timeout time.Duration, done func() bool) bool {
	for deadline := time.Now().Add(timeout); !done(); {
		if time.Now().After(deadline) || !sleep(ctx, 10*time.Millisecond) {
			return false
		}
	}
	return true
}

// sleep reports whether d passed before ctx ended.
func sleep(ctx context.Context, d time.Duration) bool {
	if d <= 0 {
		return ctx.Err() == nil
	}
	select {
	case <-time.After(d):
		return true
	case <-ctx.Done():
		return false
	}
}
