package search

import (
	"errors"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/surehook/surehook/internal/server/console/display"
	"github.com/surehook/surehook/internal/server/console/kit/forms"
	"github.com/surehook/surehook/internal/server/console/kit/session"
	"github.com/surehook/surehook/internal/server/console/kit/tables"
	"github.com/surehook/surehook/internal/service/endpoints"
	"github.com/surehook/surehook/internal/service/history"
	"github.com/surehook/surehook/internal/service/paging"
	"github.com/surehook/surehook/internal/service/tenants"
)

const (
	// searchRows is how many results of each kind the search page shows.
	searchRows = 10
	// rankedMatches is how many of the newest matches in event data compete for those rows.
	rankedMatches = 100
	// maxSearchText is the longest text that lists can be searched for. An event's ID may be longer.
	maxSearchText = 200
	// maxSearchTenants is how many tenants' events a search reads, if its first words name tenants.
	maxSearchTenants = 3
	// maxNameWords is how many of the first words may be a tenant's name.
	maxNameWords = 8
	// maxCandidates is how many tenants the page offers if those words match more.
	maxCandidates = 50
)

// searchPage has the first results of each kind.
type searchPage struct {
	Text      string
	Problem   string
	Tenants   paging.List[tenants.TenantView]
	NoRecord  paging.List[string] // tenants that have endpoints but are not registered
	Endpoints paging.List[display.EndpointRow]
	ByID      []display.Event
	MoreByID  bool
	InData    []dataMatches
	// Candidates is set if the first words match too many tenants to search the events of each.
	Candidates *tenantCandidates
	Elsewhere  *display.Elsewhere
	Refused    []display.Refused // set if no event was found
}

// dataMatches is the first page of events that contain a text.
type dataMatches struct {
	paging.List[display.Event]
	Text   string
	Tenant *tenants.TenantView // nil: all tenants
	Cut    bool                // more matches were found than are shown
}

// Link returns the path of the same search in the list of events.
func (m dataMatches) Link() string { return "/events?" + m.query().Encode() }

// Older returns the path that continues the search.
func (m dataMatches) Older() string { return "/events" + tables.More(m.query(), m.Next) }

func (m dataMatches) query() url.Values {
	q := url.Values{"search": {m.Text}}
	if m.Tenant != nil {
		q.Set("tenant_id", m.Tenant.ID)
	}
	return q
}

// Empty reports that the search is complete and found nothing.
func (p searchPage) Empty() bool {
	return !p.Named() && len(p.InData) == 0 && p.Candidates == nil && p.Elsewhere == nil && !p.MoreTenants()
}

// Named reports that the text names a tenant, an endpoint or an event. The page then
// only links to the search in event data, which is much slower.
func (p searchPage) Named() bool {
	return len(p.Tenants.Items)+len(p.NoRecord.Items)+len(p.Endpoints.Items)+len(p.ByID) > 0
}

// MoreTenants reports that other tenants may match too.
func (p searchPage) MoreTenants() bool { return p.Tenants.Next != "" || p.NoRecord.Next != "" }

// events returns all the events on the page.
func (p searchPage) events() []display.Event {
	all := slices.Clone(p.ByID)
	for _, matches := range p.InData {
		all = append(all, matches.Items...)
	}
	return all
}

func show(v *session.Visit) error {
	p := searchPage{Text: strings.TrimSpace(v.Query("q"))}
	if p.Text == "" {
		return v.Show("search.html", p)
	}
	err := p.fill(v)
	if refused, ok := errors.AsType[*forms.Problem](err); ok && refused.Status == http.StatusBadRequest {
		p.Problem = "This text cannot be searched: " + refusalCause(refused) + "."
		return v.ShowAs(refused.Status, "search.html", p)
	}
	if err != nil {
		return err
	}
	return v.Show("search.html", p)
}

// refusalCause leaves out the name of the service's field, which the search box does not have.
func refusalCause(refused *forms.Problem) string {
	if len(refused.Errors) == 0 {
		return refused.Detail
	}
	return "it " + refused.Errors[0].Message
}

