package engine

import (
	"github.com/surehook/surehook"
)

// heard takes a notice of the store's: something was changed by another node, or
// in a caller's own transaction.
func (e *Engine) heard(c surehook.Change) {
	if c.Config || c.Erased {
		e.jobs.config.Wake()
	}
	if c.Outbox {
		e.jobs.outbox.Wake()
	}
	if c.Rows {
		e.disp.Look()
		e.signals.NotifyAll()
	}
	for _, key := range c.Endpoints {
		e.wake(key)
	}
}
