package request

import (
	"context"
	"errors"
	"net/http"
	"strings"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/egress"
	"github.com/surehook/surehook/internal/core/wire/destination"
)

// sendToDestination delivers the headers and body of an ordinary request as a message.
func (s *Sender) sendToDestination(ctx context.Context, r *Route, ev *surehook.Event, a *surehook.Attempt, req *egress.Request) egress.Result {
	to := r.Credentials.Destination
	message := &destination.Message{EndpointID: r.ID, Event: ev, Header: req.Header, Body: req.Body}
	wrapped, err := destination.NewRequest(to, r.URL, message)
	if err != nil {
		a.RequestRecord = nil
		return unsent(err)
	}
	var warning string
	if to.Type == surehook.DestinationEventBridge && !r.busChecked.Load() {
		var failure *egress.Result
		if warning, failure = s.checkBus(ctx, r, a, req, message); failure != nil {
			a.RequestRecord = nil
			return *failure
		}
	}
	res := s.callService(ctx, r, a, req, wrapped)
	if res.Code == surehook.CredentialsFailed {
		a.RequestRecord = nil
	}
	destination.ReadResponse(to, message, &res)
	if res.Code == surehook.OK {
		res.Err = warning
	}
	return res
}

// checkBus returns a failure unless the message may be put on the bus, and takes its time from req.
// If the service does not say whether the bus exists, a test goes on with a warning. A delivery
// goes on only if the endpoint has had a success, so that its owner has seen that warning.
func (s *Sender) checkBus(ctx context.Context, r *Route, a *surehook.Attempt, req *egress.Request, m *destination.Message) (warning string, failure *egress.Result) {
	call, err := destination.BusRequest(r.Credentials.Destination, r.URL)
	if err != nil {
		return "", new(unsent(err))
	}
	check := s.callService(ctx, r, a, req, call)
	missing, warning := destination.BusCheck(&check)
	if missing || check.Status == 0 {
		destination.ReadResponse(r.Credentials.Destination, m, &check)
		return "", &check
	}
	req.Timeout = max(req.Timeout-check.Phases.Total, time.Millisecond)
	if r.test {
		return warning, nil
	}
	if warning != "" && !s.opt.HasSucceeded(ctx, r.Endpoint) {
		return "", &egress.Result{Code: surehook.DestinationFailed, Err: warning + "; or send a test, and confirm that it arrives", Phases: check.Phases}
	}
	r.busChecked.Store(true)
	return "", nil
}

// callService signs and sends call, with the timeouts of the ordinary request.
func (s *Sender) callService(ctx context.Context, r *Route, a *surehook.Attempt, ordinary *egress.Request, call *destination.Request) egress.Result {
	target, err := s.opt.Client.ParseURL(call.URL)
	if err != nil {
		return unsent(err)
	}
	req := *ordinary
	req.Target = target
	req.Method = call.Method
	req.Header = append([]egress.Field{{Name: "User-Agent", Value: s.userAgent(r)}}, call.Header...)
	req.Body = call.Body
	req.Answer = true // the body of a 2xx response decides the outcome
	req.ResendOnIdleClose = r.profile.ResendOnIdleClose
	return r.auth.Do(ctx, &req, a.CreatedAt)
}

func unsent(err error) egress.Result {
	if rejection, ok := errors.AsType[*destination.Rejection](err); ok {
		return egress.Result{Code: rejection.Code, Err: rejection.Reason}
	}
	return egress.Result{Code: surehook.InvalidURL, Err: err.Error()}
}

// describeMessage turns a rebuilt ordinary request into the message that carried it.
func describeMessage(sent *surehook.SentRequest, to surehook.DestinationType, ev *surehook.Event, header []egress.Field) {
	message := &destination.Message{Event: ev, Header: header}
	sent.Destination = to
	sent.Headers = nil
	for _, f := range destination.Carried(to, message) {
		sent.Headers = append(sent.Headers, surehook.Header(f))
	}
	if to == surehook.DestinationS3 {
		sent.Method = http.MethodPut
		sent.URL = strings.TrimSuffix(sent.URL, "/") + destination.ObjectPath(message)
	}
}
