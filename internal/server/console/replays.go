package console

import (
	"net/url"
	"time"

	"github.com/surehook/surehook/internal/service"
)

// replay is a background job that delivers past events again.
type replay struct {
	service.ReplayView
	Endpoint *endpoint // nil: it isn't there any more
}

// Selection names the replay's status filter.
func (r replay) Selection() string {
	return map[service.NullString]string{"": "All events", "missed": "Missed events", "dead": "Deliveries with no retries left",
		"failed": "Deliveries whose last attempt failed", "succeeded": "Succeeded deliveries"}[r.Status]
}

// Running tells that there is progress to wait for.
func (r replay) Running() bool { return r.State == "running" }

func (s *site) replayRoutes() {
	s.page("GET", "/replays", (*visit).replays)
	s.page("GET", "/replays/{id}", func(v *visit) error { return v.replayPart("replay.html", "layout") })
	s.page("GET", "/replays/{id}/progress", func(v *visit) error { return v.replayPart("replay.html", "progress") })
	s.page("POST", "/replays/{id}/cancel", (*visit).cancelReplay)
	s.page("POST", "/endpoints/{id}/replay", (*visit).startReplay)
}

// replaysPage lists replays.
type replaysPage struct {
	service.List[replay]
	Query url.Values
	More  string
}

func (v *visit) replays() error {
	shown := only(v.r.URL.Query(), "webhook_id")
	found, err := call(v, v.svc.ListReplays, service.ListReplaysRequest{Listing: v.listing(rows), WebhookID: shown.Get("webhook_id")})
	if err != nil {
		return err
	}
	l := mapItems(found, func(r service.ReplayView) replay { return replay{ReplayView: r} })
	ids := make([]string, len(l.Items))
	for i, r := range l.Items {
		ids[i] = r.WebhookID
	}
	names := v.names(ids...)
	for i := range l.Items {
		l.Items[i].Endpoint = names[l.Items[i].WebhookID]
	}
	return v.show("replays.html", replaysPage{l, shown, more(shown, l.Next)})
}

func (v *visit) replayPart(page, part string) error {
	found, err := call(v, v.svc.GetReplay, v.byID())
	if err != nil {
		return err
	}
	r := replay{found, v.names(found.WebhookID)[found.WebhookID]}
	if part == "layout" {
		return v.show(page, r)
	}
	return v.part(page, part, r)
}

func (v *visit) cancelReplay() error {
	id := v.r.PathValue("id")
	if _, err := call(v, v.svc.CancelReplay, v.byID()); err != nil {
		return err
	}
	return v.redirect("/replays/" + seg(id) + "?done=cancelled")
}

// startReplay delivers an endpoint's past events again, as a background job.
func (v *visit) startReplay() error {
	in := service.ReplayInput{Background: true, Status: v.r.PostForm.Get("status")}
	for _, bound := range []struct {
		name string
		to   **time.Time
	}{{"since", &in.Since}, {"until", &in.Until}, {"accepted_since", &in.AcceptedSince}} {
		text := v.r.PostForm.Get(bound.name)
		if text == "" {
			continue
		}
		t, err := readTime(text)
		if err != nil {
			return v.refused(refusedForm(map[string]string{bound.name: notTime}))
		}
		*bound.to = &t
	}
	out, err := call(v, v.svc.Replay, service.ReplayRequest{ByWebhook: v.byWebhook(), Idempotency: v.once(), Body: in})
	if err != nil {
		return v.refused(err)
	}
	return v.redirect("/replays/" + seg(valueOrZero(out.Replay).ID) + "?done=started")
}
