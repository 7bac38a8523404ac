package status

import (
	"context"
	"strings"
	"time"

	"github.com/surehook/surehook/internal/core/storage"
	"github.com/surehook/surehook/internal/service/apitypes"
)

// diskFullSetting holds the time until which all nodes list a full disk.
const diskFullSetting = "disk_full_until"

// ShareProblems tells the other nodes about this node's problems, through the node registry.
//
// A full disk may refuse that write, so it has a row that is small enough for a page that exists
// already. The other nodes list it for the given duration: a node that gets no events cannot notice it.
func (s *Service) ShareProblems(ctx context.Context, problems []StatusProblem, duration time.Duration) error {
	if s.store.Cluster() == nil {
		return nil
	}
	if HasProblem(problems, ProblemDiskFull) {
		_, err := s.store.PutSetting(ctx, diskFullSetting, []byte(s.policy.StoreNow().Add(duration).Format(time.RFC3339)), true)
		return err
	}
	s.parts.ShareProblems(apitypes.MapSlice(problems, func(p StatusProblem) storage.NodeProblem {
		return storage.NodeProblem{Code: p.Code, Cause: p.Cause, Partial: p.partial}
	}))
	return nil
}

func (s *Service) diskFullElsewhere(ctx context.Context) bool {
	if s.store.Cluster() == nil {
		return false
	}
	text, err := s.store.Setting(ctx, diskFullSetting)
	if err != nil {
		return false
	}
	until, err := time.Parse(time.RFC3339, string(text))
	return err == nil && s.policy.StoreNow().Before(until)
}

// registry returns an empty list on SQLite, and with an error.
func (s *Service) registry(ctx context.Context) (*storage.NodeList, error) {
	if s.store.NodeRegistry() == nil {
		return &storage.NodeList{}, nil
	}
	registry, err := s.store.NodeRegistry().ReadNodes(ctx)
	if err != nil {
		return &storage.NodeList{}, err
	}
	return registry, nil
}

// addOtherNodes appends the problems of the other running nodes, unless their code is listed already.
func addOtherNodes(problems []StatusProblem, registry *storage.NodeList) []StatusProblem {
	for _, problem := range otherNodesProblems(registry) {
		if !HasProblem(problems, problem.Code) {
			problems = append(problems, problem)
		}
	}
	return problems
}

// otherNodesProblems returns the problems that the other running nodes have shared.
func otherNodesProblems(registry *storage.NodeList) []StatusProblem {
	var problems []StatusProblem
	for _, node := range registry.Running() {
		if node.Lease == registry.Self.Lease {
			continue
		}
		for _, shared := range node.Problems {
			if shared.Code == ProblemPaused { // each node reads the pause itself
				continue
			}
			problem := newProblem(shared.Code, strings.Replace(shared.Cause, "This node", "That node", 1))
			problem.Node = apitypes.NullString(node.Name)
			problem.partial = shared.Partial
			problems = append(problems, problem)
		}
	}
	return problems
}

// viewClusterNode agrees with the problems: it has the same name, and does not wait for a silent node's lease to expire.
func (s *Service) viewClusterNode(n storage.Node, registry *storage.NodeList) NodeView {
	view := s.viewNode(n)
	if _, silent := s.store.Lease().Silent[n.Epoch]; silent {
		view.Lost = true
	}
	for _, entry := range registry.Running() {
		if entry.Lease.Epoch == n.Epoch {
			view.Name = apitypes.NullString(entry.Name)
		}
	}
	return view
}
