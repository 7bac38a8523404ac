package dispatch

// maxIdleWorkers bounds the goroutines that are kept for reuse.
const maxIdleWorkers = 256

// run starts a task that a drain waits for. It reuses an idle goroutine if there
// is one, because a new one must grow its stack several times during a request.
func (d *Dispatcher) run(task func()) {
	select {
	case d.tasks <- task:
	default:
		d.work.Go(func() { d.worker(task) })
	}
}

func (d *Dispatcher) worker(task func()) {
	for task != nil {
		task()
		task = nil
		if d.idleWorkers.Add(1) <= maxIdleWorkers {
			select {
			case task = <-d.tasks:
			case <-d.open.Done():
			}
		}
		d.idleWorkers.Add(-1)
	}
}

// stopIdleWorkers ends the goroutines that are waiting for a task.
func (d *Dispatcher) stopIdleWorkers() {
	for range maxIdleWorkers {
		select {
		case d.tasks <- nil:
		default:
			return
		}
	}
}
