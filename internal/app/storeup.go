package app

import (
	"context"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/surehook/surehook"
)

const (
	storeCheckAge     = 5 * time.Second // a check writes to the store, so frequent scrapes share one
	storeCheckTimeout = 3 * time.Second // well within Prometheus's default scrape timeout of 10 s
)

// storeUpGauge reports the store's health check, which /readyz also uses.
func storeUpGauge(store surehook.Store) prometheus.Collector {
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
			err = store.Health(ctx)
			checked = time.Now()
		}
		if err != nil {
			return 0
		}
		return 1
	})
}
