package replays

import (
	"net/url"
	"time"

	"github.com/surehook/surehook/internal/server/console/display"
	"github.com/surehook/surehook/internal/server/console/endpoints"
	"github.com/surehook/surehook/internal/server/console/kit/format"
	"github.com/surehook/surehook/internal/server/console/kit/forms"
	"github.com/surehook/surehook/internal/server/console/kit/session"
	"github.com/surehook/surehook/internal/server/console/kit/tables"
	"github.com/surehook/surehook/internal/service/apitypes"
	"github.com/surehook/surehook/internal/service/history"
	"github.com/surehook/surehook/internal/service/paging"
)

// replay is a background job that delivers past events again.
type replay struct {
	history.ReplayView
	Endpoint *display.Endpoint // nil if the endpoint no longer exists
}

// Selection names the replay's status filter.
func (r replay) Selection() string {
	return map[apitypes.NullString]string{"": "All events", "missed": "Missed events", "dead": "Deliveries with no retries left",
		"failed": "Deliveries whose last attempt failed", "succeeded": "Succeeded deliveries", "undelivered": "Undelivered events"}[r.Status]
}

// Running reports whether the replay is still in progress.
func (r replay) Running() bool { return r.State == "running" }

// replaysPage lists replays.
type replaysPage struct {
	paging.List[replay]
	Query url.Values
	More  string
}

func list(v *session.Visit) error {
	shown := forms.Only(v.R.URL.Query(), "webhook_id")
	found, err := session.Call(v, v.Service.History.ListReplays, history.ListReplaysRequest{Listing: v.Listing(tables.Rows), WebhookID: shown.Get("webhook_id")})
	if err != nil {
		return err
	}
	l := tables.MapItems(found, func(r history.ReplayView) replay { return replay{ReplayView: r} })
	ids := make([]string, len(l.Items))
	for i, r := range l.Items {
		ids[i] = r.WebhookID
	}
	names := display.EndpointsByID(v, ids...)
	for i := range l.Items {
		l.Items[i].Endpoint = names[l.Items[i].WebhookID]
	}
	return v.Show("replays.html", replaysPage{l, shown, tables.More(shown, l.Next)})
}

func replayPart(v *session.Visit, page, part string) error {
	found, err := session.Call(v, v.Service.History.GetReplay, v.ByID())
	if err != nil {
		return err
	}
	r := replay{found, display.EndpointsByID(v, found.WebhookID)[found.WebhookID]}
	if part == "layout" {
		return v.Show(page, r)
	}
	return v.Part(page, part, r)
}

func cancel(v *session.Visit) error {
	id := v.R.PathValue("id")
	if _, err := session.Call(v, v.Service.History.CancelReplay, v.ByID()); err != nil {
		return err
	}
	return v.Redirect("/replays/" + format.Segment(id) + "?done=cancelled")
}

// start delivers an endpoint's past events again, as a background job.
func start(v *session.Visit) error {
	in := history.ReplayInput{Background: true, Status: v.R.PostForm.Get("status")}
	for _, bound := range []struct {
		name string
		to   **time.Time
	}{{"since", &in.Since}, {"until", &in.Until}, {"accepted_since", &in.AcceptedSince}} {
		text := v.R.PostForm.Get(bound.name)
		if text == "" {
			continue
		}
		t, err := format.ReadTime(text)
		if err != nil {
			return endpoints.ShowRefused(v, forms.Refused(map[string]string{bound.name: forms.NotTime}))
		}
		*bound.to = &t
	}
	out, err := session.Call(v, v.Service.History.Replay, history.ReplayRequest{ByWebhook: v.ByWebhook(), Idempotency: v.Once(), Body: in})
	if err != nil {
		return endpoints.ShowRefused(v, err)
	}
	return v.Redirect("/replays/" + format.Segment(format.ValueOrZero(out.Replay).ID) + "?done=started")
}
