package api

import (
	"context"
	"runtime"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/engine"
)

func (s *server) overviews() {
	const tag = "Overview"
	route(s, op{method: "GET", path: "/v1/overview", id: "overview", tag: tag, perm: surehook.PermRead, summary: "Get endpoint and delivery counts",
		about: "Covers the endpoints visible to the API key."}, s.overview)
	route(s, op{method: "GET", path: "/v1/stats", id: "stats", tag: tag, perm: surehook.PermRead, summary: "Get statistics for all endpoints",
		about: "Returns attempt counts and latency over time for the endpoints visible to the API key, excluding tests. If `since` is a multiple of the step, the latest bucket can lag by 10 seconds."}, s.allStats)
	route(s, op{method: "GET", path: "/v1/webhooks/{id}/lane", id: "webhookLane", tag: tag, perm: surehook.PermRead, summary: "Get an endpoint's queue",
		about: "Returns the queue and circuit breaker state on this node. Each delivering node has its own."}, s.lane)
	route(s, op{method: "GET", path: "/v1/webhooks/{id}/pending", id: "webhookPending", tag: tag, perm: surehook.PermRead, summary: "Count an endpoint's pending deliveries",
		about: "To list them, call `GET /v1/events` with `webhook_id` and `status=pending`."}, s.pending)
	route(s, op{method: "GET", path: "/v1/system", id: "system", tag: tag, perm: surehook.PermRead, platform: true, summary: "Get system status",
		about: "`lanes` describes this node's queues. The other counts cover the whole database."}, s.system)
	route(s, op{method: "GET", path: "/v1/nodes", id: "nodes", tag: tag, perm: surehook.PermRead, platform: true, summary: "List nodes",
		about: "Returns the servers that share the database, oldest first."}, s.nodes)
	route(s, op{method: "GET", path: "/v1/lanes", id: "lanes", tag: tag, perm: surehook.PermRead, platform: true, summary: "List this node's busiest queues",
		about: "Returns up to 20 queues: first those with the most deliveries in memory, then those with an open or half-open circuit breaker."}, s.lanes)
}

// EndpointCounts counts endpoints, each once.
type EndpointCounts struct {
	Healthy  int64 `json:"healthy" doc:"Enabled endpoints whose latest attempt succeeded, or that have no attempts."`
	Failing  int64 `json:"failing" doc:"Enabled endpoints whose latest attempt failed."`
	Paused   int64 `json:"paused" doc:"Enabled endpoints that are paused."`
	Disabled int64 `json:"disabled"`
}

type overviewOut struct {
	Body struct {
		Webhooks    EndpointCounts `json:"webhooks"`
		Pending     int64          `json:"pending" doc:"The number of pending deliveries."`
		DeadLetters int64          `json:"dead_letters"`
	}
}

type overviewIn struct {
	Age int `query:"max_age_ms" minimum:"0" maximum:"60000" doc:"Accept a cached result up to this many milliseconds old. Useful when polling."`
}

func (s *server) overview(ctx context.Context, c *call, in *overviewIn) (*overviewOut, error) {
	st, err := s.standings.get(ctx, c.viewer(), time.Duration(in.Age)*time.Millisecond)
	if err != nil {
		return nil, err
	}
	out := &overviewOut{}
	out.Body.Webhooks = EndpointCounts{Healthy: st.Healthy, Failing: st.Failing, Paused: st.Paused, Disabled: st.Disabled}
	out.Body.Pending, out.Body.DeadLetters = st.Pending, st.DeadLetters
	return out, nil
}

// PendingView counts deliveries that are still to do.
type PendingView struct {
	Owned     int64 `json:"owned" doc:"Deliveries that a node has queued or is sending."`
	Due       int64 `json:"due" doc:"Deliveries that are due but not yet queued."`
	Waiting   int64 `json:"waiting" doc:"Deliveries scheduled for later."`
	Held      int64 `json:"held" doc:"Due deliveries held back by a paused endpoint, an untested new URL or a suspended partner."`
	OldestDue stamp `json:"oldest_due_at"`
}

// LanesView is where a node's lanes stand.
type LanesView struct {
	Lanes    int   `json:"lanes" doc:"The number of endpoint queues."`
	Queued   int   `json:"queued" doc:"The number of deliveries in memory."`
	Bytes    int64 `json:"bytes" doc:"The size of the event data in memory."`
	InFlight int   `json:"in_flight" doc:"The number of requests in flight."`
	Backlog  int   `json:"backlog" doc:"The number of attempt results waiting to be recorded."`
	Open     int   `json:"breakers_open"`
	HalfOpen int   `json:"breakers_half_open" doc:"The number of half-open circuit breakers, which allow one request at a time."`
}

type systemOut struct {
	Body struct {
		Version      string      `json:"version"`
		Go           string      `json:"go"`
		Platform     string      `json:"platform"`
		Store        string      `json:"store"`
		StartedAt    stamp       `json:"started_at"`
		Nodes        int64       `json:"nodes" doc:"The number of live nodes."`
		LostNodes    int64       `json:"lost_nodes" doc:"The number of nodes that stopped unexpectedly. Their deliveries resume when their leases expire."`
		Undispatched stamp       `json:"oldest_undispatched_at" doc:"The time of the oldest event that has not been routed to endpoints yet."`
		Pending      PendingView `json:"pending"`
		Lanes        LanesView   `json:"lanes"`
	}
}

