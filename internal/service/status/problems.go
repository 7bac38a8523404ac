package status

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/surehook/surehook/internal/core/storage"
	"github.com/surehook/surehook/internal/core/system/background"
	"github.com/surehook/surehook/internal/core/system/budget"
	"github.com/surehook/surehook/internal/service/access"
	"github.com/surehook/surehook/internal/service/apitypes"
	"github.com/surehook/surehook/internal/service/operation"
	"github.com/surehook/surehook/internal/service/paging"
	"github.com/surehook/surehook/internal/source"
)

// The codes of problems.
const (
	ProblemPaused            = "paused"
	ProblemDiskFull          = "disk_full"
	ProblemStoreFailing      = "store_failing"
	ProblemNoDeliveringNode  = "no_delivering_node"
	ProblemEmailFailing      = "email_failing"
	ProblemSourceFailing     = "source_failing"
	ProblemRefusalsAtRisk    = "refusals_at_risk"
	ProblemOutboxRowsRefused = "outbox_rows_refused"
	ProblemEnqueuedRefused   = "enqueued_events_refused"
	ProblemJobFailing        = "job_failing"
	ProblemClockUntrusted    = "clock_untrusted"
	ProblemSettingsDiffer    = "settings_differ"
	ProblemDeliveriesStalled = "deliveries_stalled"
	ProblemEndpointDamaged   = "endpoint_damaged"
)

const storeFailing = "Events or their deliveries cannot be stored: "

// NodeProblemCodes lists the codes that NodeProblems can return.
var NodeProblemCodes = []string{ProblemPaused, ProblemDiskFull, ProblemStoreFailing, ProblemNoDeliveringNode, ProblemEmailFailing, ProblemJobFailing, ProblemClockUntrusted,
	ProblemEnqueuedRefused, ProblemEndpointDamaged, ProblemSettingsDiffer, ProblemDeliveriesStalled,
	ProblemSecretUnavailable, ProblemResolverUnreachable, ProblemProxyUnreachable, ProblemDestinationUnknown, ProblemProfileMissing}

// ServerProblem is a current failure that needs the operator.
type ServerProblem struct {
	Code    string              `json:"code" doc:"One of paused, disk_full, store_failing, no_delivering_node, email_failing, source_failing, refusals_at_risk, outbox_rows_refused, enqueued_events_refused, job_failing, clock_untrusted, endpoint_damaged, settings_differ, deliveries_stalled, secret_unavailable, resolver_unreachable, proxy_unreachable, destination_unknown and profile_missing. Later releases may add codes."`
	Message string              `json:"message" doc:"What fails, and why. The wording may change."`
	Source  apitypes.NullString `json:"source" doc:"The source's name, for source_failing, refusals_at_risk and outbox_rows_refused."`

	RunbookURL string `json:"runbook_url" doc:"The runbook's section on this code, on this server: what it means, how to confirm it, and what to do."`
}

// ListProblems lists this node's problems, and a full disk or failing source that any node sees.
func (s *Service) ListProblems(ctx context.Context, c *access.Principal, in apitypes.NoInput) (*paging.List[ServerProblem], error) {
	if err := s.gate.Begin(c, operation.ListProblems, &in); err != nil {
		return nil, err
	}
	problems, _, err := s.problems(budget.Urgent(ctx))
	if err != nil {
		return nil, err
	}
	view := func(p StatusProblem) ServerProblem {
		return ServerProblem{Code: p.Code, Message: p.Message(), Source: p.Source, RunbookURL: p.RunbookURL}
	}
	return &paging.List[ServerProblem]{Items: apitypes.MapSlice(problems, view)}, nil
}

// problems returns the items of ListProblems, and the sources that it has read for them.
func (s *Service) problems(ctx context.Context) ([]StatusProblem, []*source.Summary, error) {
	problems := s.NodeProblems()
	sources, ofSources, err := s.sourceProblems(ctx)
	if err != nil && len(problems) == 0 { // otherwise the node's problems may explain the error
		return nil, nil, err
	}
	if pause, _ := s.parts.WatchPause(); pause != nil && pause.Restored {
		ofSources = nil // they are not read on purpose, and a rehearsal must not follow their remedies
	}
	if !HasProblem(problems, ProblemDiskFull) && s.diskFullElsewhere(ctx) {
		problems = append(problems, newProblem(ProblemDiskFull, storeFailing+"the database's disk is full"))
	}
	return append(problems, ofSources...), sources, nil
}

