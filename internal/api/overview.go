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
	route(s, op{method: "GET", path: "/v1/overview", id: "overview", tag: tag, perm: surehook.PermRead, summary: "How endpoints do, and what waits",
		about: "Of those that the key sees."}, s.overview)
	route(s, op{method: "GET", path: "/v1/stats", id: "stats", tag: tag, perm: surehook.PermRead, summary: "Counts and latency over time, over all endpoints",
		about: "Of those that the key sees; tests aren't counted. The newest may be 10 s late where since is a whole step."}, s.allStats)
	route(s, op{method: "GET", path: "/v1/webhooks/{id}/lane", id: "webhookLane", tag: tag, perm: surehook.PermRead, summary: "Where an endpoint's lane stands on this node",
		about: "Each node that delivers has its own."}, s.lane)
	route(s, op{method: "GET", path: "/v1/webhooks/{id}/pending", id: "webhookPending", tag: tag, perm: surehook.PermRead, summary: "How much waits for an endpoint",
		about: "GET /v1/events lists it by webhook_id and status."}, s.pending)
	route(s, op{method: "GET", path: "/v1/system", id: "system", tag: tag, perm: surehook.PermRead, platform: true, summary: "What runs here, and what its lanes hold",
		about: "Lanes are this node's; the rest is of the whole store."}, s.system)
	route(s, op{method: "GET", path: "/v1/nodes", id: "nodes", tag: tag, perm: surehook.PermRead, platform: true, summary: "The servers that share the store, the oldest first"}, s.nodes)
	route(s, op{method: "GET", path: "/v1/lanes", id: "lanes", tag: tag, perm: surehook.PermRead, platform: true, summary: "Which endpoints this node is busy with",
		about: "At most 20: those with most deliveries in memory first, then those whose breaker isn't closed."}, s.lanes)
}

// EndpointCounts counts endpoints, each once.
type EndpointCounts struct {
	Healthy  int64 `json:"healthy" doc:"Enabled, and the last attempt succeeded, or there was none"`
	Failing  int64 `json:"failing" doc:"Enabled, and the last attempt failed"`
	Paused   int64 `json:"paused" doc:"Enabled, and nothing is sent"`
	Disabled int64 `json:"disabled"`
}

type overviewOut struct {
	Body struct {
		Webhooks    EndpointCounts `json:"webhooks"`
		Pending     int64          `json:"pending" doc:"Deliveries that are still to do"`
		DeadLetters int64          `json:"dead_letters"`
	}
}

type overviewIn struct {
	Age int `query:"max_age_ms" minimum:"0" maximum:"60000" doc:"An answer that is so old will do: for who asks again and again"`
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
	Owned     int64 `json:"owned" doc:"A lane holds them"`
	Due       int64 `json:"due" doc:"Due now, and in no lane"`
	Waiting   int64 `json:"waiting" doc:"For their time"`
	Held      int64 `json:"held" doc:"Due, but their endpoint is paused, or its new URL has passed no test yet, or their partner is suspended"`
	OldestDue stamp `json:"oldest_due_at"`
}

// LanesView is where a node's lanes stand.
type LanesView struct {
	Lanes    int   `json:"lanes" doc:"Endpoints that have one"`
	Queued   int   `json:"queued" doc:"Deliveries in memory"`
	Bytes    int64 `json:"bytes" doc:"Their events' data"`
	InFlight int   `json:"in_flight" doc:"Requests"`
	Backlog  int   `json:"backlog" doc:"Outcomes that wait to be recorded"`
	Open     int   `json:"breakers_open"`
	HalfOpen int   `json:"breakers_half_open" doc:"One request at a time finds out"`
}

type systemOut struct {
	Body struct {
		Version      string      `json:"version"`
		Go           string      `json:"go"`
		Platform     string      `json:"platform"`
		Store        string      `json:"store"`
		StartedAt    stamp       `json:"started_at"`
		Nodes        int64       `json:"nodes" doc:"That are there"`
		LostNodes    int64       `json:"lost_nodes" doc:"Gone without a word; their deliveries wait for the end of a lease"`
		Undispatched stamp       `json:"oldest_undispatched_at" doc:"Of events that wait for their fan-out"`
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
	Name      text  `json:"name" doc:"Its host's"`
	Here      bool  `json:"here" doc:"It has answered this request"`
	Delivers  bool  `json:"delivers" doc:"false: it has an API alone"`
	Lost      bool  `json:"lost" doc:"Gone without a word; its deliveries wait for the end of its lease"`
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
	WebhookID text   `json:"webhook_id"`
	Queued    int    `json:"queued" doc:"Deliveries in memory"`
	InFlight  int    `json:"in_flight" doc:"Requests"`
	Breaker   string `json:"breaker" enum:"closed,open,half_open" doc:"open: attempts are postponed after 10 or more consecutive failures; half_open: one probe at a time is sent"`
	Since     stamp  `json:"open_since" doc:"When it opened; null while it is closed"`
	Until     stamp  `json:"open_until" doc:"When the next request may be made; null unless it is open"`
	Limit     int    `json:"concurrency_limit" doc:"Current limit on this node's requests in flight; 0 if this node is not sending to the endpoint"`
	Adaptive  bool   `json:"adaptive_concurrency" doc:"The limit follows the receiver's capacity"`
	Waiting   text   `json:"waiting_reason" doc:"Why this node is not sending due deliveries, with the values of a delivery's waiting_reason; null if nothing delays them"`
}

func (s *server) viewLane(ep *surehook.Endpoint, l engine.LaneStats) LaneView {
	return LaneView{WebhookID: text(ep.ID), Queued: l.Queued, InFlight: l.InFlight, Breaker: l.Breaker, Since: stamp(l.Since), Until: stamp(l.Until),
		Limit: l.Limit, Adaptive: s.e.Adaptive(ep), Waiting: text(s.e.EndpointWaitingReason(ep))}
}

type laneOut struct {
	Body struct {
		Here bool `json:"here" doc:"This node has a lane for the endpoint"`
		Held bool `json:"held" doc:"Its partner is suspended: nothing but tests is sent"`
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
		Deliveries int   `json:"deliveries" doc:"That are still to do, but for those in the memory of other nodes; counted up to 10,000"`
		More       bool  `json:"more" doc:"There are more than that"`
		NextAt     stamp `json:"next_attempt_at" doc:"When the first one is due that no lane holds"`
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
