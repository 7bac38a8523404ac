package dispatch

import (
	"context"
	"net/textproto"
	"strconv"
	"strings"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/attemptlog"
	"github.com/surehook/surehook/internal/core/credential"
	"github.com/surehook/surehook/internal/core/egress"
	"github.com/surehook/surehook/internal/core/retry"
	released "github.com/surehook/surehook/internal/dispatch"
	"github.com/surehook/surehook/profile"
)

// ReservedHeader tells names that an endpoint's own headers may not have.
func ReservedHeader(name string) bool {
	switch n := strings.ToLower(textproto.TrimString(name)); {
	case egress.ReservedHeader(n), n == "content-encoding", n == "traceparent", n == "idempotency-key", n == "x-mcp-subscription-id":
		return true
	default:
		return strings.HasPrefix(n, "webhook-") || strings.HasPrefix(n, "surehook-") || strings.HasPrefix(n, "x-purplewolf-")
	}
}

// Try is one attempt as observers see it.
type Try = released.Try

const eventErased = "the event was erased"

// sending describes one attempt at an event.
type sending struct {
	number  int
	mayHang bool       // see egress.Request
	batch   *batchBody // with this event first; nil if the event is sent alone
}

// send makes one attempt, whatever for: first try, retry, replay and test come
// this way. The timestamp and the signatures are fresh; the bytes are only where
// the profile says so.
func (d *Dispatcher) send(ctx context.Context, r *route, p *parcel, s sending) (*surehook.Attempt, egress.Result) {
	a := d.begun(r, p, s.number)
	res := d.request(ctx, r, p, a, s)
	a.Code, a.HTTPStatus, a.Error, a.Duration = res.Code, res.Status, res.Err, res.Phases.Total
	a.Phases = surehook.Phases{Resolve: res.Phases.Resolve, Connect: res.Phases.Connect, TLS: res.Phases.TLS,
		Write: res.Phases.Write, Wait: res.Phases.Wait, Read: res.Phases.Read}
	if res.Status != 0 { // a redirect's message has the path that it leads to
		a.Error = r.redactor.Redact(a.Error)
	}
	return a, res
}

func (d *Dispatcher) request(ctx context.Context, r *route, p *parcel, a *surehook.Attempt, s sending) egress.Result {
	switch {
	case r.broken != surehook.OK:
		return egress.Result{Code: r.broken, Err: r.reason}
	case p.gone():
		return egress.Result{Code: surehook.EventUnavailable, Err: eventErased}
	}
	body := r.body(p, a)
	if r.Batch.Enabled() {
		if s.batch == nil {
			s.batch = r.batchOfOne(p.event, body)
		}
		return d.requestBatch(ctx, r, a, s)
	}
	if r.profile.MaxBody > 0 && len(body) > r.profile.MaxBody {
		return egress.Result{Code: surehook.PayloadTooLarge, Err: "the body is larger than " + strconv.Itoa(r.profile.MaxBody) + " bytes"}
	}
	signature := r.sign(p.event, a, body)
	h := r.fields(p.event, a, signature, d.opt.CarryTrace)
	a.RequestRecord = r.requestRecord(body)
	req := r.newRequest(h, body, s)
	var res egress.Result
	if r.Credentials.Destination == nil {
		res = d.exchange(ctx, r, a, req)
	} else {
		res = d.sendToDestination(ctx, r, p.event, a, req)
	}
	a.Code = res.Code
	r.recordResponse(a, &res, signature)
	return res
}

func (r *route) newRequest(h []egress.Field, body []byte, s sending) *egress.Request {
	return &egress.Request{Target: r.target, Header: h, Body: body, Timeout: r.timeout, ConnectTimeout: r.profile.ConnectTimeout, MayHang: s.mayHang}
}

func (r *route) recordResponse(a *surehook.Attempt, res *egress.Result, signature string) {
	attemptlog.Record(a, attemptlog.Response{Headers: res.Header, HeadersTruncated: res.HeaderTruncated, Body: res.Body, BodyTruncated: res.Truncated},
		func(text string) string { return credential.RedactSignature(r.redactor.Redact(text), signature) })
}

// attempt makes a row's next attempt and hands its outcome to the recorder.
func (l *lane) attempt(t *turn) {
	d, r := l.d, t.route
	var a *surehook.Attempt
	var res egress.Result
	if code, why := r.outlived(&t.item, d.now()); code != surehook.OK {
		a = d.begun(r, t.parcel, t.Attempt+1)
		a.Code, a.Error = code, why
	} else {
		a, res = d.safeSend(d.ctx, r, t.parcel, sending{number: t.Attempt + 1, mayHang: t.mayHang})
	}
	if res.Cancelled {
		l.finished(t, feedback{})
		d.recorder.put(result{Outcome: surehook.Outcome{Delivery: t.Delivery, Decision: surehook.Release}, lane: l})
		return
	}
	v := verdict{retryAfter: retry.After(res.RetryAfter, d.now()), random: d.opt.Random}
	v.overloaded = r.overloadRetries && l.serving(t, a, v.retryAfter)
	o := d.outcome(r, &t.item, a, v)
	l.finished(t, r.feedback(a, v.retryAfter))
	d.recorder.put(l.report(r, &t.item, o))
}

