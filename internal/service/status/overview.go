package status

import (
	"context"
	"fmt"
	"runtime"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/engine"
	"github.com/surehook/surehook/internal/core/storage"
	"github.com/surehook/surehook/internal/core/text/count"
	"github.com/surehook/surehook/internal/service/access"
	"github.com/surehook/surehook/internal/service/apitypes"
	"github.com/surehook/surehook/internal/service/history"
	"github.com/surehook/surehook/internal/service/operation"
	"github.com/surehook/surehook/internal/service/paging"
)

// EndpointCounts counts endpoints, each once.
type EndpointCounts struct {
	Healthy  int64 `json:"healthy" doc:"Enabled endpoints whose latest attempt succeeded, or that have no attempts."`
	Degraded int64 `json:"degraded" doc:"Enabled endpoints whose latest attempt failed, but that are not failing yet."`
	Failing  int64 `json:"failing" doc:"Enabled endpoints with four or more failures in a row."`
	Paused   int64 `json:"paused" doc:"Enabled endpoints that are paused."`
	Held     int64 `json:"held" doc:"Enabled endpoints that are not paused, and whose tenant or partner is suspended."`
	Disabled int64 `json:"disabled"`
}

// Overview counts endpoints and deliveries.
type Overview struct {
	Webhooks    EndpointCounts `json:"webhooks"`
	Pending     int64          `json:"pending" doc:"The number of pending deliveries."`
	DeadLetters int64          `json:"dead_letters"`
	// States is Webhooks for the console, which shows endpoints without deliveries apart.
	States EndpointStates `json:"-"`
}

// GetOverviewRequest is the input of GetOverview.
type GetOverviewRequest struct {
	Age int `query:"max_age_ms" minimum:"0" maximum:"60000" doc:"Accept a cached result up to this many milliseconds old. Useful when polling."`
}

// GetOverview returns endpoint and delivery counts.
func (s *Service) GetOverview(ctx context.Context, c *access.Principal, in GetOverviewRequest) (*Overview, error) {
	if err := s.gate.Begin(c, operation.Overview, &in); err != nil {
		return nil, err
	}
	st, err := s.standings.get(ctx, c.Viewer(), time.Duration(in.Age)*time.Millisecond)
	if err != nil {
		return nil, err
	}
	webhooks := EndpointCounts{Healthy: st.Healthy, Degraded: st.Degraded, Failing: st.Failing, Paused: st.Paused, Held: st.Held, Disabled: st.Disabled}
	return &Overview{Webhooks: webhooks, States: endpointStates(st), Pending: st.Pending, DeadLetters: st.DeadLetters}, nil
}

// InUse reports which optional resources exist in the caller's scope.
type InUse struct {
	Sentinels bool
	Sessions  bool
}

// GetInUse is for menus. Unlike the lists of these resources, it counts no deliveries.
func (s *Service) GetInUse(ctx context.Context, c *access.Principal, in apitypes.NoInput) (*InUse, error) {
	if err := s.gate.Begin(c, operation.GetInUse, &in); err != nil {
		return nil, err
	}
	first := surehook.Page{Limit: 1}
	sentinels, err := s.store.ListEndpoints(ctx, surehook.EndpointFilter{Kind: surehook.SentinelsOnly, Tenant: c.Tenant(), Of: c.Partner()}, first)
	if err != nil {
		return nil, fmt.Errorf("looking for sentinels: %w", err)
	}
	sessions, err := s.store.ListPullSessions(ctx, c.Viewer(), first)
	if err != nil {
		return nil, fmt.Errorf("looking for sessions: %w", err)
	}
	return &InUse{Sentinels: len(sentinels) > 0, Sessions: len(sessions) > 0}, nil
}

// PendingView counts pending deliveries.
type PendingView struct {
	Owned     int64              `json:"owned" doc:"Deliveries that a node has queued or is sending."`
	Due       int64              `json:"due" doc:"Deliveries that are due but not yet queued."`
	Waiting   int64              `json:"waiting" doc:"Deliveries that are due later, such as retries and scheduled events."`
	Held      int64              `json:"held" doc:"Due deliveries held back by a paused endpoint or installation, an untested new URL or a suspended tenant or partner."`
	OldestDue apitypes.Timestamp `json:"oldest_due_at"`
}

