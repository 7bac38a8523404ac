package service

import (
	"context"
	"errors"
	"fmt"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/storage"
	"github.com/surehook/surehook/internal/service/operation"
)

// The codes of problems.
const (
	ProblemDiskFull         = "disk_full"
	ProblemStoreFailing     = "store_failing"
	ProblemNoDeliveringNode = "no_delivering_node"
	ProblemEmailFailing     = "email_failing"
	ProblemSourceFailing    = "source_failing"
)

// NodeProblemCodes lists the codes that NodeProblems can return.
var NodeProblemCodes = []string{ProblemDiskFull, ProblemStoreFailing, ProblemNoDeliveringNode, ProblemEmailFailing}

// ServerProblem is a current failure that needs the operator.
type ServerProblem struct {
	Code    string     `json:"code" enum:"disk_full,store_failing,no_delivering_node,email_failing,source_failing"`
	Message string     `json:"message" doc:"What fails, and why. The wording may change."`
	Source  NullString `json:"source" doc:"The source's name, for source_failing."`
}

// ListProblems lists this node's problems, and the failing sources of all nodes.
func (s *Service) ListProblems(ctx context.Context, c *Principal, in NoInput) (*List[ServerProblem], error) {
	if err := s.begin(c, operation.ListProblems, &in); err != nil {
		return nil, err
	}
	summaries, err := s.sourceSummaries(ctx)
	if err != nil {
		return nil, err
	}
	problems := s.NodeProblems()
	for _, summary := range summaries {
		source := sourceView(summary)
		switch source.State {
		case "running", "connecting", "stopped":
			continue
		}
		problems = append(problems, ServerProblem{Code: ProblemSourceFailing, Source: NullString(source.Name),
			Message: fmt.Sprintf("The source %s is %s: %s", source.Name, source.State, source.LastError)})
	}
	return &List[ServerProblem]{Items: problems}, nil
}

// NodeProblems returns the problems that this node knows of without a query. The log,
// the metrics and the console all take them from here.
func (s *Service) NodeProblems() []ServerProblem {
	problems := []ServerProblem{}
	if err := s.e.AppendFailure(); err != nil {
		code := ProblemStoreFailing
		if storage.IsDiskFull(err) {
			code = ProblemDiskFull
		}
		problems = append(problems, ServerProblem{Code: code, Message: "Events cannot be stored: " + publicMessage(err)})
	}
	if s.nobodyDelivers() {
		problems = append(problems, ServerProblem{Code: ProblemNoDeliveringNode,
			Message: "No delivering node is running: events are accepted, but wait until a node starts with --deliver"})
	}
	if s.opt.EmailFailure == nil {
		return problems
	}
	if cause := s.opt.EmailFailure(); cause != "" {
		problems = append(problems, ServerProblem{Code: ProblemEmailFailing, Message: "Email cannot be sent: " + cause})
	}
	return problems
}

// nobodyDelivers reports whether every delivering node has stopped or gone silent.
func (s *Service) nobodyDelivers() bool {
	if s.caps.Cluster == nil {
		return false
	}
	lease := s.store.Lease()
	return len(lease.Nodes) == len(lease.Silent)
}

// publicMessage leaves out an error's cause, which is only for the log.
func publicMessage(err error) string {
	if known, ok := errors.AsType[*surehook.Error](err); ok {
		return known.Message
	}
	return "the store failed"
}
