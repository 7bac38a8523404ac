package eventtypes

import (
	"net/url"
	"slices"

	"github.com/surehook/surehook/internal/core/event/accept"
	"github.com/surehook/surehook/internal/core/event/svixid"
	"github.com/surehook/surehook/internal/core/wire/profiles"
	"github.com/surehook/surehook/internal/server/console/display"
	"github.com/surehook/surehook/internal/server/console/kit/session"
	"github.com/surehook/surehook/internal/server/typepage"
	"github.com/surehook/surehook/internal/service/endpoints"
	"github.com/surehook/surehook/internal/service/paging"
	"github.com/surehook/surehook/profile"
)

const (
	// endpointParameter names the endpoint whose format a page shows.
	endpointParameter = "endpoint"
	// maxCompared is how many of a tenant's endpoints are searched for different formats.
	maxCompared = 200
)

// formats says whose requests a type's page describes.
type formats struct {
	Shown  *display.Endpoint  // nil: those of new endpoints
	Others []display.Endpoint // one endpoint for each further format
}

// formatsOf chooses among the formats of a tenant's own endpoints, because those can differ
// from the default. It prefers the endpoint in the query, and then one that receives the type.
func formatsOf(v *session.Visit, eventType string) (formats, error) {
	var f formats
	if v.Key.Tenant == "" {
		return f, nil
	}
	l, err := display.ListEndpoints(v, endpoints.ListWebhooksRequest{Listing: paging.Listing{Limit: maxCompared}})
	if err != nil {
		return f, err
	}
	rank := func(e display.Endpoint) int {
		switch {
		case e.ID == v.Query(endpointParameter):
			return 0
		case accept.MatchesType(e.EventTypes, eventType):
			return 1
		}
		return 2
	}
	slices.SortStableFunc(l.Items, func(a, b display.Endpoint) int { return rank(a) - rank(b) })
	seen := map[[2]string]bool{}
	for _, listed := range l.Items {
		format := [2]string{listed.Profile, listed.Envelope}
		if listed.Pulled() || listed.Destination != nil || seen[format] {
			continue
		}
		seen[format] = true
		if f.Shown != nil {
			f.Others = append(f.Others, listed)
			continue
		}
		e, err := display.GetEndpoint(v, listed.ID) // with its profile's definition
		if err != nil {
			return f, err
		}
		if !e.ProfileMissing() {
			f.Shown = &e
		}
	}
	return f, nil
}

// query keeps the shown format in the page's own links.
func (f formats) query() string {
	if len(f.Others) == 0 {
		return ""
	}
	return "?" + url.Values{endpointParameter: {f.Shown.ID}}.Encode()
}

func (f formats) sender(v *session.Visit) (s typepage.Sender, err error) {
	switch {
	case f.Shown != nil:
		s = f.Shown.Sender(v.Service.Profiles)
		s.Transformed = false // the page documents the type's own data
	case svixid.Valid(svixid.App, v.Key.Tenant):
		s.Profile = profiles.New(profile.Svix.Name, nil)
	default:
		s.Profile, err = v.Service.Profiles.DefaultProfile(v.R.Context())
	}
	s.Examples = v.Service.Profiles
	s.Addresses = v.Settings.SourceAddresses
	return s, err
}
