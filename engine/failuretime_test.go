package engine_test

import (
	"sync/atomic"
	"testing"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/engine"
	"github.com/surehook/surehook/internal/core/system/clock"
	"github.com/surehook/surehook/internal/testkit/enginetest"
	"github.com/surehook/surehook/internal/testkit/receivertest"
)

// patient is an endpoint of a tenant with the standard profile, which disables it after five
// days of failure. Each of its events gets one attempt.
type patient struct {
	*bed
	ep      *surehook.Endpoint
	r       *receivertest.Receiver
	stepped time.Duration // the part of the bed's leaps that the monotonic clock has not seen
}

func newPatient(t *testing.T, dsn string) *patient {
	p := &patient{bed: prepare(t), r: receivertest.New(t, nil)}
	p.dsn = dsn
	p.opt.SetMonotonic(p.monotonic)
	p.open()
	p.require(p.PutTenant(t.Context(), &surehook.Tenant{ID: "acme"}, "tenant.put", engine.Actor{}))
	p.ep, _ = p.hook(p.r, func(w *engine.Webhook) {
		w.Tenant = "acme"
		w.EventTypes = []string{"a"}
		w.Limits.Attempts = 1
	})
	return p
}

// step moves only the wall clock.
func (p *patient) step(d time.Duration) {
	p.mu.Lock()
	p.stepped += d
	p.clock += d
	p.mu.Unlock()
	p.leap(0)
}

func (p *patient) monotonic() time.Time {
	p.mu.Lock()
	defer p.mu.Unlock()
	return time.Now().Add(p.clock - p.stepped)
}

// respond makes one attempt, and checks the reason for which the endpoint is then disabled.
func (p *patient) respond(status int, reason string) {
	p.t.Helper()
	p.r.Use(always(receivertest.Answer{Status: status}))
	p.publishEvent(surehook.Event{Type: "a", Tenant: "acme"})
	p.idle()
	if got := p.endpoint(p.ep.ID); got.DisabledReason != reason {
		p.t.Fatalf("disabled for %q after a %d, want %q: %+v", got.DisabledReason, status, reason, got.Health)
	}
}

// failDaily fails once after each of some days, and expects the endpoint to stay enabled.
func (p *patient) failDaily(days int) {
	p.t.Helper()
	for range days {
		p.leap(day)
		p.respond(500, "")
	}
}

func TestTimeWithoutAttemptsDoesNotCountTowardsDisabling(t *testing.T) {
	t.Parallel()
	for name, gap := range map[string]func(p *patient){
		"pause": func(p *patient) {
			_, err := p.UpdateWebhook(p.t.Context(), p.ep.ID, engine.Patch{Paused: new(true)}, engine.Actor{})
			p.require(err)
			p.leap(6 * day)
			_, err = p.UpdateWebhook(p.t.Context(), p.ep.ID, engine.Patch{Paused: new(false)}, engine.Actor{})
			p.require(err)
		},
		"suspension": func(p *patient) {
			p.restart() // the endpoint has no lane
			_, err := p.UpdateTenant(p.t.Context(), "acme", engine.TenantPatch{Suspended: new(true)}, engine.Actor{})
			p.require(err)
			p.leap(6 * day)
			_, err = p.UpdateTenant(p.t.Context(), "acme", engine.TenantPatch{Suspended: new(false)}, engine.Actor{})
			p.require(err)
		},
		"downtime": func(p *patient) {
			p.close()
			p.leap(6 * day)
			p.open()
		},
		"step": func(p *patient) {
			p.step(6 * day)
			p.respond(500, "")
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			enginetest.EachStore(t, func(t *testing.T, dsn string) {
				p := newPatient(t, dsn)
				p.respond(500, "")
				began := p.endpoint(p.ep.ID).Health.FirstFailureAt
				p.failDaily(4)
				gap(p)
				p.leap(time.Hour) // the clock is trusted again
				p.respond(500, "")
				p.leap(day)
				p.respond(500, surehook.ReasonFailing)
				if got := p.endpoint(p.ep.ID).Health.FirstFailureAt; !got.Equal(began) {
					t.Errorf("failing since %s, want %s", got, began)
				}
			})
		})
	}
}

func TestASuccessForgetsTheTimeThatDidNotCount(t *testing.T) {
	t.Parallel()
	enginetest.EachStore(t, func(t *testing.T, dsn string) {
		p := newPatient(t, dsn)
		p.respond(500, "")
		p.leap(30 * day)
		p.respond(500, "")
		p.respond(200, "")
		p.respond(500, "")
		p.failDaily(4)
		p.leap(day + time.Minute)
		p.respond(500, surehook.ReasonFailing)
	})
}

func TestDisablingForAgeWaitsForATrustedClock(t *testing.T) {
	t.Parallel()
	enginetest.EachStore(t, func(t *testing.T, dsn string) {
		p := newPatient(t, dsn)
		p.respond(500, "")
		p.failDaily(4)
		p.leap(day - clock.Settle/4)
		p.respond(500, "")
		p.step(time.Hour)
		p.respond(500, "")
		p.leap(clock.Settle / 2) // the five days are over
		p.respond(500, "")
		p.leap(clock.Settle)
		p.respond(500, surehook.ReasonFailing)
	})
}

func TestFutureHealthTimestampsDoNotDisable(t *testing.T) {
	t.Parallel()
	enginetest.EachStore(t, func(t *testing.T, dsn string) {
		p := newPatient(t, dsn)
		p.step(wrongBy)
		p.respond(500, "")
		p.step(-wrongBy)
		p.respond(500, "")
		p.leap(time.Hour)
		p.respond(500, "")
		if h := p.endpoint(p.ep.ID).Health; h.ConsecutiveFailures != 3 || h.LastFailureAt.After(p.now().Add(time.Minute)) {
			t.Errorf("%+v", h)
		}
	})
}

func TestAFutureSuccessDoesNotHideA410(t *testing.T) {
	t.Parallel()
	enginetest.EachStore(t, func(t *testing.T, dsn string) {
		p := newPatient(t, dsn)
		p.step(wrongBy)
		p.respond(200, "")
		p.step(-wrongBy)
		p.respond(410, surehook.ReasonGone) // although the clock is not trusted
	})
}

func TestHealthHasTheDatabasesTime(t *testing.T) {
	t.Parallel()
	dsn := enginetest.Database(t)
	var skew atomic.Int64
	p := &patient{r: receivertest.New(t, nil)}
	p.bed = prepare(t, func(o *engine.Options) {
		o.Now = func() time.Time { return time.Now().Add(time.Duration(skew.Load())) }
	})
	p.dsn = dsn
	p.open()
	p.ep = p.retrying(p.r, "a", time.Hour)
	for _, attempt := range []struct {
		skew   time.Duration
		status int
		reason string
	}{{wrongBy, 200, ""}, {-wrongBy, 410, surehook.ReasonGone}} {
		skew.Store(int64(attempt.skew))
		p.respond(attempt.status, attempt.reason)
	}
	h := p.endpoint(p.ep.ID).Health
	for _, at := range []time.Time{h.FirstFailureAt, h.LastFailureAt, h.LastSuccessAt} {
		if time.Since(at).Abs() > time.Hour {
			t.Errorf("%+v", h)
		}
	}
}
