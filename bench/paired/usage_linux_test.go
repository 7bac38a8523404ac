package paired

import (
	"bufio"
	"fmt"
	"math"
	"os"
	"os/exec"
	"runtime"
	"testing"
	"time"

	"golang.org/x/sys/unix"
)

const (
	roleWorker = "worker"
	workerCPU  = 100 * time.Millisecond
)

// work uses workerCPU on a thread that then exits, prints a line, and waits for a line of input.
func work() {
	done := make(chan struct{})
	runtime.LockOSThread() // keeps the goroutine below off this thread
	go func() {
		defer close(done)
		runtime.LockOSThread() // never unlocked, so the thread exits with the goroutine
		for used := (unix.Timespec{}); time.Duration(used.Nano()) < workerCPU; {
			if err := unix.ClockGettime(unix.CLOCK_THREAD_CPUTIME_ID, &used); err != nil {
				panic(err)
			}
		}
	}()
	<-done
	fmt.Println("worked")
	bufio.NewScanner(os.Stdin).Scan()
}

func TestUsageKeepsThreadsAndChildrenThatExit(t *testing.T) {
	self, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	// The shell is the parent, as the postmaster is that of PostgreSQL's backends.
	cmd := exec.CommandContext(t.Context(), "sh", "-c", `"$0"; echo reaped; read line`, self)
	cmd.Env = append(cmd.Environ(), roleVariable+"="+roleWorker)
	stdin, err := cmd.StdinPipe()
	if err != nil {
		t.Fatal(err)
	}
	stdout, err := cmd.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	defer func() {
		_ = stdin.Close()
		_ = cmd.Wait() // read fails at the end of the input
	}()
	lines := bufio.NewScanner(stdout)
	cpuAfter := func(line string) time.Duration {
		t.Helper()
		lines.Scan()
		if lines.Text() != line {
			t.Fatalf("got %q, want %q", lines.Text(), line)
		}
		u, err := readUsage(cmd.Process.Pid)
		if err != nil {
			t.Fatal(err)
		}
		return u.cpu
	}
	running := cpuAfter("worked")
	if running < workerCPU {
		t.Errorf("counted %v for a running child that used %v", running, workerCPU)
	}
	fmt.Fprintln(stdin)
	// User and system time are each rounded down to a tick.
	if reaped := cpuAfter("reaped"); reaped < running-2*clockTick {
		t.Errorf("counted %v before the child exited and %v after", running, reaped)
	}
}

func TestParseStatSkipsTheCommandName(t *testing.T) {
	got, err := parseStat([]byte("42 (a) b (c) S 7 42 42 0 -1 4194560 900 800 0 0 11 12 30 4 20 0 1 0"))
	if err != nil {
		t.Fatal(err)
	}
	if want := (processStat{parent: 7, reapedCPU: 340 * time.Millisecond}); got != want {
		t.Errorf("got %+v, want %+v", got, want)
	}
	_, err = parseStat([]byte("42 (a) S 7"))
	wantError(t, err, "unexpected process status")
}

func TestIOCounter(t *testing.T) {
	if got := ioCounter([]byte("cancelled_write_bytes: 1\nwrite_bytes: 4096\n"), "write_bytes"); got != 4096 {
		t.Errorf("got %v, want 4096", got)
	}
	if got := ioCounter(nil, "wchar"); !math.IsNaN(got) {
		t.Errorf("got %v for an unreadable file, want NaN", got)
	}
}
