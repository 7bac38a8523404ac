package mcpevents

import (
	"crypto/sha256"
	"encoding/hex"
	"slices"
	"strconv"
	"strings"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/event/accept"
)

// A subscription's profile is named after its dialect. No custom profile's name has a colon.
const (
	profilePrefix = "mcp:"
	ProfileSEP    = profilePrefix + string(SEP)
	ProfileSketch = profilePrefix + string(Sketch)
)

// Envelope is {eventId, name, timestamp, data, cursor}, with the event's own data.
const Envelope surehook.Envelope = "mcp"

// AnySubject is the clause of a subscription that also matches events without subjects.
const AnySubject = "*"

// IsProfile reports whether a profile is that of subscriptions.
func IsProfile(name string) bool { return name == ProfileSEP || name == ProfileSketch }

// Is reports whether an endpoint belongs to a subscription.
func Is(e *surehook.Endpoint) bool { return e.Sentinel != nil && IsProfile(e.Profile) }

// Permits reports whether a subscriber may get an event of its scope. The endpoint's Subjects
// are the forwarder's limit, which stays in place when a rename rewrites the sentinel's clauses.
func Permits(e *surehook.Endpoint, ev *surehook.Event) bool {
	if !slices.Contains(e.EventTypes, ev.Type) || !accept.MatchesIdentity(e.Identities, ev.Identity) {
		return false
	}
	return len(e.Subjects) == 0 || slices.ContainsFunc(e.Subjects, func(pattern string) bool { return HasSubject(ev, pattern) })
}

// HasSubject reports whether an event matches a subject, a prefix or AnySubject.
func HasSubject(ev *surehook.Event, pattern string) bool {
	return pattern == AnySubject || slices.ContainsFunc(ev.Subjects, surehook.Clause{Subject: pattern}.MatchesSubject)
}

// Subscriber is the protocol's principal: an API key, or a tenant's user whose calls a key forwards.
type Subscriber struct {
	Tenant, Partner string // the scope of its subscriptions
	User            string // empty if the key subscribes for itself
	Key             string // the ID of the API key that last created or renewed a subscription
}

// ID identifies the subscriber. A user's ID does not depend on the key, so that a forwarder can replace its key.
func (s Subscriber) ID() string {
	if s.User == "" {
		return digest(s.Key)[:24]
	}
	return digest(s.Tenant, s.User)[:24]
}

// IDRange returns the exclusive bounds of the subscriber's subscription IDs, so that the index
// of uids can list them. The last letters keep the order independent of a database's collation.
func (s Subscriber) IDRange() (after, before string) {
	stem := "sub_" + s.ID()
	return stem + "p", stem + "q"
}

// SubscriptionID derives a subscription's ID from a canonical URL and canonical arguments.
// Renewals find their subscription by it, so the formula must never change.
func (s Subscriber) SubscriptionID(url, event, arguments string) string {
	prefix, _ := s.IDRange()
	return prefix + digest(url, event, arguments)[:24]
}

// MessageID returns the SEP's webhook-id of an event at one sentinel. The sentinel's random ID
// makes it unpredictable, and all inputs survive a move to another store.
func MessageID(sentinel string, ev *surehook.Event) string {
	return "msg_" + digest(sentinel, ev.Tenant, ev.ID, strconv.FormatInt(ev.OccurredAt.UnixMilli(), 10))[:32]
}

func digest(parts ...string) string {
	var text []byte
	for _, part := range parts {
		text = strconv.AppendInt(text, int64(len(part)), 10)
		text = append(text, ':')
		text = append(text, part...)
	}
	sum := sha256.Sum256(text)
	return hex.EncodeToString(sum[:])
}

// Subscription is what a sentinel's endpoint stores about a subscription, besides its
// clauses, Subjects and Identities.
type Subscription struct {
	Subscriber Subscriber
	ID         string
	Dialect    Dialect
	Event      string
	Granted    bool // the forwarder named the type among the restricted ones
	Provided   bool // the type is a provider's, and need not be in the catalog

	SchemaRevision string // the type's when the subscription was created
}

// Of reads the subscription of an endpoint for which Is holds.
func Of(e *surehook.Endpoint) Subscription {
	return Subscription{
		Subscriber: Subscriber{Tenant: e.Tenant, Partner: e.Partner, User: e.Sentinel.Group, Key: e.Metadata["key_id"]},
		ID:         e.UID,
		Dialect:    Dialect(strings.TrimPrefix(e.Profile, profilePrefix)),
		Event:      e.Sentinel.Label,
		Granted:    e.Metadata["granted"] == "true",
		Provided:   e.Metadata["provided"] == "true",

		SchemaRevision: e.Metadata["schema_revision"],
	}
}

// StoreIn is the inverse of Of, for a sentinel's endpoint in the subscriber's scope.
func (s Subscription) StoreIn(e *surehook.Endpoint) {
	e.Sentinel.Group = s.Subscriber.User
	e.Sentinel.Label = s.Event
	e.UID = s.ID
	e.Profile = profilePrefix + string(s.Dialect)
	e.EventTypes = []string{s.Event}
	e.Metadata = map[string]string{"key_id": s.Subscriber.Key}
	if s.Granted {
		e.Metadata["granted"] = "true"
	}
	if s.Provided {
		e.Metadata["provided"] = "true"
	}
	if s.SchemaRevision != "" {
		e.Metadata["schema_revision"] = s.SchemaRevision
	}
}