// LanesView summarizes a node's lanes.
type LanesView struct {
	Lanes    int   `json:"lanes" doc:"The number of endpoint queues."`
	Queued   int   `json:"queued" doc:"The number of deliveries in memory."`
	Bytes    int64 `json:"bytes" doc:"The size of the event data in memory."`
	InFlight int   `json:"in_flight" doc:"The number of requests in flight."`
	Backlog  int   `json:"backlog" doc:"The number of attempt results waiting to be recorded."`
	Open     int   `json:"breakers_open"`
	HalfOpen int   `json:"breakers_half_open" doc:"The number of half-open circuit breakers, which allow one request at a time."`
}

// SystemStatus describes this node and its database.
type SystemStatus struct {
	Version      string             `json:"version"`
	Go           string             `json:"go"`
	Platform     string             `json:"platform"`
	Store        string             `json:"store"`
	StartedAt    apitypes.Timestamp `json:"started_at"`
	Nodes        int64              `json:"nodes" doc:"The number of live nodes."`
	LostNodes    int64              `json:"lost_nodes" doc:"The number of nodes that stopped unexpectedly. Their deliveries resume when their leases expire."`
	Undispatched apitypes.Timestamp `json:"oldest_undispatched_at" doc:"The time of the oldest event that has not been routed to endpoints yet."`
	Pending      PendingView        `json:"pending"`
	Lanes        LanesView          `json:"lanes"`
}

// GetSystemStatus returns system status.
func (s *Service) GetSystemStatus(ctx context.Context, c *access.Principal, in apitypes.NoInput) (*SystemStatus, error) {
	if err := s.gate.Begin(c, operation.System, &in); err != nil {
		return nil, err
	}
	counts, err := s.store.Counts(ctx)
	if err != nil {
		return nil, err
	}
	p, err := s.store.PendingCount(ctx)
	if err != nil {
		return nil, err
	}
	l := s.e.Stats()
	out := &SystemStatus{}
	out.Version, out.Go, out.Platform, out.Store, out.StartedAt = s.opt.Version, runtime.Version(), runtime.GOOS+"/"+runtime.GOARCH, s.opt.Store, apitypes.Timestamp(s.started)
	out.Nodes, out.LostNodes, out.Undispatched = counts.Leases, counts.ExpiredLeases, apitypes.Timestamp(counts.Undispatched)
	out.Pending = PendingView{Owned: p.Owned, Due: p.Due, Waiting: p.Waiting, Held: p.Held, OldestDue: apitypes.Timestamp(p.OldestDue)}
	out.Lanes = LanesView{Lanes: l.Lanes, Queued: l.Queued, Bytes: l.Bytes, InFlight: l.InFlight, Backlog: l.Backlog, Open: l.Open, HalfOpen: l.HalfOpen}
	return out, nil
}

// NodeView is a server that shares the store.
type NodeView struct {
	Name      apitypes.NullString `json:"name" doc:"The node's host name."`
	Here      bool                `json:"here" doc:"Whether this node served the request."`
	Delivers  bool                `json:"delivers" doc:"Whether the node sends deliveries. If false, it only serves the API."`
	Lost      bool                `json:"lost" doc:"Whether the node stopped unexpectedly. Its deliveries resume when its lease expires."`
	StartedAt apitypes.Timestamp  `json:"started_at"`
}

// ListNodes lists nodes.
func (s *Service) ListNodes(ctx context.Context, c *access.Principal, in apitypes.NoInput) (*paging.List[NodeView], error) {
	if err := s.gate.Begin(c, operation.Nodes, &in); err != nil {
		return nil, err
	}
	nodes, err := s.store.Nodes(ctx)
	if err != nil {
		return nil, err
	}
	return &paging.List[NodeView]{Items: apitypes.MapSlice(nodes, s.viewNode)}, nil
}

func (s *Service) viewNode(n storage.Node) NodeView {
	return NodeView{Name: apitypes.NullString(n.Name), Here: n.Epoch == s.store.Lease().Epoch, Delivers: n.Delivers, Lost: n.Lost, StartedAt: apitypes.Timestamp(n.StartedAt)}
}

// mostLanes limits the list of lanes, of which each endpoint can have one.
const mostLanes = 20

// ListQueues lists this node's busiest queues.
func (s *Service) ListQueues(_ context.Context, c *access.Principal, in apitypes.NoInput) (*paging.List[LaneView], error) {
	if err := s.gate.Begin(c, operation.Lanes, &in); err != nil {
		return nil, err
	}
	view := func(l engine.LaneStats) LaneView { return s.viewLane(l.Endpoint, l) }
	return &paging.List[LaneView]{Items: apitypes.MapSlice(s.e.Lanes(mostLanes), view)}, nil
}

