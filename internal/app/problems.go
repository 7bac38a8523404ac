package app

import (
	"context"
	"log/slog"
	"slices"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/surehook/surehook/internal/service"
)

const (
	problemCheck    = 2 * time.Second
	problemReminder = 10 * time.Minute // between log lines about one lasting problem
)

// reportProblems exports the node's problems as a metric, and logs when they begin and end.
func (a *App) reportProblems(m *metrics, current func() []service.ServerProblem) {
	for _, code := range service.NodeProblemCodes {
		opts := prometheus.GaugeOpts{Name: "surehook_problem", ConstLabels: prometheus.Labels{"code": code},
			Help: "1 while this node sees a problem, by code: disk_full, store_failing, no_delivering_node or email_failing."}
		m.registry.MustRegister(prometheus.NewGaugeFunc(opts, func() float64 {
			if hasProblem(current(), code) {
				return 1
			}
			return 0
		}))
	}
	stopped := make(chan struct{})
	a.stack.push("the problem log", func(context.Context) error {
		close(stopped)
		return nil
	})
	go func() {
		log := problemLog{log: a.log, logged: make(map[string]time.Time)}
		tick := time.NewTicker(problemCheck)
		defer tick.Stop()
		for {
			select {
			case <-stopped:
				return
			case now := <-tick.C:
				log.update(now, current())
			}
		}
	}()
}

func hasProblem(problems []service.ServerProblem, code string) bool {
	return slices.ContainsFunc(problems, func(p service.ServerProblem) bool { return p.Code == code })
}

// problemLog remembers when each current problem was last logged.
type problemLog struct {
	log    *slog.Logger
	logged map[string]time.Time // by code
}

func (l problemLog) update(now time.Time, problems []service.ServerProblem) {
	for _, p := range problems {
		if now.Sub(l.logged[p.Code]) >= problemReminder {
			l.log.Error("a problem needs attention", "problem", p.Code, "error", p.Message)
			l.logged[p.Code] = now
		}
	}
	for code := range l.logged {
		if !hasProblem(problems, code) {
			l.log.Info("a problem has ended", "problem", code)
			delete(l.logged, code)
		}
	}
}
