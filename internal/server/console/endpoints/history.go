package endpoints

import (
	"cmp"
	"encoding/json"
	"fmt"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/endpoint/endpointsettings"
	"github.com/surehook/surehook/internal/server/console/display"
	"github.com/surehook/surehook/internal/server/console/kit/charts"
	"github.com/surehook/surehook/internal/server/console/kit/format"
	"github.com/surehook/surehook/internal/server/console/kit/forms"
	"github.com/surehook/surehook/internal/server/console/kit/session"
	"github.com/surehook/surehook/internal/server/console/kit/tables"
	"github.com/surehook/surehook/internal/service/apitypes"
	"github.com/surehook/surehook/internal/service/endpoints"
	"github.com/surehook/surehook/internal/service/operation"
	"github.com/surehook/surehook/internal/service/paging"
)

// historyEntry is one thing in an endpoint's history.
type historyEntry struct {
	At    format.Time
	Until format.Time // of a time in which it failed, or the same was done again; zero: it was a moment
	Class string
	What  string

	Times  int   // that the same was done
	Events int64 // that were queued again

	Actor, ActorName apitypes.NullString
}

func (m historyEntry) latest() time.Time {
	if m.Until.IsZero() {
		return m.At.Time()
	}
	return m.Until.Time()
}

// Said is it in words.
func (m historyEntry) Said() string {
	switch {
	case m.Events > 0:
		return format.Plural(m.Events, "past event was", "past events were") + " replayed."
	case m.Times > 1:
		return fmt.Sprintf("%s (%s times)", m.What, format.Count(int64(m.Times)))
	}
	return m.What
}

// shortly is how far apart the same things are that were done as one.
const shortly = 10 * time.Minute

// joins takes the moment before into this one, where the same person did the same.
func (m *historyEntry) joins(before historyEntry) bool {
	if m.What != before.What || m.Actor != before.Actor || m.At.Time().Sub(before.At.Time()) > shortly {
		return false
	}
	m.Until, m.At = format.Time(m.latest()), before.At
	m.Times += before.Times
	m.Events += before.Events
	return true
}

// historyPart is what happened to an endpoint, newest first.
type historyPart struct {
	Endpoint string
	Moments  []historyEntry
	More     bool   // times of failure are still to be looked for
	Query    string // of this part
	Older    string // of the next one; empty: this is the last
}

// auditEntry is an entry of the audit log about an endpoint.
type auditEntry struct {
	endpoints.HistoryView
	Facts struct { // decoded from Details
		Changed []string `json:"changed"`
		Enabled *bool    `json:"enabled"`
		Paused  *bool    `json:"paused"`
		Reason  string   `json:"reason"`
		Overlap float64  `json:"overlap_hours"`
		Events  int64    `json:"events"`
		Job     string   `json:"job"`

		URLApplied   bool `json:"url_applied"`
		OverlapEnded bool `json:"overlap_ended"`
	}
}

// listAuditEntries reads a page of an endpoint's audit log.
func listAuditEntries(v *session.Visit, id string, page paging.Listing) (paging.List[auditEntry], error) {
	l, err := session.Call(v, v.Service.Endpoints.ListWebhookHistory, endpoints.ListWebhookHistoryRequest{ByWebhook: apitypes.ByWebhook{ID: id}, Listing: page})
	return tables.MapItems(l, func(entry endpoints.HistoryView) auditEntry {
		d := auditEntry{HistoryView: entry}
		_ = json.Unmarshal(entry.Details, &d.Facts) // an entry without details is described by its action
		return d
	}), err
}

// ends tells what has had the endpoint get nothing more.
func (d auditEntry) ends() bool {
	return d.Action == "webhook.disable" || d.Facts.Enabled != nil && !*d.Facts.Enabled || slices.Contains(d.Facts.Changed, "url") && !d.Facts.URLApplied
}

