package replays

import (
	"net/url"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/text/count"
	"github.com/surehook/surehook/internal/server/console/display"
	"github.com/surehook/surehook/internal/server/console/kit/format"
	"github.com/surehook/surehook/internal/server/console/kit/session"
	"github.com/surehook/surehook/internal/service/apitypes"
	"github.com/surehook/surehook/internal/service/history"
)

// How often the progress is read again, in seconds. Retries are at least seconds apart,
// and a paused or held endpoint waits for a person.
const (
	pollWhileSending = 2
	pollWhileWaiting = 10
)

// undeliveredPage offers to send an endpoint's undelivered events, or shows the progress.
type undeliveredPage struct {
	Endpoint display.Endpoint
	Held     bool
	Count    history.Undelivered
	Progress *progress // nil before the button is pressed
}

// progress is the state of a job and its deliveries.
type progress struct{ history.UndeliveredProgress }

// Running reports whether the job is still looking for events.
func (p progress) Running() bool { return p.Replay.State == string(surehook.ReplayRunning) }

// Failed counts the deliveries that failed again.
func (p progress) Failed() count.Count { return p.Retrying.Plus(p.Dead) }

// Finished counts the deliveries that have been attempted.
func (p progress) Finished() int { return p.Sent.Plus(p.Failed()).Min() }

// All counts the deliveries that have been found so far.
func (p progress) All() int { return p.Finished() + p.Remaining.Min() }

// Busy reports whether some events are still to be found or attempted.
func (p progress) Busy() bool { return p.Running() || p.Remaining.Any() }

// Path is the address of the page, without the base.
func (p undeliveredPage) Path() string { return undeliveredPath(p.Endpoint.ID) }

func undeliveredPath(endpoint string) string {
	return "/endpoints/" + format.Segment(endpoint) + "/undelivered"
}

// Stopped reports whether the endpoint is disabled or paused.
func (p undeliveredPage) Stopped() bool { return !p.Endpoint.Active() }

// Sending reports whether the numbers are expected to change at once.
func (p undeliveredPage) Sending() bool {
	return p.Progress.Running() || p.Progress.Remaining.Any() && p.Endpoint.Sends(p.Held)
}

// Poll returns the seconds until the progress is read again, or 0 if it is final.
func (p undeliveredPage) Poll() int {
	switch {
	case p.Sending():
		return pollWhileSending
	case p.Progress.Remaining.Plus(p.Progress.Retrying).Any():
		return pollWhileWaiting
	}
	return 0
}

func (p *undeliveredPage) loadEndpoint(v *session.Visit) (err error) {
	if p.Endpoint, err = display.EndpointInPath(v); err != nil {
		return err
	}
	queue, err := session.Call(v, v.Service.Status.GetWebhookQueue, v.ByWebhook())
	p.Held = queue.Held
	return err
}

func showCount(v *session.Visit) (err error) {
	var p undeliveredPage
	if err := p.loadEndpoint(v); err != nil {
		return err
	}
	p.Count, err = session.Call(v, v.Service.History.CountUndelivered, history.CountUndeliveredRequest{ByWebhook: v.ByWebhook(), Limit: history.MaxUndeliveredCount})
	if err != nil {
		return err
	}
	return v.Show("undelivered.html", p)
}

// undelivered shows the count, or the progress of the job in the query. A page that
// updates itself gets only the progress.
func undelivered(v *session.Visit) error {
	if v.Query("replay") == "" {
		return showCount(v)
	}
	found, err := session.Call(v, v.Service.History.GetUndeliveredProgress, apitypes.ByID{ID: v.Query("replay")})
	if err != nil {
		return err
	}
	p := undeliveredPage{Progress: &progress{found}}
	if err := p.loadEndpoint(v); err != nil {
		return err
	}
	if found.Replay.WebhookID != p.Endpoint.ID {
		return surehook.Errorf(surehook.NotFound, "This replay belongs to another endpoint.")
	}
	if v.R.Header.Get("X-Surehook-Live") != "" {
		return v.Part("undelivered.html", "sending", p)
	}
	return v.Show("undelivered.html", p)
}

func sendUndelivered(v *session.Visit) error {
	in := history.ReplayRequest{ByWebhook: v.ByWebhook(), Idempotency: v.Once(), Body: history.ReplayInput{Status: "undelivered", Enable: v.R.PostForm.Has("enable")}}
	out, err := session.Call(v, v.Service.History.Replay, in)
	if err != nil {
		return err
	}
	return v.Redirect(undeliveredPath(in.ID) + "?replay=" + url.QueryEscape(out.Replay.ID))
}
