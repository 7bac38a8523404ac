package overview

import (
	"net/http"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/server/console/display"
	"github.com/surehook/surehook/internal/server/console/kit/charts"
	"github.com/surehook/surehook/internal/server/console/kit/session"
	"github.com/surehook/surehook/internal/server/console/kit/verdict"
	"github.com/surehook/surehook/internal/service/apitypes"
	"github.com/surehook/surehook/internal/service/history"
	"github.com/surehook/surehook/internal/service/paging"
	"github.com/surehook/surehook/internal/service/status"
)

// totals counts the endpoints by state, and the deliveries that have not succeeded.
type totals struct {
	Webhooks             status.EndpointStates
	Pending, DeadLetters int64
}

// Endpoints returns the total number of endpoints.
func (s totals) Endpoints() int64 {
	w := s.Webhooks
	return w.Healthy + w.Unproven + w.Degraded + w.Failing + w.Paused + w.Held + w.Disabled
}

// overviewPage is the data of the console's first page. It has only the verdict if Verdict.Deliveries is nil.
type overviewPage struct {
	Verdict   verdict.Card
	Guide     *guide // nil after the first delivery
	Standing  totals
	Window    charts.Window
	Chart     *charts.Attempts // nil: fetched after the page
	Attention []troubled
	Letters   []display.DeadLetter // the latest dead letters
}

// troubled is an endpoint that needs attention.
type troubled struct {
	status.TroubledEndpoint
	Endpoint *display.Endpoint
}

func show(v *session.Visit) error {
	current, err := session.Call(v, v.Service.Status.GetStatus, status.GetStatusRequest{})
	if err != nil {
		return err
	}
	p := overviewPage{Verdict: verdict.Card{Status: current}, Window: charts.WindowOf(v.Query("window"))}
	switch {
	case current.Deliveries != nil:
		err = p.load(v, current.Deliveries)
	case v.Portal(): // it shows no verdict
		err = surehook.Errorf(surehook.Unavailable, "The overview is unavailable. Try again shortly.")
	}
	if err != nil {
		return err
	}
	return v.Show("overview.html", p)
}

// load adds the sections below the verdict.
func (p *overviewPage) load(v *session.Visit, d *status.DeliverySummary) error {
	if err := p.loadTrouble(v, d); err != nil {
		return err
	}
	if guided(v) && d.Delay == nil && p.Standing.Endpoints() <= mostGuided {
		g, err := loadGuide(v)
		if err != nil {
			return err
		}
		if !g.Done {
			p.Guide = g
		}
	}
	if v.Query("chart") != "" { // without JavaScript
		c, err := charts.Load(v, "", p.Window)
		if err != nil {
			return err
		}
		p.Chart = &c
	}
	return nil
}

// loadTrouble adds the totals, the endpoints that need attention, and the latest failed deliveries.
func (p *overviewPage) loadTrouble(v *session.Visit, d *status.DeliverySummary) error {
	p.Standing = totals{Webhooks: d.Webhooks, Pending: d.Pending, DeadLetters: d.DeadLetters}
	if d.DeadLetters > 0 {
		l, err := display.ListDeadLetters(v, history.ListDeadLettersRequest{Listing: paging.Listing{Limit: 5}})
		if err != nil {
			return err
		}
		p.Letters = l.Items
	}
	found := display.EndpointsByID(v, apitypes.MapSlice(d.Attention, func(t status.TroubledEndpoint) string { return t.WebhookID })...)
	for _, t := range d.Attention {
		if e := found[t.WebhookID]; e != nil {
			p.Attention = append(p.Attention, troubled{t, e})
		}
	}
	return nil
}

func showVerdict(v *session.Visit) error {
	current, err := session.Call(v, v.Service.Status.GetStatus, status.GetStatusRequest{})
	if err != nil {
		return err
	}
	return v.Part("overview.html", "verdict", verdict.Card{Status: current})
}

// showTrouble refreshes the lists of an open overview.
func showTrouble(v *session.Visit) error {
	current, err := session.Call(v, v.Service.Status.GetStatus, status.GetStatusRequest{})
	if err != nil {
		return err
	}
	if current.Deliveries == nil {
		v.W.WriteHeader(http.StatusNoContent) // the page keeps its lists, and asks again
		return nil
	}
	p := overviewPage{Verdict: verdict.Card{Status: current}}
	if err := p.loadTrouble(v, current.Deliveries); err != nil {
		return err
	}
	return v.Part("overview.html", "trouble", p)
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
	ids := display.DeadLetterTenants(p.Letters)
	for _, t := range p.Attention {
		ids = append(ids, string(t.TenantID))
	}
	return ids
}
