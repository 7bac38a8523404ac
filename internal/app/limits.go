package app

import (
	"github.com/prometheus/client_golang/prometheus"

	"github.com/surehook/surehook/internal/config"
	"github.com/surehook/surehook/internal/service"
)

// requestLimits returns the configured API limits and registers their metric.
func requestLimits(cfg config.Config, m *metrics) service.RequestLimits {
	refused := prometheus.NewCounterVec(prometheus.CounterOpts{Name: "surehook_requests_limited_total",
		Help: "API requests refused with 429, by limit."}, []string{"limit"})
	for _, name := range service.LimitNames {
		refused.WithLabelValues(name)
	}
	m.registry.MustRegister(refused)
	return service.RequestLimits{KeyRate: cfg.KeyRate, TenantRate: cfg.TenantRate, TestRate: cfg.TestRate,
		InboxReaders: cfg.InboxReaders, KeyReaders: cfg.KeyReaders,
		Refused: func(limit string) { refused.WithLabelValues(limit).Inc() }}
}
