package agents

import (
	"fmt"
	"slices"
	"strings"
	"unicode"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/engineparts"
	"github.com/surehook/surehook/internal/core/event/accept"
	"github.com/surehook/surehook/internal/core/wire/mcpevents"
	"github.com/surehook/surehook/internal/service/access"
	"github.com/surehook/surehook/internal/service/catalog"
)

// This file decides which events an MCP subscriber may get. Listing, subscribing and the later
// checks of access all ask here.

// MCPAccess is what a forwarder allows its user.
type MCPAccess struct {
	Types           []string `json:"types,omitempty" maxItems:"1000" doc:"Limits the user to these event types: names, or prefixes such as order.*."`
	Subjects        []string `json:"subjects,omitempty" maxItems:"50" doc:"Limits the user to events about these subjects. A trailing * matches a prefix."`
	Identities      []string `json:"identities,omitempty" maxItems:"50" doc:"Limits the user to events of these identities."`
	RestrictedTypes []string `json:"restricted_types,omitempty" maxItems:"1000" doc:"The exact names of types with a required permission or a feature flag that the user may get. The API key must have access to them."`
}

func (a MCPAccess) check() error {
	var invalid accept.FieldErrors
	each := func(field string, values []string, valid func(string) bool, rule string) {
		for i, value := range values {
			if !valid(value) {
				invalid.Refuse(fmt.Sprintf("%s[%d]", field, i), rule)
			}
		}
	}
	each("types", a.Types, accept.ValidTypePattern, "must be an event type, or a prefix such as order.*")
	each("subjects", a.Subjects, validSubject, subjectRule)
	each("identities", a.Identities, validIdentity, identityRule)
	each("restricted_types", a.RestrictedTypes, accept.ValidType, "must be the exact name of an event type")
	return invalid.Err()
}

// narrow returns the subjects and identities of a subscription: those that its arguments
// select, and otherwise all that the user may see.
func (a MCPAccess) narrow(asked selection) (subjects, identities []string, err error) {
	subjects = distinct(a.Subjects)
	if len(subjects) == 0 {
		subjects = []string{mcpevents.AnySubject}
	}
	if asked.subject != "" {
		if !a.allowsSubject(asked.subject) {
			return nil, nil, errSubjectForbidden
		}
		subjects = []string{asked.subject}
	}
	if asked.identity == "" {
		return subjects, distinct(a.Identities), nil
	}
	if !accept.MatchesIdentity(a.Identities, asked.identity) {
		return nil, nil, mcpevents.Forbidden("you do not have access to this identity")
	}
	return subjects, []string{asked.identity}, nil
}

// distinct sorts a list, so that its order does not make a renewal a change.
func distinct(values []string) []string { return slices.Compact(slices.Sorted(slices.Values(values))) }

var errSubjectForbidden = mcpevents.Forbidden("you do not have access to this subject")

func (a MCPAccess) allowsSubject(asked string) bool {
	return len(a.Subjects) == 0 || slices.ContainsFunc(a.Subjects, func(allowed string) bool { return coversSubject(allowed, asked) })
}

// coversSubject reports whether the pattern allowed matches every subject that the pattern asked matches.
func coversSubject(allowed, asked string) bool {
	stem, isPrefix := strings.CutSuffix(asked, "*")
	if isPrefix && !strings.HasSuffix(allowed, "*") {
		return false
	}
	return surehook.Clause{Subject: allowed}.MatchesSubject(stem)
}

// subscriber is the caller of an MCP Events method.
type subscriber struct {
	mcpevents.Subscriber
	caller *access.Principal // nil outside a call
	rights access.Rights     // of the API key, which a forwarded call never exceeds
	access MCPAccess
}

func keySubscriber(c *access.Principal) subscriber {
	return subscriber{Subscriber: mcpevents.Subscriber{Tenant: c.Tenant(), Partner: c.Partner(), Key: c.Key.ID}, caller: c, rights: c}
}

func userSubscriber(c *access.Principal, user MCPUser) (subscriber, error) {
	if !validIdentity(user.TenantID) {
		return subscriber{}, surehook.Invalid("tenant_id", identityRule)
	}
	if strings.ContainsFunc(user.User, unicode.IsControl) {
		return subscriber{}, surehook.Invalid("user", "must not contain control characters")
	}
	tenant, err := c.Scope(user.TenantID)
	return subscriber{Subscriber: mcpevents.Subscriber{Tenant: tenant, User: user.User, Key: c.Key.ID}, caller: c, rights: c}, err
}

func (who subscriber) forwarded() bool { return who.User != "" }

func (who subscriber) actor() engineparts.Actor { return engineparts.Actor(who.caller.Actor()) }

// account returns whose limits the call counts against.
func (who subscriber) account() access.Account {
	if who.forwarded() {
		return access.Account{Tenant: who.Tenant}
	}
	return who.caller.Account()
}

// mayGet reports whether the subscriber may get the events of a type. A provider's type need
// not be in the catalog, but if it is, the catalog's restrictions apply.
func (who subscriber) mayGet(types mcpCatalog, name string, provided bool) bool {
	if len(who.access.Types) > 0 && !accept.MatchesType(who.access.Types, name) {
		return false
	}
	if provided && len(who.access.Identities) > 0 {
		return false // its events have no identity
	}
	t := types.byName[name]
	if t == nil {
		return provided
	}
	if who.Tenant != "" || who.Partner != "" {
		t = types.snapshot.Redacted(t) // a wholly private type appears as archived
	}
	attributes := catalog.AttributesOf(t)
	switch {
	case attributes.Archived, accept.ReservedType(name):
		return false
	case !who.rights.SeesType(t), !who.rights.MayReceive(t):
		return false
	case t.Requires == "" && len(attributes.FeatureFlags) == 0:
		return true
	}
	return !who.forwarded() || slices.Contains(who.access.RestrictedTypes, name)
}
