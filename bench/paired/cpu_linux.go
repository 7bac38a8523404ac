package paired

import (
	"time"

	"golang.org/x/sys/unix"
)

// The parts of a clock ID that clock_getcpuclockid(3) computes from a process ID.
const (
	clockTypeBits  = 3
	clockScheduler = 2
)

// processCPU reads the CPU-time clock of a process. It is the sum of the
// nanosecond counters in /proc/PID/task/*/schedstat, and also includes the
// threads that have exited.
func processCPU(pid int) (time.Duration, error) {
	var t unix.Timespec
	err := unix.ClockGettime(int32(^pid<<clockTypeBits|clockScheduler), &t)
	return time.Duration(t.Nano()), err
}
