package console

import (
	"net/http"
	"path"
	"slices"
)

// endpointTab is one tab of an endpoint's page.
type endpointTab struct {
	Name, Title string
	Anchors     []string // the IDs of its sections
	// Results are the forms, and the notes after forms, that lead to this tab.
	Results []string
}

var endpointTabs = []endpointTab{
	{Name: "overview", Title: "Overview", Anchors: []string{"attempts"}},
	{Name: "history", Title: "History", Anchors: []string{"history"}},
	{Name: "settings", Title: "Settings", Anchors: []string{"settings", "retries"}, Results: []string{"saved", "delete"}},
	{Name: "signing", Title: "Signing", Anchors: []string{"verify", "rotate"}, Results: []string{"secret", "rotate", "rotated", "revoke-previous", "revoked"}},
	{Name: "replay", Title: "Replay events", Anchors: []string{"replay"}, Results: []string{"replay"}},
}

// chooseTab lists the tabs that apply to the endpoint and the session, and selects one.
func (p *endpointPage) chooseTab(v *visit) {
	result := v.query("done")
	if v.r.Method == http.MethodPost {
		result = path.Base(v.r.URL.Path)
	}
	if result == "endpoints" && !p.Endpoint.Pulled() { // just created; an inbox's overview shows how to pull
		result = "saved"
	}
	if p.Saved {
		result = "saved"
	}
	p.Tab = endpointTabs[0].Name
	for _, tab := range endpointTabs {
		if tab.Name == "signing" && p.Endpoint.Pulled() {
			continue
		}
		if tab.Name == "replay" && !(view{Key: v.key}).Manage() {
			continue
		}
		p.Tabs = append(p.Tabs, tab)
		if tab.Name == v.query("tab") || slices.Contains(tab.Results, result) {
			p.Tab = tab.Name
		}
	}
}

// loadTab loads only the data that the selected tab shows.
func (p *endpointPage) loadTab(v *visit) (err error) {
	switch p.Tab {
	case "overview":
		return p.loadOverview(v)
	case "history":
		p.History, err = v.historyOf(p.Endpoint.ID)
	case "settings":
		p.Policies = v.savedPolicies(p.Endpoint)
	case "replay":
		p.Since, err = v.missingSince(p.Endpoint)
	}
	return err
}

func (p *endpointPage) loadOverview(v *visit) (err error) {
	if p.Pending, err = call(v, v.svc.CountPending, p.Endpoint.ref()); err != nil {
		return err
	}
	if err := p.filterAttempts(v); err != nil {
		return err
	}
	if err := p.pulled(v); err != nil {
		return err
	}
	if err := p.loadSkipped(v); err != nil {
		return err
	}
	p.latest(v)
	if v.query("chart") == "" {
		return nil
	}
	chart, err := v.sums(p.Endpoint.ID, windowOf(v.query("window")))
	p.Chart = &chart
	return err
}

// ReplayLink returns the path of the form that delivers the attempt's event again.
func (a attempt) ReplayLink() string {
	return "/events/" + seg(a.EventID) + "/replay" + tenantQuery(a.TenantID)
}