// missingSince is when an endpoint's trouble began, for the form that delivers past events
// again: with its first failure, or when it was disabled last; empty: there was none.
func missingSince(v *session.Visit, e display.Endpoint) (string, error) {
	since := e.FirstFailureAt
	if since.IsZero() && v.Allowed(operation.Replay) {
		l, err := listAuditEntries(v, e.ID, paging.Listing{})
		if err != nil {
			return "", err
		}
		if i := slices.IndexFunc(l.Items, auditEntry.ends); i >= 0 {
			since = l.Items[i].At
		}
	}
	if since.IsZero() {
		return "", nil
	}
	// The event occurred before it was tried, and fields have whole minutes.
	return since.Time().Add(-time.Minute).Truncate(time.Minute).Format(time.RFC3339), nil
}

// settingLabels lists settings by the names that they have on an endpoint's page.
func settingLabels(names []string) string {
	labels := make([]string, len(names))
	for i, name := range names {
		labels[i] = endpointsettings.Label(name)
	}
	return strings.Join(labels, ", ")
}

// moment says in words what was done.
func (d auditEntry) moment() historyEntry {
	m, x := historyEntry{At: d.At, Actor: d.Actor, ActorName: d.ActorName, Times: 1, Events: d.Facts.Events}, d.Facts
	switch {
	case d.Action == "webhook.create":
		m.What = "Created."
	case d.Action == "webhook.disable":
		m.Class, m.What = "bad", display.DisabledBecause[x.Reason].What
	case d.Action == "webhook.enable":
		m.Class, m.What = "good", "Enabled after a successful test."
	case d.Action == "webhook.restart_failure_period":
		m.What = "A successful test postponed automatic disabling."
	case d.Action == "webhook.rotate_secret":
		m.What = fmt.Sprintf("Signing secret rotated with an overlap of %s.", format.Duration(time.Duration(x.Overlap*float64(time.Hour))))
		if x.Overlap == 0 {
			m.What = "Signing secret rotated with no overlap."
		}
	case d.Action == "webhook.read_secret":
		m.What = "Signing secret read."
	case d.Action == "webhook.revoke_previous_secret" && x.OverlapEnded:
		m.What = "Previous secret deleted. Its overlap had already ended."
	case d.Action == "webhook.revoke_previous_secret":
		m.What = "Previous secret revoked."
	case d.Action == "delivery.cancel":
		m.What = "Pending deliveries were canceled."
	case d.Action == "webhook.replay" && x.Job != "":
		m.What = "Replay started."
	case d.Action == "webhook.replay":
		m.What = "Past events were replayed."
	default:
		m.Class, m.What = d.describeUpdate()
	}
	return m
}

// describeUpdate lists everything that an update changed. The class is that of the first change of state.
func (d auditEntry) describeUpdate() (class, what string) {
	x := d.Facts
	var sentences []string
	settings := slices.Clone(x.Changed) // those that no sentence mentions yet
	say := func(kind, sentence string, mentioned ...string) {
		class = cmp.Or(class, kind)
		sentences = append(sentences, sentence)
		settings = slices.DeleteFunc(settings, func(name string) bool { return slices.Contains(mentioned, name) })
	}
	switch {
	case x.Enabled != nil && *x.Enabled:
		say("good", "Enabled.", "enabled")
	case slices.Contains(x.Changed, "url") && !x.URLApplied:
		say("warn", "URL changed. Deliveries were put on hold for a test.", "url", "enabled")
	case x.Reason == surehook.ReasonURLChanged && slices.Contains(x.Changed, "destination"):
		say("warn", "Destination changed. Deliveries were put on hold for a test.", "destination", "enabled")
	case x.Enabled != nil:
		say("bad", "Disabled.", "enabled")
	}
	switch {
	case x.Paused == nil:
	case *x.Paused:
		say("warn", "Paused.", "paused")
	default:
		say("good", "Resumed.", "paused")
	}
	switch {
	case len(settings) == 0:
	case len(sentences) == 0:
		sentences = append(sentences, "Changed: "+settingLabels(settings)+".")
	default:
		sentences = append(sentences, "Also changed: "+settingLabels(settings)+".")
	}
	return class, cmp.Or(strings.Join(sentences, " "), "Settings changed.")
}

