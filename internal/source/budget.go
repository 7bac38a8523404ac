package source

import (
	"context"
	"fmt"

	"github.com/surehook/surehook/internal/core/storage"
)

// budgetWarning is the share of a limit from which the operator is told. The alert
// SurehookSourceRefusalsAtRisk has the same threshold.
const budgetWarning = 0.5

// Budget is how much of its space for the only copies of refused messages a source has used, on all nodes.
type Budget struct {
	Space float64 // the share of the bytes or of the messages, whichever is larger

	used storage.RefusalUsage
}

func newBudget(used storage.RefusalUsage) Budget {
	return Budget{Space: max(float64(used.Bytes)/MaxWholeBytes, float64(used.Messages)/MaxWholeRefusals), used: used}
}

// Warning says that the source will soon have no room for refused messages, or returns "".
func (b Budget) Warning() string {
	if b.Space < budgetWarning {
		return ""
	}
	return fmt.Sprintf("has used %.0f%% of its budget for refused messages (%d of %d messages, %d of %d MiB). "+
		"Reprocess or discard them: without room, a broker source stops, and a refused webhook gets 503",
		100*b.Space, b.used.Messages, MaxWholeRefusals, b.used.Bytes>>20, MaxWholeBytes>>20)
}

// Budget returns the source's budget as of the last heartbeat.
func (s *Status) Budget() Budget {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.budget
}

func (s *Status) setBudget(b Budget) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.budget = b
}

// Budgets returns the current budgets of sources, in their order.
func (t *Tracker) Budgets(ctx context.Context, sources []storage.SourceID) ([]Budget, error) {
	if len(sources) == 0 {
		return nil, nil
	}
	usage, err := t.opt.Store.RefusalUsage(ctx)
	if err != nil {
		return nil, fmt.Errorf("measuring refused messages: %w", err)
	}
	budgets := make([]Budget, len(sources))
	for i, id := range sources {
		budgets[i] = newBudget(usage[id.Name])
	}
	return budgets, nil
}

// measure updates the budgets of this node's sources, and logs each new warning.
func (t *Tracker) measure(ctx context.Context) error {
	var sources []storage.SourceID
	for _, s := range t.statuses {
		sources = append(sources, s.snapshot().SourceID)
	}
	budgets, err := t.Budgets(ctx, sources)
	for i, b := range budgets {
		name := sources[i].Name
		status := t.statuses[name]
		if b.Warning() != "" && status.Budget().Warning() == "" {
			t.opt.Logger.Warn("a source's refused messages need reprocessing", "source", name, "warning", "the source "+b.Warning())
		}
		status.setBudget(b)
	}
	return err
}
