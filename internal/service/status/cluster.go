package status

import (
	"context"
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
	if s.caps.Cluster == nil {
		return nil
	}
	if HasProblem(problems, ProblemDiskFull) {
		_, err := s.store.PutSetting(ctx, diskFullSetting, []byte(s.policy.StoreNow().Add(duration).Format(time.RFC3339)), true)
		return err
	}
	s.parts.ShareProblems(apitypes.MapSlice(problems, func(p StatusProblem) storage.NodeProblem { return storage.NodeProblem{Code: p.Code, Cause: p.Cause} }))
	return nil
}

func (s *Service) diskFullElsewhere(ctx context.Context) bool {
	if s.caps.Cluster == nil {
		return false
	}
	text, err := s.store.Setting(ctx, diskFullSetting)
	if err != nil {
		return false
	}
	until, err := time.Parse(time.RFC3339, string(text))
	return err == nil && s.policy.StoreNow().Before(until)
}

// addOtherNodes appends the problems of the other running nodes, unless their code is listed already.
func (s *Service) addOtherNodes(ctx context.Context, problems []StatusProblem) ([]StatusProblem, error) {
	if s.caps.Nodes == nil {
		return problems, nil
	}
	registry, err := s.caps.Nodes.ReadNodes(ctx)
	if err != nil {
		return problems, err
	}
	for _, node := range registry.Running() {
		if node.Lease == registry.Self.Lease {
			continue
		}
		for _, shared := range node.Problems {
			if HasProblem(problems, shared.Code) {
				continue
			}
			problem := newProblem(shared.Code, shared.Cause)
			problem.Node = apitypes.NullString(node.Name)
			problems = append(problems, problem)
		}
	}
	return problems, nil
}
