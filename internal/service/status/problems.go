package status

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/surehook/surehook/internal/core/storage"
	"github.com/surehook/surehook/internal/core/system/background"
	"github.com/surehook/surehook/internal/core/system/budget"
	"github.com/surehook/surehook/internal/core/system/clock"
	"github.com/surehook/surehook/internal/service/access"
	"github.com/surehook/surehook/internal/service/apitypes"
	"github.com/surehook/surehook/internal/service/operation"
	"github.com/surehook/surehook/internal/service/paging"
	"github.com/surehook/surehook/internal/source"
)

// The codes of problems.
const (
	ProblemDiskFull          = "disk_full"
	ProblemStoreFailing      = "store_failing"
	ProblemNoDeliveringNode  = "no_delivering_node"
	ProblemEmailFailing      = "email_failing"
	ProblemSourceFailing     = "source_failing"
	ProblemRefusalsAtRisk    = "refusals_at_risk"
	ProblemOutboxRowsRefused = "outbox_rows_refused"
	ProblemJobFailing        = "job_failing"
	ProblemClockUntrusted    = "clock_untrusted"
	ProblemSettingsDiffer    = "settings_differ"
	ProblemDeliveriesStalled = "deliveries_stalled"
	ProblemEndpointDamaged   = "endpoint_damaged"
)

const (
	storeFailing   = "Events or their deliveries cannot be stored: "
	diskFullAdvice = `. Find the largest tenants with "surehook usage --top 10 --sort bytes --since 30d" or on the console's Usage page, ` +
		`and follow "Recover from a full disk" in the manual`

	// runbookPage has a section for each code, which is also its anchor.
	runbookPage = "https://github.com/surehook/surehook/blob/main/docs/alerts.md"
)

// NodeProblemCodes lists the codes that NodeProblems can return.
var NodeProblemCodes = []string{ProblemDiskFull, ProblemStoreFailing, ProblemNoDeliveringNode, ProblemEmailFailing, ProblemJobFailing, ProblemClockUntrusted,
	ProblemEndpointDamaged, ProblemSettingsDiffer, ProblemDeliveriesStalled,
	ProblemSecretUnavailable, ProblemResolverUnreachable, ProblemProxyUnreachable, ProblemDestinationUnknown, ProblemProfileMissing}

// ServerProblem is a current failure that needs the operator.
type ServerProblem struct {
	Code    string              `json:"code" doc:"One of disk_full, store_failing, no_delivering_node, email_failing, source_failing, refusals_at_risk, outbox_rows_refused, job_failing, clock_untrusted, endpoint_damaged, settings_differ, deliveries_stalled, secret_unavailable, resolver_unreachable, proxy_unreachable, destination_unknown and profile_missing. Later releases may add codes."`
	Message string              `json:"message" doc:"What fails, and why. The wording may change."`
	Source  apitypes.NullString `json:"source" doc:"The source's name, for source_failing, refusals_at_risk and outbox_rows_refused."`

	RunbookURL string `json:"runbook_url" doc:"The manual's section on this code: what it means, how to confirm it, and what to do."`
}

// ListProblems lists this node's problems, and a full disk or failing source that any node sees.
func (s *Service) ListProblems(ctx context.Context, c *access.Principal, in apitypes.NoInput) (*paging.List[ServerProblem], error) {
	if err := s.gate.Begin(c, operation.ListProblems, &in); err != nil {
		return nil, err
	}
	ctx = Urgent(ctx)
	problems := s.NodeProblems()
	ofSources, err := s.sourceProblems(ctx)
	if err != nil && len(problems) == 0 { // otherwise the node's problems may explain the error
		return nil, err
	}
	if !HasProblem(problems, ProblemDiskFull) && s.diskFullElsewhere(ctx) {
		problems = append(problems, ServerProblem{Code: ProblemDiskFull, Message: storeFailing + "the database's disk is full" + diskFullAdvice})
	}
	problems = append(problems, ofSources...)
	for i := range problems {
		problems[i].RunbookURL = runbookPage + "#" + problems[i].Code
	}
	return &paging.List[ServerProblem]{Items: problems}, nil
}

// Urgent returns a context for listing problems, and for authenticating that call. Its reads
// succeed even while a lock blocks all of the store's connections.
func Urgent(ctx context.Context) context.Context { return storage.Urgent(budget.Exempt(ctx)) }

