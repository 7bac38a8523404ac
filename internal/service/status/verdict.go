package status

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/storage"
	"github.com/surehook/surehook/internal/core/system/budget"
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
	Healthy  bool            `json:"healthy" doc:"Whether Surehook itself works, and is not paused. Failing receivers do not change it. For a tenant's or partner's key, only problems that affect all tenants count."`
	Summary  string          `json:"summary" doc:"The verdict as a sentence. The wording may change."`
	Problems []StatusProblem `json:"problems" doc:"The problems of all nodes and sources. Empty for a tenant's or partner's key."`

	Pause *PauseView `json:"pause,omitempty" doc:"The pause of the whole installation. Absent unless it is paused."`

	Deliveries *DeliverySummary `json:"deliveries,omitempty" doc:"The endpoints and deliveries that the API key sees. Absent if a problem keeps the store from counting them, or the server is too busy."`

	Sources       []SourceStatus `json:"sources" doc:"The event sources. Empty for a tenant's or partner's key."`
	Nodes         []NodeView     `json:"nodes" doc:"The nodes, oldest first. In a cluster, a name ends with the node's address, and a node counts as lost once it has stopped responding. Empty for a tenant's or partner's key."`
	FreeDiskBytes *int64         `json:"free_disk_bytes" doc:"The free space on the disk of a SQLite store. Null on PostgreSQL, and for a tenant's or partner's key."`
}

// DeliverySummary describes the receivers' side.
type DeliverySummary struct {
	Webhooks    EndpointStates     `json:"webhooks" doc:"The number of endpoints in each state."`
	Pending     int64              `json:"pending" doc:"The backlog: the number of pending deliveries."`
	DeadLetters int64              `json:"dead_letters" doc:"The number of deliveries that have failed, and have no retries left."`
	Delay       *DeliveryDelay     `json:"delay,omitempty" doc:"The time from accepting an event to its receiver's response. Absent if no recent delivery succeeded."`
	Attention   []TroubledEndpoint `json:"needs_attention" doc:"Up to five endpoints that need attention, with the largest backlog first."`
	More        bool               `json:"more_need_attention" doc:"Whether further endpoints need attention."`
}

// EndpointStates counts endpoints, each once.
type EndpointStates struct {
	Healthy  int64 `json:"healthy" doc:"Enabled endpoints whose latest attempt succeeded, and pull endpoints."`
	Unproven int64 `json:"unproven" doc:"Enabled endpoints that have had no delivery yet."`
	Degraded int64 `json:"degraded" doc:"Enabled endpoints whose latest attempt failed, but that are not failing yet."`
	Failing  int64 `json:"failing" doc:"Enabled endpoints with four or more failures in a row."`
	Paused   int64 `json:"paused" doc:"Enabled endpoints that are paused."`
	Held     int64 `json:"held" doc:"Enabled endpoints that are not paused, and whose tenant or partner is suspended."`
	Disabled int64 `json:"disabled" doc:"Disabled endpoints."`
}

func endpointStates(st storage.EndpointCounts) EndpointStates {
	return EndpointStates{Healthy: st.Healthy - st.Unproven, Unproven: st.Unproven, Degraded: st.Degraded, Failing: st.Failing, Paused: st.Paused, Held: st.Held, Disabled: st.Disabled}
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
	if err == nil {
		err = s.addPause(ctx, c, out)
	}
	if err == nil && !in.VerdictOnly {
		out.Deliveries, err = s.deliveries(ctx, c, in)
	}
	_, busy := errors.AsType[*access.RateLimitError](err)
	switch {
	case err == nil:
		return out, nil
	case out != nil && !out.Healthy: // the problems explain why the figures are missing
		return out, nil
	case out != nil && busy: // the figures got no turn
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
	ctx = budget.Urgent(ctx)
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
	registry, registryErr := s.registry(ctx)
	nodes, nodesErr := s.store.Nodes(ctx)
	out := newStatus(addOtherNodes(problems, registry))
	out.Sources = apitypes.MapSlice(sources, viewSource)
	out.Nodes = apitypes.MapSlice(nodes, func(n storage.Node) NodeView { return s.viewClusterNode(n, registry) })
	if free, known := s.store.FreeDisk(); known {
		out.FreeDiskBytes = &free
	}
	return out, cmp.Or(sourcesErr, registryErr, nodesErr)
}

func ofStore(p StatusProblem) bool { return p.Code == ProblemStoreFailing || p.Code == ProblemDiskFull }

// affectsAll reports whether a problem can affect every tenant.
func affectsAll(p StatusProblem) bool {
	return ofStore(p) && !p.partial || slices.Contains([]string{ProblemNoDeliveringNode, ProblemResolverUnreachable, ProblemProxyUnreachable}, p.Code)
}

// tenantVerdict lists no problems, because their causes name nodes and other tenants' endpoints.
func (s *Service) tenantVerdict(ctx context.Context) (*Status, error) {
	registry, err := s.registry(ctx)
	if err != nil {
		return nil, err
	}
	problems := append(s.NodeProblems(), otherNodesProblems(registry)...)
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
	st, err := s.store.CountEndpoints(ctx, c.Viewer())
	if err != nil {
		return nil, err
	}
	out := &DeliverySummary{Webhooks: endpointStates(st), Pending: st.Pending, DeadLetters: st.DeadLetters}
	if out.Delay, err = s.delay(ctx, c.Viewer()); err != nil {
		return nil, err
	}
	troubled, err := s.worstEndpoints(ctx, c, shownTroubled+1)
	if err != nil {
		return nil, err
	}
	out.Attention = troubled[:min(len(troubled), shownTroubled)]
	out.More = len(troubled) > shownTroubled
	return out, nil
}