// outages are the times in which most attempts failed. Hours without an attempt belong
// to the failure around them: the next try was far off.
func outages(bs []charts.Bucket, step time.Duration) (out []historyEntry) {
	var open bool
	var sum charts.Bucket
	end := func() {
		if open {
			m := &out[len(out)-1]
			m.What = fmt.Sprintf("%s of %s failed.", format.Count(sum.Failed+sum.Dead), format.Plural(sum.Attempts, "attempt", "attempts"))
		}
		open, sum = false, charts.Bucket{}
	}
	for _, b := range bs {
		bad := b.Failed + b.Dead
		switch {
		case b.Attempts == 0:
			continue
		case 2*bad < b.Attempts:
			end()
			continue
		case !open:
			open = true
			out = append(out, historyEntry{At: b.Start, Class: "bad"})
		}
		sum = charts.Totals([]charts.Bucket{sum, b})
		out[len(out)-1].Until = format.Time(b.Start.Time().Add(step))
	}
	end()
	return out
}

// showHistory is fetched after the page: it counts a week's attempts.
func showHistory(v *session.Visit) error {
	p, err := historyOf(v, v.R.PathValue("id"))
	if err != nil {
		return err
	}
	return v.Part("endpoint.html", "history", p)
}

// Bounds of one part of a history.
const (
	auditPageSize = 25
	minChanges    = 15 // enough for a part
	maxAuditPages = 40 // a long replay is as many entries as it had steps
)

// loadChanges reads what was done to an endpoint, the same things as one, and where the next
// part begins.
func loadChanges(v *session.Visit, id, cursor string) (out []historyEntry, next string, err error) {
	for range maxAuditPages {
		l, err := listAuditEntries(v, id, paging.Listing{Cursor: cursor, Limit: auditPageSize})
		if err != nil {
			return nil, "", err
		}
		for _, d := range l.Items {
			if m := d.moment(); len(out) == 0 || !out[len(out)-1].joins(m) {
				out = append(out, m)
			}
		}
		if cursor = l.Next; cursor == "" || len(out) >= minChanges {
			break
		}
	}
	return out, cursor, nil
}

// historyOf gives a part of an endpoint's history: the newest, or what the query of the
// part before leads to.
func historyOf(v *session.Visit, id string) (historyPart, error) {
	p := historyPart{Endpoint: id}
	q := forms.Only(v.R.URL.Query(), "past", "before")
	if len(q) > 0 {
		p.Query = "?" + q.Encode()
	}
	now := v.Now()
	before, err := time.Parse(time.RFC3339Nano, q.Get("before"))
	if err != nil {
		before = now // the newest part
	}
	e, err := display.GetEndpoint(v, id)
	if err != nil {
		return p, err
	}
	done, next, err := loadChanges(v, id, q.Get("past"))
	if err != nil {
		return p, err
	}
	var from time.Time // which this part goes back to
	if next != "" && len(done) > 0 {
		from = done[len(done)-1].At.Time()
		p.Older = "?" + url.Values{"past": {next}, "before": {from.Format(time.RFC3339Nano)}}.Encode()
	}
	until := now.Truncate(time.Hour).Add(time.Hour)
	since := until.Add(-7 * 24 * time.Hour)
	c, err := charts.Stats(v, id, since, until, time.Hour)
	if err != nil {
		return p, err
	}
	p.More = c.From.Time().After(since)
	p.Moments = done
	for _, m := range outages(c.Items, time.Hour) {
		if m.Until.Time().After(now) { // the hour isn't over
			m.Until = format.Time(now)
		}
		if m.At.Time().Before(e.CreatedAt.Time()) { // nor was the first one whole
			m.At = e.CreatedAt
		}
		if m.latest().After(from) && !m.latest().After(before) {
			p.Moments = append(p.Moments, m)
		}
	}
	slices.SortStableFunc(p.Moments, func(a, b historyEntry) int { return b.latest().Compare(a.latest()) })
	return p, nil
}