func (s *Service) sourceProblems(ctx context.Context) ([]ServerProblem, error) {
	summaries, err := s.opt.Sources.List(ctx)
	if err != nil {
		return nil, err
	}
	var problems []ServerProblem
	for _, summary := range summaries {
		if cause, failing := sourceFailure(summary); failing {
			problems = append(problems, ServerProblem{Code: ProblemSourceFailing, Source: apitypes.NullString(summary.Name),
				Message: fmt.Sprintf("The source %s is %s: %s", summary.Name, summary.State, cause)})
		}
	}
	problems = append(problems, refusedRowProblems(summaries)...)
	atRisk, err := refusalProblems(ctx, s.opt.Sources, summaries)
	return append(problems, atRisk...), err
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
func refusedRowProblems(summaries []*source.Summary) []ServerProblem {
	var problems []ServerProblem
	for _, s := range summaries {
		if s.Outbox.Refused > 0 {
			problems = append(problems, ServerProblem{Code: ProblemOutboxRowsRefused, Source: apitypes.NullString(s.Name), Message: fmt.Sprintf(
				`The outbox table of source %s has refused rows (%d). See why with "surehook sources refusals %[1]s", then delete them, or correct them and run "surehook sources reprocess %[1]s"`,
				s.Name, s.Outbox.Refused)})
		}
	}
	return problems
}

// refusalProblems names the sources that will soon lose refused messages.
func refusalProblems(ctx context.Context, tracker *source.Tracker, summaries []*source.Summary) ([]ServerProblem, error) {
	if len(summaries) == 0 {
		return nil, nil
	}
	budgets, err := tracker.Budgets(ctx, apitypes.MapSlice(summaries, func(s *source.Summary) storage.SourceID { return s.SourceID }))
	if err != nil {
		return nil, err
	}
	var problems []ServerProblem
	for i := range budgets {
		warning := budgets[i].Warning()
		if warning == "" || summaries[i].State == source.Stopped {
			continue
		}
		name := summaries[i].Name
		problems = append(problems, ServerProblem{Code: ProblemRefusalsAtRisk, Source: apitypes.NullString(name),
			Message: fmt.Sprintf(`The source %s %s. Correct it, restart the nodes if you changed the sources file, and run "surehook sources reprocess %[1]s"`, name, warning)})
	}
	return problems, nil
}

// NodeProblems returns the problems that this node knows of without a query. The log,
// the metrics and the console all take them from here.
func (s *Service) NodeProblems() []ServerProblem {
	problems := []ServerProblem{}
	if err := s.e.StoreFailure(); err != nil {
		problem := ServerProblem{Code: ProblemStoreFailing, Message: storeFailing + apitypes.PublicMessage(err)}
		if storage.IsDiskFull(err) {
			problem.Code = ProblemDiskFull
			problem.Message += diskFullAdvice
		}
		problems = append(problems, problem)
	}
	problems = append(problems, damageProblems(s.parts.DamagedEndpoints())...)
	if s.nobodyDelivers() {
		problems = append(problems, ServerProblem{Code: ProblemNoDeliveringNode,
			Message: "No delivering node is running: events are accepted, but wait until a node starts with --deliver"})
	} else if endpoints := s.parts.Background.Stalls(); endpoints != "" {
		problems = append(problems, ServerProblem{Code: ProblemDeliveriesStalled,
			Message: "Due deliveries have made no progress for minutes, although their receivers were working: " + endpoints})
	}
	problems = append(problems, backgroundProblems(s.parts.Background, s.caps.Jobs)...)
	problems = append(problems, faultProblems(s.parts.Faults)...)
	if s.opt.EmailFailure == nil {
		return problems
	}
	if cause := s.opt.EmailFailure(); cause != "" {
		problems = append(problems, ServerProblem{Code: ProblemEmailFailing, Message: "Email cannot be sent: " + cause})
	}
	return problems
}

// backgroundProblems returns at most one problem of each code.
func backgroundProblems(status background.Status, storeJobs *background.Runner) []ServerProblem {
	var problems []ServerProblem
	if failures := append(status.Runner.Failures(), storeJobs.Failures()...); len(failures) > 0 {
		jobs := apitypes.MapSlice(failures, func(f background.Failure) string { return fmt.Sprintf("%s (%s)", f.Job, apitypes.PublicMessage(f.Err)) })
		problems = append(problems, ServerProblem{Code: ProblemJobFailing, Message: "Background jobs keep failing: " + strings.Join(jobs, "; ")})
	}
	if differences := status.Differences(); differences != "" {
		problems = append(problems, ServerProblem{Code: ProblemSettingsDiffer,
			Message: "The nodes have different settings: " + differences})
	}
	if r := status.Clock.Read(); !r.Trusted() {
		problems = append(problems, ServerProblem{Code: ProblemClockUntrusted, Message: fmt.Sprintf(
			"This node holds back retention and disabling for age, because %s. Delivery continues. Check the time now, because a steady clock is trusted within %.0f minutes unless it differs from the database's",
			r.Doubt, clock.Settle.Minutes())})
	}
	return problems
}

// HasProblem reports whether a list has a problem with a code.
func HasProblem(problems []ServerProblem, code string) bool {
	return slices.ContainsFunc(problems, func(p ServerProblem) bool { return p.Code == code })
}

// diskFullSetting holds the time until which all nodes list a full disk.
const diskFullSetting = "disk_full_until"

// ShareDiskFull makes the other nodes list a full disk for a while. A node that gets
// no events cannot notice one. The row is small enough for a page that exists already.
func (s *Service) ShareDiskFull(ctx context.Context, duration time.Duration) error {
	if s.caps.Cluster == nil {
		return nil
	}
	_, err := s.store.PutSetting(ctx, diskFullSetting, []byte(s.policy.StoreNow().Add(duration).Format(time.RFC3339)), true)
	return err
}

func (s *Service) diskFullElsewhere(ctx context.Context) bool {
	text, err := s.store.Setting(ctx, diskFullSetting)
	if err != nil {
		return false
	}
	until, err := time.Parse(time.RFC3339, string(text))
	return err == nil && s.policy.StoreNow().Before(until)
}

// nobodyDelivers reports whether every delivering node has stopped or gone silent.
func (s *Service) nobodyDelivers() bool {
	if s.caps.Cluster == nil {
		return false
	}
	if s.stopping() { // this node is silent on purpose
		return false
	}
	lease := s.store.Lease()
	return len(lease.Nodes) == len(lease.Silent)
}
