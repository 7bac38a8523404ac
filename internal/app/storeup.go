package app

import (
	"context"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/surehook/surehook/engine"
	"github.com/surehook/surehook/internal/core/engineparts"
	"github.com/surehook/surehook/internal/core/storage"
)

const (
	storeCheckAge     = 5 * time.Second // a check writes to the store, so frequent scrapes share one
	storeCheckTimeout = 3 * time.Second // well within Prometheus's default scrape timeout of 10 s
)

// storeUpGauge reports the store's health check, which /readyz also uses, and a disk that
// is too full for events. That must not fail /readyz: every node would leave the load
// balancer, and with them the console and erasure.
func storeUpGauge(e *engine.Engine) prometheus.Collector {
	var mu sync.Mutex
	var checked time.Time
	var err error
	opts := prometheus.GaugeOpts{Name: "surehook_store_up", Help: "1 if this node can write to its store, otherwise 0."}
	return prometheus.NewGaugeFunc(opts, func() float64 {
		mu.Lock()
		defer mu.Unlock()
		if time.Since(checked) >= storeCheckAge {
			ctx, cancel := context.WithTimeout(context.Background(), storeCheckTimeout)
			defer cancel()
			err = engineparts.Of(e).Store.Health(ctx)
			checked = time.Now()
		}
		if err != nil || storage.IsDiskFull(e.StoreFailure()) {
			return 0
		}
		return 1
	})
}
