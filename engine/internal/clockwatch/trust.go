package clockwatch

import (
	"context"
	"log/slog"
	"slices"

	"github.com/surehook/surehook/internal/core/storage"
	"github.com/surehook/surehook/internal/core/system/clock"
)

// Trust keeps a node that doubts its clock from leading.
type Trust struct {
	Store   storage.Queue
	Cluster storage.Cluster // nil unless nodes share the store
	Clock   *clock.Guard
	Log     *slog.Logger
	Changed func() // called when the clock has stepped, or has lost or regained trust

	// The clock's state at the last Check.
	doubted bool
	steps   int64
}

// Check reports the clock's state to the other nodes and the log. Calls must not overlap.
func (t *Trust) Check(context.Context) error {
	r := t.Clock.Read()
	if t.Cluster != nil {
		t.Cluster.Abstain(!r.Trusted())
	}
	if r.Steps != t.steps {
		t.steps = r.Steps
		t.Changed()
	}
	if r.Trusted() != t.doubted {
		return nil
	}
	t.doubted = !r.Trusted()
	t.Changed()
	if r.Trusted() {
		t.Log.Info("the clock is trusted again; expiry and disabling for age resume")
	} else {
		t.Log.Warn("the clock is not trusted; this node holds back expiry and disabling for age", "reason", r.Doubt)
	}
	return nil
}

// Leads reports whether this node runs the jobs that only one node runs. The leader is the
// oldest delivering node that trusts its clock, or else the oldest. If no node delivers, all lead.
func (t *Trust) Leads() bool {
	lease := t.Store.Lease()
	if len(lease.Nodes) == 0 {
		return true
	}
	var abstaining []int64
	if t.Cluster != nil {
		abstaining = t.Cluster.Abstaining()
	}
	first := slices.IndexFunc(lease.Nodes, func(epoch int64) bool { return !slices.Contains(abstaining, epoch) })
	return lease.Nodes[max(first, 0)] == lease.Epoch
}
