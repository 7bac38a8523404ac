package status

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/storage"
	"github.com/surehook/surehook/internal/service/access"
	"github.com/surehook/surehook/internal/service/apitypes"
	"github.com/surehook/surehook/internal/service/operation"
)

const (
	// shownTroubled is the number of endpoints that Status lists as needing attention.
	shownTroubled = 5
	// diagnosisTimeout is shared by the reads behind the verdict, so that a database that hangs does not delay it once for each.
	diagnosisTimeout = 5 * time.Second
)

// Status says whether Surehook works, and how its deliveries do.
type Status struct {
	Healthy  bool            `json:"healthy" doc:"Whether Surehook itself works. Failing receivers do not change it. For a tenant's or partner's key, only problems that affect all tenants count."`
	Summary  string          `json:"summary" doc:"The verdict as a sentence. The wording may change."`
	Problems []StatusProblem `json:"problems" doc:"The problems of all nodes and sources. Empty for a tenant's or partner's key."`

	Deliveries *DeliverySummary `json:"deliveries,omitempty" doc:"The endpoints and deliveries that the API key sees. Absent if a problem keeps the store from counting them."`

	Sources       []SourceStatus `json:"sources" doc:"The event sources. Empty for a tenant's or partner's key."`
	Nodes         []NodeView     `json:"nodes" doc:"The nodes, oldest first. Empty for a tenant's or partner's key."`
	FreeDiskBytes *int64         `json:"free_disk_bytes" doc:"The free space on the disk of a SQLite store. Null on PostgreSQL, and for a tenant's or partner's key."`
}

// DeliverySummary describes the receivers' side.
type DeliverySummary struct {
	Webhooks    EndpointCounts     `json:"webhooks" doc:"The number of endpoints in each state."`
	Unproven    int64              `json:"unproven_webhooks" doc:"The number of endpoints among webhooks.healthy that have had no delivery yet."`
	Pending     int64              `json:"pending" doc:"The backlog: the number of pending deliveries."`
	DeadLetters int64              `json:"dead_letters" doc:"The number of deliveries that have failed, and have no retries left."`
	Delay       *DeliveryDelay     `json:"delay,omitempty" doc:"The time from accepting an event to its receiver's response. Absent if no recent first attempt succeeded."`
	Attention   []TroubledEndpoint `json:"needs_attention" doc:"Up to five endpoints that need attention, with the largest backlog first."`
}

// GetStatusRequest is the input of GetStatus.
type GetStatusRequest struct {
	// VerdictOnly leaves out Deliveries, which takes a scan of the endpoints.
	VerdictOnly bool `json:"-"`
}

// GetStatus returns the verdict that `surehook status` and the console show. It finds the problems before it
// waits for its turn, because a problem can be the reason why no turn or connection is free.
func (s *Service) GetStatus(ctx context.Context, c *access.Principal, in GetStatusRequest) (*Status, error) {
	if err := s.gate.Admit(c, operation.GetStatus); err != nil {
		return nil, err
	}
	diagnose := s.tenantVerdict
	if c.IsPlatform() {
		diagnose = s.operatorVerdict
	}
	out, err := diagnose(ctx)
	if err == nil && !in.VerdictOnly {
		out.Deliveries, err = s.deliveries(ctx, c, in)
	}
	switch {
	case err == nil:
		return out, nil
	case out != nil && !out.Healthy: // the problems explain why the figures are missing
		return out, nil
	case surehook.CodeOf(err) == surehook.Unavailable:
		return Outage(err), nil
	}
	return nil, err
}

// Outage returns the verdict of a node whose store has failed with an error. It says no more than /readyz,
// so it is also for callers whose key or session could not be checked.
func Outage(err error) *Status { return newStatus([]StatusProblem{outageProblem(err)}) }

func outageProblem(err error) StatusProblem {
	if storage.IsDiskFull(err) {
		return storeProblem(err)
	}
	return newProblem(ProblemStoreFailing, "Events cannot be accepted or delivered: "+apitypes.PublicMessage(err))
}

func newStatus(problems []StatusProblem) *Status {
	out := &Status{Problems: append([]StatusProblem{}, problems...), Sources: []SourceStatus{}, Nodes: []NodeView{}}
	switch len(problems) {
	case 0:
		out.Healthy = true
		out.Summary = "Surehook is healthy."
	case 1:
		out.Summary = "Surehook is not healthy: 1 problem."
	default:
		out.Summary = fmt.Sprintf("Surehook is not healthy: %d problems.", len(problems))
	}
	return out
}

// operatorVerdict returns what it has found even if a read has failed.
func (s *Service) operatorVerdict(ctx context.Context) (*Status, error) {
	ctx = Urgent(ctx)
	notReady := s.Ready(ctx)
	if surehook.CodeOf(notReady) == surehook.Stopping {
		return nil, notReady
	}
	ctx, cancel := context.WithTimeout(ctx, diagnosisTimeout)
	defer cancel()
	problems, sources, sourcesErr := s.problems(ctx)
	if notReady != nil && !slices.ContainsFunc(problems, ofStore) {
		problems = slices.Insert(problems, 0, outageProblem(notReady))
	}
	problems, registryErr := s.addOtherNodes(ctx, problems)
	nodes, nodesErr := s.nodes(ctx)
	out := newStatus(problems)
	out.Sources = apitypes.MapSlice(sources, viewSource)
	out.Nodes = nodes
	if s.caps.FreeDisk != nil {
		if free, known := s.caps.FreeDisk(); known {
			out.FreeDiskBytes = &free
		}
	}
	return out, cmp.Or(sourcesErr, registryErr, nodesErr)
}

func ofStore(p StatusProblem) bool { return p.Code == ProblemStoreFailing || p.Code == ProblemDiskFull }

// affectsAll reports whether a problem can affect every tenant.
func affectsAll(p StatusProblem) bool {
	return ofStore(p) || slices.Contains([]string{ProblemNoDeliveringNode, ProblemResolverUnreachable, ProblemProxyUnreachable}, p.Code)
}

// tenantVerdict lists no problems, because their causes name nodes and other tenants' endpoints.
func (s *Service) tenantVerdict(ctx context.Context) (*Status, error) {
	problems, err := s.addOtherNodes(ctx, s.NodeProblems())
	if err != nil {
		return nil, err
	}
	out := newStatus(nil)
	if slices.ContainsFunc(problems, affectsAll) || s.diskFullElsewhere(ctx) {
		out.Healthy = false
		out.Summary = "Surehook is not healthy: events may be refused or delayed. Its operator can see why."
	}
	return out, nil
}

func (s *Service) deliveries(ctx context.Context, c *access.Principal, in GetStatusRequest) (*DeliverySummary, error) {
	if err := s.gate.Begin(c, operation.GetStatus, &in); err != nil {
		return nil, err
	}
	st, err := s.caps.Activity.Standing(ctx, c.Viewer())
	if err != nil {
		return nil, err
	}
	out := &DeliverySummary{Webhooks: endpointCounts(st.Standing), Unproven: st.Unproven, Pending: st.Pending, DeadLetters: st.DeadLetters}
	if out.Delay, err = s.delay(ctx, c.Viewer()); err != nil {
		return nil, err
	}
	if out.Attention, err = s.worstEndpoints(ctx, c, shownTroubled); err != nil {
		return nil, err
	}
	return out, nil
}