func (s *server) system(ctx context.Context, _ *call, _ *none) (*systemOut, error) {
	counts, err := s.store.Counts(ctx)
	if err != nil {
		return nil, err
	}
	p, err := s.store.PendingCount(ctx)
	if err != nil {
		return nil, err
	}
	l := s.e.Stats()
	out := &systemOut{}
	b := &out.Body
	b.Version, b.Go, b.Platform, b.Store, b.StartedAt = s.version, runtime.Version(), runtime.GOOS+"/"+runtime.GOARCH, s.opt.Store, stamp(s.started)
	b.Nodes, b.LostNodes, b.Undispatched = counts.Leases, counts.ExpiredLeases, stamp(counts.Undispatched)
	b.Pending = PendingView{Owned: p.Owned, Due: p.Due, Waiting: p.Waiting, Held: p.Held, OldestDue: stamp(p.OldestDue)}
	b.Lanes = LanesView{Lanes: l.Lanes, Queued: l.Queued, Bytes: l.Bytes, InFlight: l.InFlight, Backlog: l.Backlog, Open: l.Open, HalfOpen: l.HalfOpen}
	return out, nil
}

// NodeView is a server that shares the store.
type NodeView struct {
	Name      text  `json:"name" doc:"The node's host name."`
	Here      bool  `json:"here" doc:"Whether this node served the request."`
	Delivers  bool  `json:"delivers" doc:"Whether the node sends deliveries. If false, it only serves the API."`
	Lost      bool  `json:"lost" doc:"Whether the node stopped unexpectedly. Its deliveries resume when its lease expires."`
	StartedAt stamp `json:"started_at"`
}

func (s *server) nodes(ctx context.Context, _ *call, _ *none) (*listOut[NodeView], error) {
	nodes, err := s.store.Nodes(ctx)
	if err != nil {
		return nil, err
	}
	out := &listOut[NodeView]{list[NodeView]{Items: []NodeView{}}}
	here := s.store.Lease().Epoch
	for _, n := range nodes {
		out.Body.Items = append(out.Body.Items, NodeView{Name: text(n.Name), Here: n.Epoch == here, Delivers: n.Delivers, Lost: n.Lost, StartedAt: stamp(n.StartedAt)})
	}
	return out, nil
}

// mostLanes bounds how many lanes are listed: all of them would be as many as endpoints.
const mostLanes = 20

func (s *server) lanes(context.Context, *call, *none) (*listOut[LaneView], error) {
	out := &listOut[LaneView]{list[LaneView]{Items: []LaneView{}}}
	for _, l := range s.e.Lanes(mostLanes) {
		out.Body.Items = append(out.Body.Items, s.viewLane(l.Endpoint, l))
	}
	return out, nil
}

// LaneView is where an endpoint's lane stands on a node.
type LaneView struct {
	WebhookID text   `json:"webhook_id" doc:"The endpoint's ID."`
	Queued    int    `json:"queued" doc:"The number of deliveries in memory."`
	InFlight  int    `json:"in_flight" doc:"The number of requests in flight."`
	Breaker   string `json:"breaker" enum:"closed,open,half_open" doc:"The circuit breaker state. It opens after 10 or more consecutive failures and postpones attempts. When half_open, it allows one request at a time."`
	Since     stamp  `json:"open_since" doc:"When the circuit breaker opened. Null if it is closed."`
	Until     stamp  `json:"open_until" doc:"When the circuit breaker allows the next request. Null unless it is open."`
	Limit     int    `json:"concurrency_limit" doc:"The current limit on this node's requests in flight, or 0 if this node is not sending to the endpoint."`
	Adaptive  bool   `json:"adaptive_concurrency" doc:"Whether the concurrency limit adapts to the receiver's capacity."`
	Waiting   text   `json:"waiting_reason" doc:"Why this node is not sending due deliveries, or null. The values are the same as for a delivery's waiting_reason."`
}

func (s *server) viewLane(ep *surehook.Endpoint, l engine.LaneStats) LaneView {
	return LaneView{WebhookID: text(ep.ID), Queued: l.Queued, InFlight: l.InFlight, Breaker: l.Breaker, Since: stamp(l.Since), Until: stamp(l.Until),
		Limit: l.Limit, Adaptive: s.e.Adaptive(ep), Waiting: text(s.e.EndpointWaitingReason(ep))}
}

type laneOut struct {
	Body struct {
		Here bool `json:"here" doc:"Whether this node has a queue for the endpoint."`
		Held bool `json:"held" doc:"Whether the endpoint's partner is suspended, in which case only tests are sent."`
		LaneView
	}
}

func (s *server) lane(ctx context.Context, c *call, in *ByWebhook) (*laneOut, error) {
	ep, err := s.endpoint(ctx, c, in.ID)
	if err != nil {
		return nil, err
	}
	l, here := s.e.LaneStats(ep.Key)
	out := &laneOut{}
	out.Body.Here, out.Body.Held, out.Body.LaneView = here, s.e.Held(ep), s.viewLane(ep, l)
	return out, nil
}

// mostPending is how far what waits for one endpoint is counted.
const mostPending = 10_000

type pendingOut struct {
	Body struct {
		Deliveries int   `json:"deliveries" doc:"The number of pending deliveries, up to 10,000, excluding those queued on other nodes."`
		More       bool  `json:"more" doc:"Whether the count was capped."`
		NextAt     stamp `json:"next_attempt_at" doc:"When the next delivery that is not yet queued is due."`
	}
}

func (s *server) pending(ctx context.Context, c *call, in *ByWebhook) (*pendingOut, error) {
	ep, err := s.endpoint(ctx, c, in.ID)
	if err != nil {
		return nil, err
	}
	w, err := s.store.Waiting(ctx, ep.Key, mostPending+1)
	l, _ := s.e.LaneStats(ep.Key)
	n := w.Deliveries + l.Queued + l.InFlight
	out := &pendingOut{}
	out.Body.Deliveries, out.Body.More, out.Body.NextAt = min(n, mostPending), n > mostPending, stamp(w.Next)
	return out, err
}
