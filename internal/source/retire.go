package source

import (
	"cmp"
	"context"
	"fmt"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/storage"
)

// Retire removes a source from the list, until a node runs it again. The error has the code
// NotFound if the source is not listed, and Conflict if it is still in use.
func (t *Tracker) Retire(ctx context.Context, name string, a *surehook.AuditEntry) error {
	if _, ours := t.statuses[name]; ours {
		return surehook.Errorf(surehook.Conflict, "this node runs the source; restart every node without it first")
	}
	usage, err := t.opt.Store.RefusalUsage(ctx)
	if err != nil {
		return fmt.Errorf("measuring refused messages: %w", err)
	}
	return t.opt.Store.RetireSource(ctx, name, nodeTimeout, func(nodes []storage.SourceNode) error {
		if err := t.checkStopped(nodes); err != nil {
			return err
		}
		if kept := usage[name].Messages; kept > 0 {
			return surehook.Errorf(surehook.Conflict, "the source has refused messages that can still be reprocessed (%d); "+
				"run it again and reprocess them, or discard them", kept)
		}
		return nil
	}, a)
}

// checkStopped returns an error if another node runs a source.
func (t *Tracker) checkStopped(nodes []storage.SourceNode) error {
	if !t.opt.Shared { // the rows are those of earlier processes
		return nil
	}
	for i := range nodes {
		n := &nodes[i]
		if n.Silent || State(n.State) == Stopped {
			continue
		}
		return surehook.Errorf(surehook.Conflict, "the node %s runs the source; restart every node without it first. If that node has crashed, try again in %.0f seconds",
			cmp.Or(n.Name, n.ID), nodeTimeout.Seconds())
	}
	return nil
}
