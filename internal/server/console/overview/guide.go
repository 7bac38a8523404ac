package overview

import (
	"fmt"
	"hash/crc32"
	"net/http"
	"slices"
	"strconv"

	"github.com/surehook/surehook/internal/server/console/display"
	"github.com/surehook/surehook/internal/server/console/kit/session"
	"github.com/surehook/surehook/internal/service/endpoints"
	"github.com/surehook/surehook/internal/service/history"
	"github.com/surehook/surehook/internal/service/operation"
	"github.com/surehook/surehook/internal/service/paging"
)

// mostGuided is the number of endpoints above which an installation needs no guide.
const mostGuided = 20

// guide leads from an empty store to the first delivered event.
type guide struct {
	commands
	Endpoint *display.Endpoint // the one that the steps are about; nil before the first step
	Event    *display.Event    // the newest event; nil if there is none
	Done     bool              // an event has been delivered
	// Refusal says why the SSRF guard refuses the suggested local receiver, if it is known to.
	Refusal string
}

// guided reports whether a session could follow the guide. A partner's key would first need a tenant of its own.
func guided(v *session.Visit) bool {
	return !v.Portal() && v.Key.Partner == "" && v.Allowed(operation.CreateWebhook)
}

// loadGuide reads how far the user has come.
func loadGuide(v *session.Visit) (*guide, error) {
	list, err := display.ListEndpoints(v, endpoints.ListWebhooksRequest{Listing: paging.Listing{Limit: mostGuided}})
	if err != nil {
		return nil, err
	}
	g := &guide{Endpoint: chooseEndpoint(list.Items)}
	g.Done = list.Next != "" || slices.ContainsFunc(list.Items, hasReceived)
	events, err := session.Call(v, v.Service.History.ListEvents, history.ListEventsRequest{Listing: paging.Listing{Limit: mostGuided}})
	if err != nil {
		return nil, err
	}
	for _, e := range events.Items {
		if event := display.Event(e); !event.IsTest() {
			g.Event = &event
			break
		}
	}
	if g.Done {
		return g, nil
	}
	if g.commands, err = commandsFor(v, g.Endpoint); err != nil {
		return nil, err
	}
	if g.Endpoint != nil || !v.Admin() { // other keys have a limit on such checks
		return g, nil
	}
	check, err := session.Call(v, v.Service.Endpoints.CheckURL, endpoints.CheckURLInput{URL: g.Receiver})
	g.Refusal = check.Reason
	return g, err
}

// hasReceived counts an inbox too, because its events need no receiver.
func hasReceived(e display.Endpoint) bool { return e.Pulled() || !e.LastSuccessAt.IsZero() }

// chooseEndpoint returns the newest endpoint that the guide's event would reach. Otherwise it returns
// one that the user only has to enable or resume, or nil.
func chooseEndpoint(list []display.Endpoint) *display.Endpoint {
	list = slices.DeleteFunc(slices.Clone(list), func(e display.Endpoint) bool {
		return e.PartnerID != "" || e.Filter != "" || len(e.IdentityIDs) > 0 || len(publishableTypes(e)) == 0
	})
	if len(list) == 0 {
		return nil
	}
	return &list[max(slices.IndexFunc(list, display.Endpoint.Active), 0)]
}

// Version changes with the guide's content.
func (g guide) Version() string {
	state := fmt.Sprint(g.commands, g.Refusal, g.Done)
	if e := g.Endpoint; e != nil {
		state += fmt.Sprint(e.ID, e.State(), e.LastError)
	}
	if e := g.Event; e != nil {
		state += fmt.Sprint(e.ID, e.Fate())
	}
	return strconv.FormatUint(uint64(crc32.ChecksumIEEE([]byte(state))), 36)
}

// refreshGuide replaces the guide only if it has changed, so that a command stays selected.
func refreshGuide(v *session.Visit) error {
	if !guided(v) {
		return session.ErrNoPage
	}
	g, err := loadGuide(v)
	if err != nil {
		return err
	}
	if g.Version() == v.Query("seen") {
		v.W.WriteHeader(http.StatusNoContent)
		return nil
	}
	v.W.Header().Set("HX-Trigger", "progress") // the verdict refreshes too
	return v.Part("overview.html", "guide", g)
}
