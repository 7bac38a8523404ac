// Package operation declares every use case's ID, permission, cost and limits. The use case
// and each route that calls it refer to the same value.
package operation

import (
	"slices"

	"github.com/surehook/surehook"
)

// Spec describes one use case.
type Spec struct {
	ID string // the operationId in the OpenAPI document
	Access
	// Cost is required. CostWith raises it for calls that set one of the named inputs.
	Cost     Cost
	CostWith map[string]Cost
	Outbound Outbound
	// MayBeEmpty names the inputs that this operation, unlike others, accepts empty.
	MayBeEmpty []string
	// RefusesEmptyText refuses an empty string even in inputs that other operations accept empty.
	RefusesEmptyText bool
	// RefusesNull is set where reading null as "none" would widen a deletion or a user's access.
	RefusesNull bool
}

// Access is who may call a use case.
type Access struct {
	AnyOf []string // permissions, of which one is enough
	Scope Scope
	// Capability, if set, admits an app token that has none of the permissions.
	Capability Capability
}

// PermReveal allows reading signing secrets back. No other permission includes it, and earlier
// releases refuse the name in keys and links, so only a credential that asks for it has it.
const PermReveal = "webhooks:reveal"

// Scope is the narrowest kind of key that may call a use case.
type Scope int

// The scopes, from the least to the most restrictive.
const (
	AnyScope Scope = iota
	PartnerScope
	PlatformScope
)

// Cost selects the resources that a call may use, and the budget that it waits for.
type Cost int

// The cost classes, from the cheapest to the most expensive.
const (
	undeclared Cost = iota
	// Publishing uses the reserved database connections, and never waits for a budget.
	Publishing
	// Change is a small write, or a call that waits for another system. It shares database
	// connections with lookups, but takes no turn, because it can be idle for a minute.
	Change
	// Lookup is a read that an index serves: one object, or one page.
	Lookup
	// Expensive is a call whose work grows with the stored data or with the caller's
	// expressions: a search, statistics, a replay or a preview.
	Expensive
	// Export is an Expensive call that returns the data of many events.
	Export
)

// CostOf returns the cost of a call that sets the given inputs.
func (s *Spec) CostOf(given []string) Cost {
	cost := s.Cost
	for _, input := range given {
		cost = max(cost, s.CostWith[input])
	}
	return cost
}

// searchesBy is the CostWith of a list whose filters examine rows that they do not return.
func searchesBy(filters ...string) map[string]Cost {
	costs := make(map[string]Cost, len(filters))
	for _, filter := range filters {
		costs[filter] = Expensive
	}
	return costs
}

// Outbound says which calls count against a limit because they send a request, resolve
// a name or run a program. The zero value counts none.
type Outbound struct {
	Limit   Limit
	Callers Callers
	Inputs  []string // if set, only calls with one of these inputs count
}

// Limit selects a rate limit for outbound calls.
type Limit int

// The outbound limits.
const (
	Unlimited Limit = iota
	Tests
	Lookups
)

// Callers selects whose calls an outbound limit counts.
type Callers int

// The groups of callers. Imports check and create endpoints in bulk, so some limits
// exempt the keys that run them.
const (
	AllCallers Callers = iota
	AllButAdmins
	TenantsOnly
	EndUsersOnly // app tokens and portal sessions
)

var (
	read           = Access{AnyOf: []string{surehook.PermRead}}
	readPartner    = Access{AnyOf: []string{surehook.PermRead}, Scope: PartnerScope}
	readPlatform   = Access{AnyOf: []string{surehook.PermRead}, Scope: PlatformScope}
	publish        = Access{AnyOf: []string{surehook.PermEventsWrite}}
	manage         = Access{AnyOf: []string{surehook.PermWebhooksManage}}
	managePlatform = Access{AnyOf: []string{surehook.PermWebhooksManage}, Scope: PlatformScope}
	pull           = Access{AnyOf: []string{surehook.PermEventsPull}}
	pullOrRead     = Access{AnyOf: []string{surehook.PermEventsPull, surehook.PermRead}}
	admin          = Access{AnyOf: []string{surehook.PermAdmin}, Scope: PlatformScope}
	createPortal   = Access{AnyOf: []string{surehook.PermAdmin, surehook.PermPortalCreate}, Scope: PlatformScope}
	writeCatalog   = Access{AnyOf: []string{surehook.PermAdmin, surehook.PermCatalogWrite}, Scope: PlatformScope}
	readCatalog    = Access{AnyOf: []string{surehook.PermRead, surehook.PermCatalogWrite}}

	lookup         = Outbound{Limit: Lookups}
	endpointLookup = Outbound{Limit: Lookups, Callers: TenantsOnly, Inputs: []string{"url", "oauth2.token_url", "destination.role_arn"}}
)

var declared []*Spec

func declare(spec Spec) *Spec {
	if spec.Cost == undeclared {
		panic("operation " + spec.ID + " must declare its Cost")
	}
	declared = append(declared, &spec)
	return &spec
}

// All returns every operation.
func All() []*Spec { return slices.Clone(declared) }
