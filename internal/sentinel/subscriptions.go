package sentinel

import (
	"context"
	"slices"
	"strconv"
	"strings"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/engine"
	"github.com/surehook/surehook/internal/core/wire/mcpevents"
)

// Offerer is a provider whose GitHub event types MCP clients can subscribe to.
type Offerer interface {
	TypeLister
	// Offers reports whether the provider is set up to produce events for a scope.
	Offers(ctx context.Context, tenant, partner string) (bool, error)
}

// Offer is an event type, and the provider that watches for it.
type Offer struct {
	EventType
	Provider string
}

// Offers returns the providers' types that a scope can subscribe to, by name. If only is
// not empty, it considers only that type. The first provider of a type wins.
func (s *Service) Offers(ctx context.Context, tenant, partner, only string) (map[string]Offer, error) {
	offers := map[string]Offer{}
	unwanted := func(t EventType) bool {
		if only != "" && t.Name != only {
			return true
		}
		return offers[t.Name].Provider != ""
	}
	for _, p := range s.providers.all {
		offerer, ok := p.(Offerer)
		if !ok {
			continue
		}
		types := slices.DeleteFunc(slices.Clone(offerer.EventTypes()), unwanted)
		if len(types) == 0 {
			continue
		}
		ready, err := offerer.Offers(ctx, tenant, partner)
		if err != nil {
			return nil, err
		}
		if !ready {
			continue
		}
		for _, t := range types {
			offers[t.Name] = Offer{EventType: t, Provider: p.Slug()}
		}
	}
	return offers, nil
}

// GitHubSubject returns the subject of a repository, or with a positive number, that of one of
// its pull requests or issues. It reports false unless repo is OWNER/NAME.
func GitHubSubject(repo string, number int) (string, bool) {
	owner, name, _ := strings.Cut(repo, "/")
	subject := "github:" + repo
	if number > 0 {
		subject += "#" + strconv.Itoa(number)
	}
	return subject, githubName(owner) && githubName(name)
}

// WatchFor starts a provider's watch for a subscription that is about to be stored, and records
// it in the sentinel. Call abandon if the sentinel is then not stored.
func (s *Service) WatchFor(ctx context.Context, provider string, ep *surehook.Endpoint) (abandon func(), err error) {
	p, err := s.providers.ByName(provider)
	if err != nil {
		return nil, err
	}
	in := engine.Sentinel{ID: ep.ID, Tenant: ep.Tenant, Partner: ep.Partner, Provider: p.Slug(), Match: ep.Sentinel.Match}
	if err := s.watch(ctx, p, &in); err != nil {
		return nil, err
	}
	ep.Sentinel.Provider = in.Provider
	ep.Sentinel.Watch = in.Watch
	ep.Sentinel.Plan = in.Plan
	return func() { s.abandon(in) }, nil
}

// SubscriptionView describes the MCP subscription that a sentinel serves.
type SubscriptionView struct {
	ID         string   `json:"id" doc:"The ID that the MCP client knows."`
	Event      string   `json:"event" doc:"The event type."`
	User       string   `json:"user,omitempty" doc:"The user of a forwarded call. Absent if an API key subscribed for itself."`
	Identities []string `json:"identities,omitempty" doc:"The identities whose events it gets. Absent for all."`
	Dialect    string   `json:"dialect" doc:"The revision of the protocol: sep-3415 or sketch."`
}

func viewSubscription(ep *surehook.Endpoint) *SubscriptionView {
	if !mcpevents.Is(ep) {
		return nil
	}
	s := mcpevents.Of(ep)
	return &SubscriptionView{ID: s.ID, Event: s.Event, User: s.Subscriber.User, Identities: ep.Identities, Dialect: string(s.Dialect)}
}
