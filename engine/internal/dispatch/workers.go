package dispatch

import "sync"

// maxIdleWorkers bounds the goroutines that are kept for reuse.
const maxIdleWorkers = 256

// idleWorkers is a stack of goroutines that wait for a task, each on its own
// channel. The most recent one goes first, because its memory is still in the CPU's cache.
type idleWorkers struct {
	mu    sync.Mutex
	stack []chan task
}

// task is a function, or else a worker's turn. A closure for each turn would be an allocation.
type task struct {
	f      func()
	worker worker
}

func (t task) do() {
	if t.f != nil {
		t.f()
		return
	}
	t.worker.takeTurn()
}

// run starts a task that a drain waits for. It reuses an idle goroutine if there
// is one, because a new one must grow its stack several times during a request.
func (d *Dispatcher) run(t task) {
	if tasks := d.idle.pop(); tasks != nil {
		tasks <- t
		return
	}
	d.work.Go(func() { d.runTasks(t) })
}

// runTasks runs its first task at once. Workers are created when many attempts begin
// together, and a healthy endpoint's attempt must not queue behind their handshakes.
func (d *Dispatcher) runTasks(first task) {
	first.do()
	tasks := make(chan task, 1)
	for d.keepWorker(tasks) {
		next, ok := <-tasks
		if !ok {
			return
		}
		next.do()
	}
}

// keepWorker adds a worker to the idle ones, unless it should exit. The check for
// a drain is made under the lock, so that stopIdleWorkers cannot miss a worker.
func (d *Dispatcher) keepWorker(tasks chan task) bool {
	d.idle.mu.Lock()
	defer d.idle.mu.Unlock()
	if d.draining.Load() || len(d.idle.stack) >= maxIdleWorkers {
		return false
	}
	d.idle.stack = append(d.idle.stack, tasks)
	return true
}

// pop returns the channel of an idle worker, or nil.
func (w *idleWorkers) pop() chan task {
	w.mu.Lock()
	defer w.mu.Unlock()
	if len(w.stack) == 0 {
		return nil
	}
	last := len(w.stack) - 1
	tasks := w.stack[last]
	w.stack = w.stack[:last]
	return tasks
}

// stopIdleWorkers ends the goroutines that are waiting for a task.
func (d *Dispatcher) stopIdleWorkers() {
	d.idle.mu.Lock()
	defer d.idle.mu.Unlock()
	for _, tasks := range d.idle.stack {
		close(tasks)
	}
	d.idle.stack = nil
}
