package status

import (
	"context"
	"fmt"

	"github.com/surehook/surehook/internal/core/storage"
	"github.com/surehook/surehook/internal/service/apitypes"
	"github.com/surehook/surehook/internal/source"
)

// SourceStatus is the part of a source's status that says whether it works.
type SourceStatus struct {
	Name    string              `json:"name" doc:"The source's name."`
	Type    string              `json:"type" doc:"One of webhook, kafka, rabbitmq, sqs and outbox."`
	State   string              `json:"state" enum:"connecting,running,disconnected,blocked,stopped" doc:"The worst state on any node."`
	Lag     *int64              `json:"lag" doc:"Messages waiting in the broker or the outbox table, or null if unknown."`
	Warning apitypes.NullString `json:"warning" doc:"A weakness of the setup, or why an outbox source is not reading yet."`
}

func viewSource(s *source.Summary) SourceStatus {
	view := SourceStatus{Name: s.Name, Type: s.Type, State: string(s.State), Warning: apitypes.NullString(s.Warning)}
	if s.Lag >= 0 {
		view.Lag = &s.Lag
	}
	return view
}

func (s *Service) sourceProblems(ctx context.Context) ([]*source.Summary, []StatusProblem, error) {
	summaries, err := s.opt.Sources.List(ctx)
	if err != nil {
		return nil, nil, err
	}
	var problems []StatusProblem
	for _, summary := range summaries {
		if cause, failing := sourceFailure(summary); failing {
			problems = append(problems, newSourceProblem(ProblemSourceFailing, summary.Name, fmt.Sprintf("The source %s is %s: %s", summary.Name, summary.State, cause)))
		}
	}
	problems = append(problems, refusedRowProblems(summaries)...)
	atRisk, err := refusalProblems(ctx, s.opt.Sources, summaries)
	return summaries, append(problems, atRisk...), err
}

// sourceFailure reports whether a source needs the operator, and why.
func sourceFailure(s *source.Summary) (cause string, failing bool) {
	switch s.State {
	case source.Running, source.Connecting:
		return "", false
	case source.Stopped:
		return s.Warning, s.Unread
	default:
		return s.LastError, true
	}
}

// refusedRowProblems names the outbox tables that have refused rows.
func refusedRowProblems(summaries []*source.Summary) []StatusProblem {
	var problems []StatusProblem
	for _, s := range summaries {
		if s.Outbox.Refused == 0 {
			continue
		}
		events := "1 event was"
		if s.Outbox.Refused > 1 {
			events = fmt.Sprintf("%d events were", s.Outbox.Refused)
		}
		cause := fmt.Sprintf("%s not sent, because the source %q has refused rows in your outbox table", events, s.Name)
		problems = append(problems, newSourceProblem(ProblemOutboxRowsRefused, s.Name, cause))
	}
	return problems
}

// refusalProblems names the sources that will soon have no room for refused messages.
func refusalProblems(ctx context.Context, tracker *source.Tracker, summaries []*source.Summary) ([]StatusProblem, error) {
	if len(summaries) == 0 {
		return nil, nil
	}
	budgets, err := tracker.Budgets(ctx, apitypes.MapSlice(summaries, func(s *source.Summary) storage.SourceID { return s.SourceID }))
	if err != nil {
		return nil, err
	}
	var problems []StatusProblem
	for i := range budgets {
		warning := budgets[i].Warning()
		if warning == "" || summaries[i].State == source.Stopped {
			continue
		}
		name := summaries[i].Name
		problems = append(problems, newSourceProblem(ProblemRefusalsAtRisk, name, fmt.Sprintf("The source %s %s", name, warning)))
	}
	return problems, nil
}
