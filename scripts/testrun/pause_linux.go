package main

import (
	"context"
	"maps"
	"math/rand/v2"
	"os"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/prometheus/procfs"
)

// A pause is long enough to reorder concurrent work, and far shorter than a lease.
const (
	minPause = 5 * time.Millisecond
	maxPause = 150 * time.Millisecond
	maxGap   = 400 * time.Millisecond // between two pauses
)

// startPauses suspends processes at random, as an overloaded machine does. It affects only
// the test binaries that this process starts and their descendants, such as servers and
// databases. stop resumes them all, and returns the number of pauses.
func startPauses(ctx context.Context) (stop func() int64, err error) {
	proc, err := procfs.NewDefaultFS()
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithCancel(ctx)
	var count atomic.Int64
	var loop sync.WaitGroup
	loop.Go(func() {
		for wait(ctx, random(maxGap)) {
			tree := readProcessTree(proc)
			var pauses sync.WaitGroup
			for _, binary := range tree.testBinaries(os.Getpid()) {
				pauses.Go(func() {
					if pause(ctx, choose(tree.family(binary))) {
						count.Add(1)
					}
				})
			}
			pauses.Wait()
		}
	})
	return func() int64 {
		cancel()
		loop.Wait()
		return count.Load()
	}, nil
}

type process struct {
	procfs.Proc
	program string
	state   string
}

// The states of a process in /proc.
const (
	stateRunning = "R"
	stateStopped = "T"
)

// A processTree lists processes by the ID of their parent.
type processTree map[int][]process

func readProcessTree(proc procfs.FS) processTree {
	tree := processTree{}
	all, _ := proc.AllProcs() // the next round reads it again
	for _, p := range all {
		stat, err := p.Stat()
		if err != nil { // it has exited
			continue
		}
		tree[stat.PPID] = append(tree[stat.PPID], process{Proc: p, program: stat.Comm, state: stat.State})
	}
	return tree
}

// testBinaries returns the outermost test binaries among the descendants of a process.
func (tree processTree) testBinaries(parent int) []process {
	var found []process
	for _, child := range tree[parent] {
		path, _ := child.Executable() // empty if it has exited
		if strings.HasSuffix(path, ".test") {
			found = append(found, child)
		} else {
			found = append(found, tree.testBinaries(child.PID)...)
		}
	}
	return found
}

// family returns a process and its descendants.
func (tree processTree) family(p process) []process {
	found := []process{p}
	for _, child := range tree[p.PID] {
		found = append(found, tree.family(child)...)
	}
	return found
}

// choose gives each program the same chance, and prefers its running processes.
// Otherwise PostgreSQL's idle backends would get most of the pauses.
func choose(processes []process) process {
	all := map[string][]process{}
	running := map[string][]process{}
	for _, p := range processes {
		all[p.program] = append(all[p.program], p)
		if p.state == stateRunning {
			running[p.program] = append(running[p.program], p)
		}
	}
	program := oneOf(slices.Collect(maps.Keys(all)))
	if len(running[program]) > 0 {
		return oneOf(running[program])
	}
	return oneOf(all[program])
}

// pause reports false if the process has exited, or if a test has stopped it.
func pause(ctx context.Context, p process) bool {
	if p.state == stateStopped {
		return false
	}
	// Unlike the ID, the handle cannot pass to another process during the pause.
	handle, err := os.FindProcess(p.PID)
	if err != nil {
		return false
	}
	defer handle.Release() //nolint:errcheck // it only closes a descriptor
	if handle.Signal(syscall.SIGSTOP) != nil {
		return false
	}
	wait(ctx, minPause+random(maxPause-minPause))
	_ = handle.Signal(syscall.SIGCONT) // a test may have killed it
	return true
}

// wait reports false if ctx ends first.
func wait(ctx context.Context, d time.Duration) bool {
	select {
	case <-ctx.Done():
		return false
	case <-time.After(d):
		return true
	}
}

func oneOf[T any](items []T) T { return items[random(len(items))] }

func random[T int | time.Duration](below T) T {
	return rand.N(below) //nolint:gosec // not a secret
}