// LaneView is the state of an endpoint's lane on a node.
type LaneView struct {
	WebhookID apitypes.NullString `json:"webhook_id" doc:"The endpoint's ID."`
	Queued    int                 `json:"queued" doc:"The number of deliveries in memory."`
	InFlight  int                 `json:"in_flight" doc:"The number of requests in flight."`
	Breaker   string              `json:"breaker" enum:"closed,open,half_open" doc:"The circuit breaker state. It opens after 10 or more consecutive failures and postpones attempts. When half_open, it allows one request at a time."`
	Since     apitypes.Timestamp  `json:"open_since" doc:"When the circuit breaker opened. Null if it is closed."`
	Until     apitypes.Timestamp  `json:"open_until" doc:"When the circuit breaker allows the next request. Null unless it is open."`
	Limit     int                 `json:"concurrency_limit" doc:"The current limit on this node's requests in flight, or 0 if this node is not sending to the endpoint."`
	Adaptive  bool                `json:"adaptive_concurrency" doc:"Whether the concurrency limit adapts to the receiver's capacity."`
	Waiting   apitypes.NullString `json:"waiting_reason" doc:"Why this node is not sending due deliveries, or null. The values are the same as for a delivery's waiting_reason."`
}

func (s *Service) viewLane(ep *surehook.Endpoint, l engine.LaneStats) LaneView {
	return LaneView{WebhookID: apitypes.NullString(ep.ID), Queued: l.Queued, InFlight: l.InFlight, Breaker: l.Breaker, Since: apitypes.Timestamp(l.Since), Until: apitypes.Timestamp(l.Until),
		Limit: l.Limit, Adaptive: s.e.Adaptive(ep), Waiting: apitypes.NullString(s.e.EndpointWaitingReason(ep))}
}

// WebhookQueue is an endpoint's queue on this node.
type WebhookQueue struct {
	Here bool `json:"here" doc:"Whether this node has a queue for the endpoint."`
	Held bool `json:"held" doc:"Whether the endpoint's tenant or partner is suspended, in which case only tests are sent."`
	// TenantSuspended tells the console which of the two holds the endpoint.
	TenantSuspended bool `json:"-"`
	LaneView
}

// GetWebhookQueue returns an endpoint's queue.
func (s *Service) GetWebhookQueue(ctx context.Context, c *access.Principal, in apitypes.ByWebhook) (*WebhookQueue, error) {
	ep, err := s.gate.BeginWebhook(ctx, c, operation.WebhookLane, &in, in.ID)
	if err != nil {
		return nil, err
	}
	l, here := s.e.LaneStats(ep.Key)
	out := &WebhookQueue{Here: here, Held: s.e.Held(ep), LaneView: s.viewLane(ep, l)}
	if out.TenantSuspended, err = s.e.TenantSuspended(ctx, ep.Tenant); err != nil {
		return nil, err
	}
	return out, nil
}

// PendingCount counts an endpoint's pending deliveries.
type PendingCount struct {
	Deliveries count.Count        `json:"deliveries" doc:"The number of pending deliveries, up to 10,000, excluding those queued on other nodes."`
	More       bool               `json:"more" doc:"Whether the count was capped."`
	NextAt     apitypes.Timestamp `json:"next_attempt_at" doc:"When the next delivery that is not yet queued is due."`
}

// CountPending counts an endpoint's pending deliveries.
func (s *Service) CountPending(ctx context.Context, c *access.Principal, in apitypes.ByWebhook) (*PendingCount, error) {
	ep, err := s.gate.BeginWebhook(ctx, c, operation.WebhookPending, &in, in.ID)
	if err != nil {
		return nil, err
	}
	waiting := s.store.WaitingDeliveries
	if !c.SeesScheduled() {
		waiting = s.store.WaitingUnscheduled
	}
	w, err := waiting(ctx, ep.Key, history.MaxPendingCount+1)
	l, _ := s.e.LaneStats(ep.Key)
	n := count.UpTo(w.Deliveries+l.Queued+l.InFlight, history.MaxPendingCount)
	return &PendingCount{Deliveries: n, More: n.CutOff(), NextAt: apitypes.Timestamp(w.Next)}, err
}
