package source

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/surehook/surehook/internal/core/storage"
)

// Summary is a source's status on all nodes.
type Summary struct {
	storage.SourceTotals
	State   State
	Warning string
	Lag     int64 // negative if unknown
	Outbox  storage.OutboxTableRows
	Nodes   []NodeState
	Unread  bool // it is an outbox source that no node has run for a while; Warning has the remedies
}

// NodeState is a source's state on one running node.
type NodeState struct {
	Name  string
	State State
	Here  bool // it is this node
}

// List returns the sources of all nodes, ordered by name. This node's figures are
// current, and those of other nodes are about a second old. A nil Tracker has no sources.
func (t *Tracker) List(ctx context.Context) ([]*Summary, error) {
	if t == nil {
		return nil, nil
	}
	// A restored store reads no broker or table, and has the reports of the backup's nodes.
	restored := t.opt.Restored != nil && t.opt.Restored()
	own := make(map[string]storage.SourceReport, len(t.statuses))
	for name, s := range t.statuses {
		own[name] = s.snapshot()
	}
	totals, nodes, err := t.opt.Store.ListSources(ctx, nodeTimeout)
	if err != nil {
		return nil, fmt.Errorf("reading the status of sources: %w", err)
	}
	summaries := map[string]*Summary{}
	for _, r := range own {
		summaries[r.Name] = &Summary{State: Stopped, Lag: -1}
	}
	for _, total := range totals {
		summaries[total.Name] = &Summary{SourceTotals: total, State: Stopped, Lag: -1}
	}
	for _, n := range nodes {
		r, ours := own[n.Source]
		switch s := summaries[n.Source]; {
		case ours && n.ID == t.node:
			r.Reported = n.Counts // the part that these totals include
			own[n.Source] = r
		case s != nil && t.opt.Shared && !n.Silent && !restored:
			s.addNode(&n, false)
		}
	}
	for name, r := range own {
		if restored && r.Type != TypeWebhook {
			r.Node.State = string(Stopped)
			r.Node.Lag = -1
		}
		summaries[name].addOwn(&r)
	}
	for _, name := range t.Unread() { // it may have started or been retired since the last heartbeat
		if s := summaries[name]; s != nil && s.State == Stopped && !restored {
			s.Unread = true
			s.Warning = unreadWarning(name)
		}
	}
	return slices.SortedFunc(maps.Values(summaries), func(a, b *Summary) int { return cmp.Compare(a.Name, b.Name) }), nil
}

func (s *Summary) addNode(n *storage.SourceNode, here bool) {
	state := State(n.State)
	if state == Stopped {
		return
	}
	s.Nodes = append(s.Nodes, NodeState{Name: n.Name, State: state, Here: here})
	if slices.Index(ActiveStates, state) > slices.Index(ActiveStates, s.State) {
		s.State = state
	}
	s.Warning = cmp.Or(n.Warning, s.Warning)
	s.Lag = max(s.Lag, n.Lag)
	s.Outbox.LagMillis = max(s.Outbox.LagMillis, n.Outbox.LagMillis)
	s.Outbox.Refused = max(s.Outbox.Refused, n.Outbox.Refused)
}

// addOwn adds what this node has not stored yet.
func (s *Summary) addOwn(r *storage.SourceReport) {
	s.SourceID = r.SourceID
	s.Counts = s.Counts.Plus(r.Node.Counts.Minus(r.Reported))
	if r.LastMessageAt.After(s.LastMessageAt) {
		s.LastMessageAt = r.LastMessageAt
	}
	if r.LastErrorAt.After(s.LastErrorAt) {
		s.LastError = r.LastError
		s.LastErrorAt = r.LastErrorAt
	}
	s.addNode(&r.Node, true)
	if r.Node.Lag >= 0 { // every node measures the whole source's lag, and ours is the freshest
		s.Lag = r.Node.Lag
		s.Outbox = r.Node.Outbox
	}
}
