package validator

import (
	"runtime"
	"time"
)

var processStart = time.Now()

func wallTime() time.Duration { return time.Since(processStart) }

// stopwatch measures the processor time of a validation. Unlike elapsed time, it does not
// grow with the machine's load, so a limit on it says something about the document.
type stopwatch struct {
	clock   func() time.Duration // of the calling thread
	used    time.Duration
	cpu     time.Duration // the previous reading
	started time.Duration // by wallTime
}

// exceeds reports whether more than limit was used until the latest lap. The elapsed time
// confirms that, because some systems charge a thread for a whole clock tick at once.
func (w *stopwatch) exceeds(limit time.Duration) bool {
	return w.used > limit && wallTime()-w.started > limit
}

// measure calls f on one thread. Only f may call lap.
func (w *stopwatch) measure(f func()) {
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	w.resume()
	f()
}

// resume starts a lap on the calling thread.
func (w *stopwatch) resume() {
	w.cpu = w.clock()
}

// lap adds the time since the previous reading to used, and returns it.
func (w *stopwatch) lap() time.Duration {
	before := w.cpu
	w.resume()
	w.used += w.cpu - before
	return w.cpu - before
}
