package paired

import (
	"bytes"
	"errors"
	"fmt"
	"math"
	"os"
	"slices"
	"strconv"
	"strings"
	"time"
)

const (
	// clockTick is the unit of the times in /proc/PID/stat (USER_HZ).
	clockTick = 10 * time.Millisecond
	// readAttempts bounds the retries of readUsage. An idle PostgreSQL server
	// starts or ends a process a few times a minute, so one retry is rare.
	readAttempts = 10

	// Positions in /proc/PID/stat after the command name; see proc_pid_stat(5).
	statParent         = 1
	statChildrenUser   = 13
	statChildrenSystem = 14
)

// usage is the resources that a process and its children have used since they
// started. The byte counts are NaN if the kernel does not report them.
type usage struct {
	cpu time.Duration
	// written counts the bytes passed to write calls. It includes Surehook's
	// sockets, but not PostgreSQL's, which use send.
	written float64
	// dirtied counts the page cache that writes marked for writing to disk. The
	// kernel counts whole folios, which can be far larger than a write.
	dirtied float64
}

func (u usage) plus(v usage) usage {
	return usage{cpu: u.cpu + v.cpu, written: u.written + v.written, dirtied: u.dirtied + v.dirtied}
}

func (u usage) minus(v usage) usage {
	return usage{cpu: u.cpu - v.cpu, written: u.written - v.written, dirtied: u.dirtied - v.dirtied}
}

// readUsage returns the usage of a process and its direct children, including
// threads and children that have exited.
//
// When a parent reaps a child, the kernel adds the child's counters to the
// parent's. A child reaped during the reading would count twice or not at all,
// so the reading is repeated if the set of children has changed.
func readUsage(pid int) (usage, error) {
	for range readAttempts {
		before, err := children(pid)
		if err != nil {
			return usage{}, err
		}
		total, readErr := sumUsage(append([]int{pid}, before...))
		after, err := children(pid)
		if err != nil {
			return usage{}, err
		}
		if slices.Equal(before, after) {
			return total, readErr
		}
	}
	return usage{}, fmt.Errorf("the children of process %d keep changing", pid)
}

// sumUsage adds up processes and the children that they have reaped. The CPU
// time of reaped children is available only in clock ticks; the rest is exact.
func sumUsage(pids []int) (usage, error) {
	var total usage
	for _, pid := range pids {
		own, err := processCPU(pid)
		if err != nil {
			return usage{}, fmt.Errorf("read the CPU time of process %d: %w", pid, err)
		}
		stat, err := readStat(pid)
		if err != nil {
			return usage{}, err
		}
		// Some kernels lack this file, and root in a container may not read it for
		// the user that runs PostgreSQL. The other figures are still useful then.
		counters, _ := os.ReadFile(fmt.Sprintf("/proc/%d/io", pid))
		total = total.plus(usage{
			cpu:     own + stat.reapedCPU,
			written: ioCounter(counters, "wchar"),
			dirtied: ioCounter(counters, "write_bytes"),
		})
	}
	return total, nil
}

// children lists the children of a process, including those that are not yet reaped.
func children(parent int) ([]int, error) {
	entries, err := os.ReadDir("/proc")
	if err != nil {
		return nil, err
	}
	var pids []int
	for _, entry := range entries {
		pid, err := strconv.Atoi(entry.Name())
		if err != nil {
			continue // not a process
		}
		stat, err := readStat(pid)
		if err != nil {
			continue // the process has exited
		}
		if stat.parent == parent {
			pids = append(pids, pid)
		}
	}
	return pids, nil
}

type processStat struct {
	parent    int
	reapedCPU time.Duration
}

func readStat(pid int) (processStat, error) {
	text, err := os.ReadFile(fmt.Sprintf("/proc/%d/stat", pid))
	if err != nil {
		return processStat{}, err
	}
	return parseStat(text)
}

func parseStat(text []byte) (processStat, error) {
	// The command name may contain spaces and parentheses.
	fields := strings.Fields(string(text[bytes.LastIndexByte(text, ')')+1:]))
	if len(fields) <= statChildrenSystem {
		return processStat{}, fmt.Errorf("unexpected process status %q", text)
	}
	parent, parentErr := strconv.Atoi(fields[statParent])
	user, userErr := strconv.Atoi(fields[statChildrenUser])
	system, systemErr := strconv.Atoi(fields[statChildrenSystem])
	stat := processStat{parent: parent, reapedCPU: time.Duration(user+system) * clockTick}
	return stat, errors.Join(parentErr, userErr, systemErr)
}

// ioCounter returns a counter from the text of /proc/PID/io, or NaN if it is absent.
func ioCounter(text []byte, name string) float64 {
	_, rest, _ := strings.Cut("\n"+string(text), "\n"+name+": ")
	digits, _, _ := strings.Cut(rest, "\n")
	count, err := strconv.ParseFloat(digits, 64)
	if err != nil {
		return math.NaN()
	}
	return count
}
