package overview

import (
	"github.com/surehook/surehook/internal/server/console/display"
	"github.com/surehook/surehook/internal/server/console/kit/charts"
	"github.com/surehook/surehook/internal/server/console/kit/session"
	"github.com/surehook/surehook/internal/service/apitypes"
	"github.com/surehook/surehook/internal/service/endpoints"
	"github.com/surehook/surehook/internal/service/history"
	"github.com/surehook/surehook/internal/service/paging"
	"github.com/surehook/surehook/internal/service/status"
)

// totals is how endpoints do, and what waits.
type totals status.Overview

// Endpoints returns the total number of endpoints.
func (s totals) Endpoints() int64 {
	return s.Webhooks.Healthy + s.Webhooks.Failing + s.Webhooks.Paused + s.Webhooks.Disabled
}

// overviewPage is the data of the console's first page.
type overviewPage struct {
	Problems []status.ServerProblem // only for the operator
	Standing totals
	Window   charts.Window
	Chart    *charts.Attempts     // nil: fetched after the page
	Failing  []display.Endpoint   // a few failing endpoints, followed by disabled ones
	Letters  []display.DeadLetter // the latest dead letters
}

// shownFailing is the number of failing endpoints that the page lists. The totals link to the full lists.
const shownFailing = 5

func show(v *session.Visit) error {
	p := overviewPage{Window: charts.WindowOf(v.R.URL.Query().Get("window"))}
	counts, err := session.Call(v, v.Service.Status.GetOverview, status.GetOverviewRequest{})
	if err != nil {
		return err
	}
	p.Standing = totals(counts)
	if v.Platform() {
		problems, err := session.Call(v, v.Service.Status.ListProblems, apitypes.NoInput{})
		if err != nil {
			return err
		}
		p.Problems = problems.Items
	}
	if v.R.URL.Query().Get("chart") != "" { // without JavaScript
		c, err := charts.Load(v, "", p.Window)
		if err != nil {
			return err
		}
		p.Chart = &c
	}
	if p.Standing.DeadLetters > 0 {
		l, err := display.ListDeadLetters(v, history.ListDeadLettersRequest{Listing: paging.Listing{Limit: 5}})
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
		l, err := display.ListEndpoints(v, endpoints.ListWebhooksRequest{Listing: paging.Listing{Limit: left}, State: state})
		if err != nil {
			return err
		}
		p.Failing = append(p.Failing, l.Items...)
	}
	return v.Show("overview.html", p)
}

func showChart(v *session.Visit) error {
	q := v.R.URL.Query()
	c, err := charts.Load(v, q.Get("endpoint"), charts.WindowOf(q.Get("window")))
	if err != nil {
		return err
	}
	return v.Part("overview.html", "chart", c)
}

// TenantIDs lists the tenants that the page names.
func (p overviewPage) TenantIDs() []string {
	return append(display.EndpointTenants(p.Failing), display.DeadLetterTenants(p.Letters)...)
}