func (p *searchPage) fill(v *session.Visit) (err error) {
	if p.ByID, p.MoreByID, err = display.FindEvents(v, p.Text, ""); err != nil {
		return err
	}
	if len(p.ByID) > 0 && utf8.RuneCountInString(p.Text) > maxSearchText {
		return nil
	}
	if p.Endpoints, err = display.ListEndpointRows(v, endpoints.ListWebhooksRequest{Listing: paging.Listing{Limit: searchRows}, Search: p.Text}); err != nil {
		return err
	}
	if p.Tenants, err = searchTenants(v, p.Text, searchRows); err != nil {
		return err
	}
	if v.Platform() {
		if p.NoRecord, err = session.Call(v, v.Service.Tenants.ListUnregisteredTenants, tenants.UnregisteredTenantsRequest{Search: p.Text, Limit: searchRows}); err != nil {
			return err
		}
	}
	if p.Named() {
		return nil
	}
	if err := p.searchData(v); err != nil {
		return err
	}
	if len(p.events()) == 0 {
		words := strings.Fields(p.Text)
		p.Refused, err = display.SearchRefused(v, words[len(words)-1]) // the other words may be a tenant's name
	}
	return err
}

// searchTenants finds none for a tenant's own session, which may not list tenants.
func searchTenants(v *session.Visit, text string, limit int) (paging.List[tenants.TenantView], error) {
	if v.Key.Tenant != "" {
		return paging.List[tenants.TenantView]{}, nil
	}
	return session.Call(v, v.Service.Tenants.ListTenants, tenants.ListTenantsRequest{Listing: paging.Listing{Limit: limit}, Search: text})
}

// searchData searches events for the text. It also reads "Blue Yonder Air order A-17" as a
// search for the last word in the events of the tenants that the first words name.
func (p *searchPage) searchData(v *session.Visit) error {
	var c tenantCandidates
	var err error
	if words := strings.Fields(p.Text); len(words) > 1 {
		if c, err = findCandidates(v, words); err != nil {
			return err
		}
		if len(c.Items) > maxSearchTenants || c.Next != "" {
			p.Candidates = &c
		}
		for _, tenant := range c.searched() {
			byID, _, err := display.FindEvents(v, c.Text, tenant.ID)
			if err != nil {
				return err
			}
			p.ByID = append(p.ByID, byID...)
			if err := p.addMatches(v, dataMatches{Text: c.Text, Tenant: &tenant}); err != nil {
				return err
			}
		}
	}
	if err := p.addMatches(v, dataMatches{Text: p.Text}); err != nil {
		return err
	}
	if p.foundNothingFor(c) {
		p.Elsewhere, err = display.SearchElsewhere(v, c.Name, c.Text)
	}
	return err
}

// foundNothingFor reports whether all the tenants that the first words name were searched in vain.
func (p searchPage) foundNothingFor(c tenantCandidates) bool {
	return len(c.Items) > 0 && p.Candidates == nil && len(p.events()) == 0
}

// addMatches runs a search, and keeps it unless it is complete and found nothing.
func (p *searchPage) addMatches(v *session.Visit, m dataMatches) (err error) {
	in := history.ListEventsRequest{Listing: paging.Listing{Limit: rankedMatches}, Search: m.Text, TenantID: m.query().Get("tenant_id")}
	if m.List, err = display.ListEvents(v, in); err != nil {
		return err
	}
	m.Cut = len(m.Items) > searchRows
	m.Items = m.Items[:min(len(m.Items), searchRows)]
	if len(m.Items) > 0 || m.Next != "" {
		p.InData = append(p.InData, m)
	}
	return nil
}

// TenantIDs lists the tenants that the page names.
func (p searchPage) TenantIDs() []string {
	return slices.Concat(display.RowTenants(p.Endpoints.Items), display.EventTenants(p.events()), p.Elsewhere.TenantIDs())
}