// NodeProblems returns the problems that this node knows of without a query. The log,
// the metrics and the console all take them from here.
func (s *Service) NodeProblems() []StatusProblem {
	problems := []StatusProblem{}
	if pause, _ := s.parts.WatchPause(); pause != nil {
		problems = append(problems, pauseProblem(viewPause(pause)))
	}
	if err := s.e.StoreFailure(); err != nil {
		problems = append(problems, storeProblem(err))
	}
	problems = append(problems, damageProblems(s.parts.DamagedEndpoints())...)
	if refused := s.parts.RefusedEnqueued(); refused.Count > 0 {
		problems = append(problems, enqueuedProblem(refused))
	}
	if s.nobodyDelivers() {
		problems = append(problems, newProblem(ProblemNoDeliveringNode, "No delivering node is running: events are accepted, but not sent"))
	} else if endpoints := s.parts.Background.Stalls(); endpoints != "" {
		problems = append(problems, newProblem(ProblemDeliveriesStalled, "Due deliveries have made no progress for minutes, although their receivers were working: "+endpoints))
	}
	problems = append(problems, backgroundProblems(s.parts.Background, s.store.Jobs())...)
	problems = append(problems, faultProblems(s.parts.Faults)...)
	if s.opt.EmailFailure == nil {
		return problems
	}
	if cause := s.opt.EmailFailure(); cause != "" {
		problems = append(problems, newProblem(ProblemEmailFailing, "Email cannot be sent: "+cause))
	}
	return problems
}

func enqueuedProblem(refused storage.RefusedEvents) StatusProblem {
	cause := fmt.Sprintf("Events that were enqueued in a transaction have failed, and are kept in surehook.outbox: %d", refused.Count)
	if refused.WithoutTenant > 0 {
		cause += fmt.Sprintf(", of which %d without a tenant", refused.WithoutTenant)
	}
	return newProblem(ProblemEnqueuedRefused, cause)
}

func storeProblem(err error) StatusProblem {
	code := ProblemStoreFailing
	if storage.IsDiskFull(err) {
		code = ProblemDiskFull
	}
	problem := newProblem(code, storeFailing+apitypes.PublicMessage(err))
	problem.partial = storage.IsPartial(err)
	return problem
}

// backgroundProblems returns at most one problem of each code.
func backgroundProblems(status background.Status, storeJobs *background.Runner) []StatusProblem {
	var problems []StatusProblem
	if failures := append(status.Runner.Failures(), storeJobs.Failures()...); len(failures) > 0 {
		jobs := apitypes.MapSlice(failures, func(f background.Failure) string { return fmt.Sprintf("%s (%s)", f.Job, apitypes.PublicMessage(f.Err)) })
		problems = append(problems, newProblem(ProblemJobFailing, "Background jobs keep failing: "+strings.Join(jobs, "; ")))
	}
	var differences []string
	if settings := status.UnknownPeriods(); settings != "" {
		differences = append(differences, "The store may have kept data for longer than the default, and deletes none of it until you set "+settings)
	}
	if settings := status.Differences(); settings != "" {
		differences = append(differences, "The nodes have different settings: "+settings)
	}
	if len(differences) > 0 {
		problems = append(problems, newProblem(ProblemSettingsDiffer, strings.Join(differences, ". ")))
	}
	if r := status.Clock.Read(); !r.Trusted() {
		problems = append(problems, newProblem(ProblemClockUntrusted, fmt.Sprintf("This node holds back expiry and disabling for age, because %s. Delivery continues", r.Doubt)))
	}
	return problems
}

// HasProblem reports whether a list has a problem with a code.
func HasProblem(problems []StatusProblem, code string) bool {
	return slices.ContainsFunc(problems, func(p StatusProblem) bool { return p.Code == code })
}

// nobodyDelivers reports whether every delivering node has stopped or gone silent.
func (s *Service) nobodyDelivers() bool {
	if s.store.Cluster() == nil {
		return false
	}
	if s.stopping() { // this node is silent on purpose
		return false
	}
	lease := s.store.Lease()
	return len(lease.Nodes) == len(lease.Silent)
}
