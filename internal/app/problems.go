package app

import (
	"context"
	"log/slog"
	"strings"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/surehook/surehook/internal/core/engineparts"
	"github.com/surehook/surehook/internal/core/system/background"
	"github.com/surehook/surehook/internal/service/status"
)

const (
	problemCheck    = 2 * time.Second
	problemShared   = 4 * problemCheck // how long other nodes show a full disk after its last check
	problemReminder = 10 * time.Minute // between log lines about one lasting problem
)

// reportProblems exports the node's problems as a metric, and logs when they begin and end.
func (a *App) reportProblems(ctx context.Context, m *metrics, svc *status.Service) {
	m.faults.Store(&engineparts.Of(a.Engine).Faults)
	for _, code := range status.NodeProblemCodes {
		opts := prometheus.GaugeOpts{Name: "surehook_problem", ConstLabels: prometheus.Labels{"code": code},
			Help: "1 while this node sees a problem, by code: " + strings.Join(status.NodeProblemCodes, ", ") + "."}
		m.registry.MustRegister(prometheus.NewGaugeFunc(opts, func() float64 {
			if status.HasProblem(svc.NodeProblems(), code) {
				return 1
			}
			return 0
		}))
	}
	ctx, stop := context.WithCancel(context.WithoutCancel(ctx))
	a.stack.push("the problem log", func(context.Context) error {
		stop()
		return nil
	})
	go a.watchProblems(ctx, svc, a.trigger("problem log"))
}

// watchProblems runs until ctx ends.
func (a *App) watchProblems(ctx context.Context, svc *status.Service, trigger background.Trigger) {
	log := problemLog{log: a.log, logged: make(map[string]time.Time)}
	tick := time.NewTicker(problemCheck)
	defer tick.Stop()
	for {
		var request background.Request
		select {
		case <-ctx.Done():
			return
		case <-tick.C:
		case request = <-trigger:
		}
		problems := svc.NodeProblems()
		log.update(time.Now(), problems)
		_ = svc.ShareProblems(ctx, problems, problemShared) // the disk may be too full even for this, and the log has the cause
		request.Finish(nil)
	}
}

// problemLog remembers when each current problem was last logged.
type problemLog struct {
	log    *slog.Logger
	logged map[string]time.Time // by code
}

func (l problemLog) update(now time.Time, problems []status.StatusProblem) {
	for _, p := range problems {
		if now.Sub(l.logged[p.Code]) >= problemReminder {
			l.log.Error("a problem needs attention", "problem", p.Code, "error", p.Message())
			l.logged[p.Code] = now
		}
	}
	for code := range l.logged {
		if !status.HasProblem(problems, code) {
			l.log.Info("a problem has ended", "problem", code)
			delete(l.logged, code)
		}
	}
}
