package charts

import (
	"net/url"
	"strconv"
	"time"

	"github.com/surehook/surehook/internal/server/console/kit/format"
	"github.com/surehook/surehook/internal/server/console/kit/session"
	"github.com/surehook/surehook/internal/service/apitypes"
	"github.com/surehook/surehook/internal/service/status"
)

// Window is a span of time that a chart can show.
type Window struct {
	Name  string // in the URL
	Label string
	Span  time.Duration
	Step  time.Duration
}

var windows = []Window{
	{"hour", "last hour", time.Hour, time.Minute},
	{"day", "last 24 hours", 24 * time.Hour, 30 * time.Minute},
	{"week", "last 7 days", 7 * 24 * time.Hour, 3 * time.Hour},
}

// WindowOf returns the window with a name, or the last 24 hours.
func WindowOf(name string) Window {
	for _, w := range windows {
		if w.Name == name {
			return w
		}
	}
	return windows[1]
}

// patience is how long a page spends counting attempts. It fetches the remaining counts after it has loaded.
const patience = 40 // milliseconds

// Stats sums the attempts of an endpoint, or of all if the ID is empty.
func Stats(v *session.Visit, endpoint string, since, until time.Time, step time.Duration) (status.Stats, error) {
	window := status.StatsWindow{Since: since.UTC(), Until: until.UTC(), Step: int(step.Seconds()), Wait: patience}
	if endpoint == "" {
		return session.Call(v, v.Service.Status.GetStats, status.GetStatsRequest{StatsWindow: window})
	}
	return session.Call(v, v.Service.Status.GetWebhookStats, status.GetWebhookStatsRequest{ByWebhook: apitypes.ByWebhook{ID: endpoint}, StatsWindow: window})
}

// Load reads a chart: of one endpoint, or of all.
func Load(v *session.Visit, endpoint string, w Window) (Attempts, error) {
	until := v.Now().Truncate(w.Step).Add(w.Step)
	page := "/"
	if endpoint != "" {
		page = "/endpoints/" + format.Segment(endpoint)
	}
	since := until.Add(-w.Span)
	l, err := Stats(v, endpoint, since, until, w.Step)
	c := Attempts{Buckets: l.Items, From: l.From, More: l.From.Time().After(since), Sum: Totals(l.Items), Window: w, Windows: windows, Path: "/chart?endpoint=" + url.QueryEscape(endpoint), Page: page,
		Every: strconv.FormatInt(v.Settings.Refresh.Milliseconds(), 10) + "ms"}
	for _, b := range l.Items {
		if b.Attempts > 0 {
			c.Latest = b
		}
	}
	for at := l.From.Time(); err == nil && at.After(since); { // pad the chart to the whole window
		at = at.Add(-w.Step)
		c.Buckets = append([]Bucket{{Start: format.Time(at)}}, c.Buckets...)
	}
	return c, err
}
