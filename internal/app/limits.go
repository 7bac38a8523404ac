package app

import (
	"github.com/prometheus/client_golang/prometheus"

	"github.com/surehook/surehook/internal/config"
	"github.com/surehook/surehook/internal/core/system/budget"
	"github.com/surehook/surehook/internal/service/access"
)

// requestLimits returns the configured API limits and registers their metric.
func requestLimits(cfg config.Config, m *metrics) access.RequestLimits {
	refused := prometheus.NewCounterVec(prometheus.CounterOpts{Name: "surehook_requests_limited_total",
		Help: "API requests refused with 429, by limit."}, []string{"limit"})
	for _, name := range access.LimitNames {
		refused.WithLabelValues(name)
	}
	m.registry.MustRegister(refused)
	return access.RequestLimits{KeyRate: cfg.KeyRate, TenantRate: cfg.TenantRate, TestRate: cfg.TestRate,
		InboxReaders: cfg.InboxReaders, KeyReaders: cfg.KeyReaders, ExpensiveRequests: cfg.ExpensiveRequests,
		UserSubscriptions: cfg.MCPPerUser, SubscriptionTTL: cfg.MCPMaxTTL,
		Refused: func(limit string) { refused.WithLabelValues(limit).Inc() }}
}

// watchBudgets registers the metrics of the request budgets.
func (m *metrics) watchBudgets(admission access.Admission) {
	gauge := func(name, help string, value func(budget.Stats) float64) {
		for limit := range admission.BudgetStats() {
			m.registry.MustRegister(prometheus.NewGaugeFunc(prometheus.GaugeOpts{Name: name, Help: help, ConstLabels: prometheus.Labels{"limit": limit}},
				func() float64 { return value(admission.BudgetStats()[limit]) }))
		}
	}
	gauge("surehook_budget_running", "Requests that are using a turn of a budget.", func(s budget.Stats) float64 { return float64(s.Running) })
	gauge("surehook_budget_waiting", "Requests that are waiting for a turn of a budget.", func(s budget.Stats) float64 { return float64(s.Waiting) })
	gauge("surehook_budget_bytes", "Memory reserved by a budget's running requests and unsent responses.", func(s budget.Stats) float64 { return float64(s.Bytes) })
}
