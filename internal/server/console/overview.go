package console

import (
	"net/url"
	"strconv"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/service"
)

// standing is how endpoints do, and what waits.
type standing service.Overview

// Endpoints is how many there are.
func (s standing) Endpoints() int64 {
	return s.Webhooks.Healthy + s.Webhooks.Failing + s.Webhooks.Paused + s.Webhooks.Disabled
}

// overviewPage is what the first page shows.
type overviewPage struct {
	Problems []service.ServerProblem // only for the operator
	Standing standing
	Window   window
	Chart    *chartPart // nil: fetched after the page
	Failing  []endpoint // a few of those that fail, and then of those that are disabled
	Letters  []letter   // the latest
}

// shownFailing is how many of them there is room for; the numbers lead to all.
const shownFailing = 5

func (v *visit) overview() error {
	p := overviewPage{Window: windowOf(v.r.URL.Query().Get("window"))}
	counts, err := call(v, v.svc.GetOverview, service.GetOverviewRequest{})
	if err != nil {
		return err
	}
	p.Standing = standing(counts)
	if v.platform() {
		problems, err := call(v, v.svc.ListProblems, service.NoInput{})
		if err != nil {
			return err
		}
		p.Problems = problems.Items
	}
	if v.r.URL.Query().Get("chart") != "" { // without JavaScript
		c, err := v.sums("", p.Window)
		if err != nil {
			return err
		}
		p.Chart = &c
	}
	if p.Standing.DeadLetters > 0 {
		l, err := v.deadLetters(service.ListDeadLettersRequest{Listing: service.Listing{Limit: 5}})
		if err != nil {
			return err
		}
		p.Letters = l.Items
	}
	for _, state := range []string{"failing", "disabled"} {
		left := shownFailing - len(p.Failing)
		if left == 0 || p.Standing.Webhooks.Failing+p.Standing.Webhooks.Disabled == 0 {
			break
		}
		l, err := v.listEndpoints(service.ListWebhooksRequest{Listing: service.Listing{Limit: left}, State: state})
		if err != nil {
			return err
		}
		p.Failing = append(p.Failing, l.Items...)
	}
	return v.show("overview.html", p)
}

// window is a span of time that a chart can show.
type window struct {
	Name  string // in the URL
	Label string
	Span  time.Duration
	Step  time.Duration
}

var windows = []window{
	{"hour", "last hour", time.Hour, time.Minute},
	{"day", "last 24 hours", 24 * time.Hour, 30 * time.Minute},
	{"week", "last 7 days", 7 * 24 * time.Hour, 3 * time.Hour},
}

func windowOf(name string) window {
	for _, w := range windows {
		if w.Name == name {
			return w
		}
	}
	return windows[1]
}

// chartPart is a chart with what belongs to it.
type chartPart struct {
	Buckets []bucket
	Sum     bucket
	Latest  bucket // the latest step that had attempts: its latencies are the present ones
	Window  window
	Windows []window
	From    stamp  // where the sums begin
	More    bool   // older steps are still to be counted
	Path    string // of the part itself, for the other windows
	Page    string
	Every   string // after which it is drawn anew
}

// Empty tells that there was no attempt.
func (c chartPart) Empty() bool { return c.Sum.Attempts == 0 }

// Shown are the steps that had attempts, for the table.
func (c chartPart) Shown() []bucket {
	var out []bucket
	for _, b := range c.Buckets {
		if b.Attempts > 0 {
			out = append(out, b)
		}
	}
	return out
}

// patience is how long a page counts: what it hasn't by then, it fetches afterwards.
const patience = 40 // milliseconds

// stats sums the attempts of an endpoint, or of all if the ID is empty.
func (v *visit) stats(endpoint string, since, until time.Time, step time.Duration) (service.Stats, error) {
	window := service.StatsWindow{Since: since.UTC(), Until: until.UTC(), Step: int(step.Seconds()), Wait: patience}
	if endpoint == "" {
		return call(v, v.svc.GetStats, window)
	}
	return call(v, v.svc.GetWebhookStats, service.GetWebhookStatsRequest{ByWebhook: service.ByWebhook{ID: endpoint}, StatsWindow: window})
}

// sums reads a chart: of one endpoint, or of all.
func (v *visit) sums(endpoint string, w window) (chartPart, error) {
	until := v.now().Truncate(w.Step).Add(w.Step)
	page := "/"
	if endpoint != "" {
		page = "/endpoints/" + seg(endpoint)
	}
	since := until.Add(-w.Span)
	l, err := v.stats(endpoint, since, until, w.Step)
	c := chartPart{Buckets: l.Items, From: l.From, More: l.From.Time().After(since), Sum: totals(l.Items), Window: w, Windows: windows, Path: "/chart?endpoint=" + url.QueryEscape(endpoint), Page: page,
		Every: strconv.FormatInt(v.opt.Refresh.Milliseconds(), 10) + "ms"}
	for _, b := range l.Items {
		if b.Attempts > 0 {
			c.Latest = b
		}
	}
	for at := l.From.Time(); err == nil && at.After(since); { // the picture is of the whole window
		at = at.Add(-w.Step)
		c.Buckets = append([]bucket{{Start: stamp(at)}}, c.Buckets...)
	}
	return c, err
}

func (v *visit) chart() error {
	q := v.r.URL.Query()
	c, err := v.sums(q.Get("endpoint"), windowOf(q.Get("window")))
	if err != nil {
		return err
	}
	return v.part("overview.html", "chart", c)
}

var errNothing = surehook.Errorf(surehook.NotFound, "This page does not exist. Check the URL.")