// verdict is the part of a request's result that only the retry decision needs.
type verdict struct {
	retryAfter time.Duration
	overloaded bool           // see retrySoon
	random     func() float64 // for the jitter
}

// outcome decides what an attempt means for its row, and sets the attempt's status.
func (d *Dispatcher) outcome(r *route, it *item, a *surehook.Attempt, v verdict) surehook.Outcome {
	o := surehook.Outcome{Delivery: it.Delivery, Attempt: a, Version: r.Version}
	o.Decision, o.Wait = r.decide(a, it.FirstAttempt, v)
	settleManual(&o)
	if v.overloaded {
		r.retrySoon(&o, v)
	}
	a.Status = statusOf(o.Decision)
	return o
}

// report tells the observer about an outcome, and returns it for the recorder.
func (l *lane) report(r *route, it *item, o surehook.Outcome) result {
	l.d.observe(Try{Endpoint: r.Endpoint, Event: it.parcel.event, Attempt: o.Attempt, Decision: o.Decision, Wait: o.Wait,
		Host: r.host(), First: it.FirstAttempt == 1 && it.Attempt == 0, Due: it.Due, Blocked: l.blocked.since(it.Due)})
	return result{Outcome: o, lane: l, rule: r.rule(l.d), occurred: it.parcel.event.OccurredAt, deliverAt: it.parcel.event.DeliverAt}
}

// Arrival is a delivery's first success, after it was recorded.
type Arrival = released.Arrival

// arrived tells of a first success.
func (d *Dispatcher) arrived(a Arrival) {
	if d.opt.Arrived != nil {
		d.spare("of arrivals", func() { d.opt.Arrived(a) })
	}
}

// died tells of dead letters, by the types of their events.
func (d *Dispatcher) died(byType map[string]int) {
	if d.opt.Died != nil && len(byType) > 0 {
		d.spare("of dead letters", func() { d.opt.Died(byType) })
	}
}

// ended tells of dead letters that no attempt made.
func (d *Dispatcher) ended(why surehook.Code, n int) {
	if d.opt.Ended != nil && n > 0 {
		d.spare("of ended deliveries", func() { d.opt.Ended(why, n) })
	}
}

// observe tells the observer.
func (d *Dispatcher) observe(t Try) { d.spare("of attempts", func() { d.opt.Observe(t) }) }

// spare calls an observer. What it does wrong is no delivery's fault.
func (d *Dispatcher) spare(of string, f func()) {
	defer func() {
		if v := recover(); v != nil {
			d.log.Error("an observer "+of+" panicked", "panic", v)
		}
	}()
	f()
}

// safeSend keeps a panic in one attempt from taking the process, and every other
// delivery, with it.
func (d *Dispatcher) safeSend(ctx context.Context, r *route, p *parcel, s sending) (a *surehook.Attempt, res egress.Result) {
	defer func() {
		if v := recover(); v != nil {
			d.log.Error("an attempt panicked", "webhook_id", r.ID, "event_id", p.event.ID, "panic", v)
			a, res = d.begun(r, p, s.number), egress.Result{Code: surehook.Crashed}
			a.Code, a.Error = surehook.Crashed, "internal error in the sender"
		}
	}()
	return d.send(ctx, r, p, s)
}

// begun is the record of an attempt that starts now.
func (d *Dispatcher) begun(r *route, p *parcel, number int) *surehook.Attempt {
	now := d.now()
	return &surehook.Attempt{ID: "dlv_" + d.opt.NewID(now), EventKey: p.event.Key, EndpointKey: r.Key, EventID: p.event.ID,
		EventType: p.event.Type, EventTenant: p.event.Tenant, EndpointID: r.ID, Number: number, CreatedAt: now}
}

// decide is the one place where an outcome becomes a decision.
func (r *route) decide(a *surehook.Attempt, first int, v verdict) (surehook.Decision, time.Duration) {
	if a.Code == surehook.OK && r.extraSuccess(a.HTTPStatus) {
		return surehook.Finish, 0
	}
	switch profile.Classify(r.profile, a.Code, a.HTTPStatus) {
	case profile.Succeeded:
		return surehook.Finish, 0
	case profile.Retry:
		if wait, again := retry.Next(r.retry, a.Number-first+1, v.retryAfter, v.random()); again {
			return surehook.Again, wait
		}
	}
	return surehook.Bury, 0
}

func statusOf(d surehook.Decision) surehook.AttemptStatus {
	switch d {
	case surehook.Finish:
		return surehook.AttemptSucceeded
	case surehook.Again:
		return surehook.AttemptFailed
	}
	return surehook.AttemptDead
}

func (r *route) host() string {
	if r.target == nil {
		return ""
	}
	return r.target.Host()
}
