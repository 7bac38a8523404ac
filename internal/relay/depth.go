package relay

import (
	"context"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/engine"
	"github.com/surehook/surehook/internal/core/engineparts"
	"github.com/surehook/surehook/internal/core/storage"
)

const (
	depthAge     = 5 * time.Second // how long a count is reused
	depthTimeout = 2 * time.Second

	// maxBacklog bounds the cost of counting one endpoint's pending deliveries.
	maxBacklog = 1_000_000
)

var (
	depthDesc   = prometheus.NewDesc("pwrelay_dlq_depth", "Dead letters per subscriber.", []string{"subscriber_id"}, nil)
	backlogDesc = prometheus.NewDesc("pwrelay_backlog_depth", "Pending deliveries per subscriber, up to a million.", []string{"subscriber_id"}, nil)
	waitingDesc = prometheus.NewDesc("pwrelay_backlog_waiting", "1 for the reason why this relay is not sending a subscriber's due deliveries; absent if there is none.",
		[]string{"subscriber_id", "reason"}, nil)
)

// depth collects gauges that need the store. It reuses a recent result.
type depth struct {
	descs []*prometheus.Desc
	count func(context.Context) ([]prometheus.Metric, error)
	log   func(error)

	mu     sync.Mutex
	at     time.Time
	gauges []prometheus.Metric // nil if the last count failed
}

// Describe implements prometheus.Collector.
func (d *depth) Describe(ch chan<- *prometheus.Desc) {
	for _, desc := range d.descs {
		ch <- desc
	}
}

// Collect implements prometheus.Collector. It reports nothing while the store is unavailable,
// because a stale count would hide a growing one.
func (d *depth) Collect(ch chan<- prometheus.Metric) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if now := time.Now(); d.at.IsZero() || now.Sub(d.at) >= depthAge {
		ctx, cancel := context.WithTimeout(context.Background(), depthTimeout)
		defer cancel()
		var err error
		if d.gauges, err = d.count(ctx); err != nil {
			d.log(err)
		}
		d.at = now
	}
	for _, gauge := range d.gauges {
		ch <- gauge
	}
}

func deadLetterDepth(store storage.Store, log func(error)) *depth {
	count := func(ctx context.Context) ([]prometheus.Metric, error) {
		letters, err := store.CountDeadLetters(ctx)
		if err != nil {
			return nil, err
		}
		endpoints, err := listEndpoints(ctx, store)
		if err != nil {
			return nil, err
		}
		counts := map[string]int64{}
		for _, ep := range endpoints {
			counts[ep.Description] += letters[ep.Key]
		}
		return subscriberGauges(depthDesc, counts), nil
	}
	return &depth{descs: []*prometheus.Desc{depthDesc}, count: count, log: log}
}

func backlogDepth(e *engine.Engine, log func(error)) *depth {
	count := func(ctx context.Context) ([]prometheus.Metric, error) { return countBacklog(ctx, e) }
	return &depth{descs: []*prometheus.Desc{backlogDesc, waitingDesc}, count: count, log: log}
}

// countBacklog adds up the endpoints of each subscriber, which has one for each schema version.
func countBacklog(ctx context.Context, e *engine.Engine) ([]prometheus.Metric, error) {
	endpoints, err := listEndpoints(ctx, engineparts.Of(e).Store)
	if err != nil {
		return nil, err
	}
	counts := map[string]int64{}
	reasons := map[string]string{}
	for _, ep := range endpoints {
		stored, err := engineparts.Of(e).Store.WaitingDeliveries(ctx, ep.Key, maxBacklog)
		if err != nil {
			return nil, err
		}
		lane, _ := e.LaneStats(ep.Key)
		pending := stored.Deliveries + lane.Queued + lane.InFlight
		counts[ep.Description] += int64(pending)
		if reason := e.EndpointWaitingReason(ep); reason != "" && pending > 0 {
			reasons[ep.Description] = reason
		}
	}
	gauges := subscriberGauges(backlogDesc, counts)
	for id, reason := range reasons {
		gauges = append(gauges, prometheus.MustNewConstMetric(waitingDesc, prometheus.GaugeValue, 1, id, reason))
	}
	return gauges, nil
}

func subscriberGauges(desc *prometheus.Desc, counts map[string]int64) []prometheus.Metric {
	var gauges []prometheus.Metric
	for id, n := range counts {
		gauges = append(gauges, prometheus.MustNewConstMetric(desc, prometheus.GaugeValue, float64(n), id))
	}
	return gauges
}

// listEndpoints returns the endpoints of all subscribers, including removed ones.
func listEndpoints(ctx context.Context, store storage.Endpoints) ([]*surehook.Endpoint, error) {
	var all []*surehook.Endpoint
	for page := (surehook.Page{Limit: 500}); ; {
		endpoints, err := store.ListEndpoints(ctx, surehook.EndpointFilter{Tenant: Tenant}, page)
		if err != nil {
			return nil, err
		}
		all = append(all, endpoints...)
		if len(endpoints) < page.Limit {
			return all, nil
		}
		page.Cursor = endpoints[len(endpoints)-1].Key
	}
}
