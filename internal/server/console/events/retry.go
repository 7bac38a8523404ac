package events

import (
	"slices"
	"strconv"
	"time"

	"github.com/surehook/surehook/internal/server/console/kit/format"
	"github.com/surehook/surehook/internal/server/console/kit/forms"
	"github.com/surehook/surehook/internal/server/console/kit/session"
	"github.com/surehook/surehook/internal/service/apitypes"
	"github.com/surehook/surehook/internal/service/endpoints"
	"github.com/surehook/surehook/internal/service/history"
)

// followFor is how long after a retry the event's page reloads itself to show the result.
const followFor = time.Minute

// shortWaits are the reasons of a history.RetryWait that usually end within followFor.
var shortWaits = []string{"", "concurrency", "rate_limit", "retry_after", "other_node", "store"}

// retryStatus is the state of the retry that led to the page.
type retryStatus struct {
	Delivery  *delivery
	Done      bool   // its attempt has been recorded
	Waiting   string // why it was not sent at once
	Following bool   // the page reloads itself
}

// replayEvent delivers an event again at one endpoint. The URL of the next page says what to follow.
func replayEvent(v *session.Visit) error {
	id := v.R.PathValue("id")
	q := forms.Only(v.R.URL.Query(), "tenant_id")
	by := history.ByDelivery{ByWebhook: apitypes.ByWebhook{ID: v.R.PostForm.Get("webhook_id")}, EventID: id, TenantID: q.Get("tenant_id")}
	if v.R.PostForm.Has("enable") {
		enable := endpoints.UpdateWebhookRequest{ByWebhook: by.ByWebhook, Body: endpoints.WebhookPatch{Enabled: new(true)}}
		if _, err := session.Call(v, v.Service.Endpoints.UpdateWebhook, enable); err != nil {
			return err
		}
	}
	before, _ := session.Call(v, v.Service.History.GetDelivery, by) // there may be none, and the replay reports any other error
	out, err := session.Call(v, v.Service.History.ReplayDelivery, history.ReplayDeliveryRequest{ByDelivery: by})
	if err != nil {
		return err
	}
	q.Set("retried", by.ID)
	q.Set("attempts", strconv.Itoa(before.Attempts))
	q.Set("at", strconv.FormatInt(v.Now().UnixMilli(), 10))
	if w := out.Waiting; w != nil {
		q.Set("wait", w.Reason)
		if until := w.Until.Time(); !until.IsZero() {
			q.Set("until", strconv.FormatInt(until.UnixMilli(), 10))
		}
		if w.AfterEventID != "" {
			q.Set("after", w.AfterEventID)
		}
	}
	return v.Redirect("/events/" + format.Segment(id) + "?" + q.Encode())
}

// followRetry sets p.Retry if the URL is one from replayEvent.
func (p *page) followRetry(v *session.Visit) {
	i := slices.IndexFunc(p.Deliveries, func(d delivery) bool { return d.WebhookID == v.Query("retried") })
	if i < 0 {
		return
	}
	d := &p.Deliveries[i]
	attempts, _ := strconv.Atoi(v.Query("attempts"))
	p.Retry = &retryStatus{Delivery: d, Done: d.Attempts > attempts || d.Run() != "pending"}
	if p.Retry.Done {
		return
	}
	wait := history.RetryWait{Reason: v.Query("wait"), Until: apitypes.Timestamp(queryTime(v, "until"))}
	if id := v.Query("after"); id != "" { // looked up, so that a link cannot put its own text on the page
		earlier, _ := session.Call(v, v.Service.History.GetEvent, apitypes.ByEvent{ID: id, TenantID: v.Query("tenant_id")})
		wait.AfterEventID = earlier.ID
	}
	p.Retry.Waiting = wait.Explain()
	end := queryTime(v, "at").Add(followFor)
	p.Retry.Following = slices.Contains(shortWaits, wait.Reason) && v.Now().Before(end) && wait.Until.Time().Before(end)
	if p.Retry.Following {
		v.W.Header().Set("Refresh", "1")
	}
}

// queryTime reads a time in milliseconds. It is zero if the parameter is missing or invalid.
func queryTime(v *session.Visit, name string) time.Time {
	ms, err := strconv.ParseInt(v.Query(name), 10, 64)
	if err != nil {
		return time.Time{}
	}
	return time.UnixMilli(ms)
}
