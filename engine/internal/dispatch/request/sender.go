// Package request builds, signs and sends the request of one attempt, and rebuilds it
// from the attempt's record. It covers envelopes, the profiles' wire formats, batch
// bodies and destinations.
//
// It knows an endpoint and its events. It does not know when a request is due, what
// its result means for the delivery, or how anything is stored.
package request

import (
	"context"
	"log/slog"
	"strconv"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/engine/internal/auth"
	"github.com/surehook/surehook/internal/core/attemptlog"
	"github.com/surehook/surehook/internal/core/egress"
	"github.com/surehook/surehook/internal/core/event/expr"
	"github.com/surehook/surehook/internal/core/wire"
)

// ErasedReason is the error of an attempt at an erased event.
const ErasedReason = "the event was erased"

// Client makes requests. An egress.Client is one.
type Client interface {
	ParseURL(raw string) (*egress.Target, error)
	Do(ctx context.Context, r *egress.Request) egress.Result
}

// Keyring decrypts stored secrets.
type Keyring interface {
	Open(table, column, row, sealed string) ([]byte, error)
}

// Options configure a Sender.
type Options struct {
	Client     Client
	Keyring    Keyring
	AWS        *auth.AWS
	Logger     *slog.Logger
	Now        func() time.Time
	NewID      func(time.Time) string // returns an attempt's ID
	UserAgent  string                 // replaces the profile's, unless it is empty
	Version    string                 // of Surehook, for the profile's user agent
	CarryTrace bool                   // forward the publisher's traceparent

	// HasSucceeded reports whether a delivery or a test is known to have succeeded at an endpoint.
	HasSucceeded func(context.Context, *surehook.Endpoint) bool
}

// Sender makes the attempts of all endpoints. It is safe for concurrent use.
type Sender struct {
	opt    Options
	tokens auth.Tokens
}

// NewSender returns a Sender.
func NewSender(opt Options) *Sender {
	opt.Client = decodingClient{opt.Client}
	return &Sender{opt: opt}
}

// EndpointChanged drops an endpoint's cached access token if it no longer uses one.
func (s *Sender) EndpointChanged(e *surehook.Endpoint) {
	if !auth.UsesTokens(e.Credentials) {
		s.tokens.Forget(e.Key)
	}
}

// Params describe one attempt at an event.
type Params struct {
	Number  int
	MayHang bool       // see egress.Request
	Batch   *BatchBody // finished, with this event first; nil if the event is sent alone
}

// NewAttempt returns the record of an attempt that starts now.
func (s *Sender) NewAttempt(r *Route, p *Parcel, number int) *surehook.Attempt {
	now := s.opt.Now()
	return &surehook.Attempt{ID: s.opt.NewID(now), EventKey: p.event.Key, EndpointKey: r.Key, EventID: p.event.ID,
		EventType: p.event.Type, EventTenant: p.event.Tenant, EndpointID: r.ID, Number: number, CreatedAt: now}
}

// Send makes one attempt. First attempts, retries, replays and tests all use it. The
// timestamp and the signatures are new each time. A panic fails only this attempt.
func (s *Sender) Send(ctx context.Context, r *Route, p *Parcel, params Params) (a *surehook.Attempt, res egress.Result) {
	defer func() {
		if v := recover(); v != nil {
			s.opt.Logger.Error("an attempt panicked", "webhook_id", r.ID, "event_id", p.event.ID, "panic", v)
			res = egress.Result{Code: surehook.Crashed}
			a = s.NewAttempt(r, p, params.Number)
			a.Code = surehook.Crashed
			a.Error = "internal error in the sender"
		}
	}()
	a = s.NewAttempt(r, p, params.Number)
	res = s.request(ctx, r, p, a, params)
	a.Code = res.Code
	a.HTTPStatus = res.Status
	a.Error = res.Err
	a.Duration = res.Phases.Total
	a.Phases = surehook.Phases{Resolve: res.Phases.Resolve, Connect: res.Phases.Connect, TLS: res.Phases.TLS,
		Write: res.Phases.Write, Wait: res.Phases.Wait, Read: res.Phases.Read}
	if res.Status != 0 { // a redirect's message has the path that it leads to
		a.Error = r.redactor.Redact(a.Error)
	}
	return a, res
}

func (s *Sender) request(ctx context.Context, r *Route, p *Parcel, a *surehook.Attempt, params Params) egress.Result {
	switch {
	case r.broken != surehook.OK:
		return egress.Result{Code: r.broken, Err: r.reason}
	case p.Erased():
		return egress.Result{Code: surehook.EventUnavailable, Err: ErasedReason}
	}
	body := r.body(p, a)
	if r.Batch.Enabled() {
		if params.Batch == nil {
			params.Batch = r.batchOfOne(p.event, body)
		}
		return s.requestBatch(ctx, r, a, params)
	}
	if r.profile.MaxBody > 0 && len(body) > r.profile.MaxBody {
		return egress.Result{Code: surehook.PayloadTooLarge, Err: "the body is larger than " + strconv.Itoa(r.profile.MaxBody) + " bytes"}
	}
	target, err := s.targetOf(r)
	if err != nil {
		failure := expr.RequestFailure(err)
		return egress.Result{Code: failure.Code, Err: failure.Reason}
	}
	h, signatures := r.fields(p.event, a, body, s.opt.CarryTrace)
	a.RequestRecord = r.requestRecord(body)
	req := r.newRequest(h, body, params)
	req.Target = target
	var res egress.Result
	if r.Credentials.Destination == nil {
		res = s.exchange(ctx, r, a, req)
	} else {
		res = s.sendToDestination(ctx, r, p.event, a, req)
	}
	a.Code = res.Code
	r.recordResponse(a, &res, signatures)
	if r.computed != nil { // a redirect's target usually repeats the computed path
		res.Err = attemptlog.ErrorWithoutTarget(&surehook.Attempt{Code: res.Code, HTTPStatus: res.Status, Error: res.Err})
	}
	return res
}

func (r *Route) newRequest(h []egress.Field, body []byte, params Params) *egress.Request {
	return &egress.Request{Target: r.target, Header: h, Body: body, Timeout: r.timeout, ConnectTimeout: r.profile.ConnectTimeout, MayHang: params.MayHang}
}

func (r *Route) recordResponse(a *surehook.Attempt, res *egress.Result, signatures wire.Signatures) {
	if res.Status != 0 { // a redirect can repeat a signature
		res.Err = signatures.Redact(res.Err)
	}
	attemptlog.Record(a, attemptlog.Response{Headers: res.Header, HeadersTruncated: res.HeaderTruncated, Body: res.Body, BodyTruncated: res.Truncated},
		func(text string) string { return signatures.Redact(r.redactor.Redact(text)) })
}
