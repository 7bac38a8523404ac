package client

import (
	"context"
	"iter"
	"net/http"
	"time"

	"github.com/surehook/surehook"
)

// ComparisonInput holds up to 1,000 requests of another sender, and up to 4 MiB as JSON.
// Without WebhookID or UID, each request's endpoint is found by its headers or its URL.
type ComparisonInput struct {
	Requests      []RecordedRequest           `json:"requests"`
	Profile       *surehook.ProfileDefinition `json:"profile,omitempty"` // a draft; nil selects each endpoint's own profile
	WebhookID     string                      `json:"webhook_id,omitempty"`
	TenantID      string                      `json:"tenant_id,omitempty"`
	UID           string                      `json:"uid,omitempty"`
	EventHeaders  []string                    `json:"event_headers,omitempty"`  // the application will publish these with its events
	IgnoreHeaders []string                    `json:"ignore_headers,omitempty"` // not compared, unless they have a signature or the secret

	BuiltInProfile string `json:"built_in_profile,omitempty"` // a name, in place of Profile
	AcceptUnsigned bool   `json:"accept_unsigned,omitempty"`  // a request whose signatures are all empty or absent can match
	TypeField      string `json:"type_field,omitempty"`       // the body's field with the event's type, such as meta.event
	EventType      string `json:"event_type,omitempty"`       // of the requests that state none
}

// RecordedRequest is a request that another sender made.
type RecordedRequest struct {
	Time    time.Time        `json:"time"` // of its arrival
	Method  string           `json:"method"`
	Host    string           `json:"host,omitempty"`
	Target  string           `json:"target"` // the path and the query, as in the request line
	Headers []RecordedHeader `json:"headers,omitempty"`
	Body    []byte           `json:"body_base64,omitempty"` // up to 2 MiB
}

// RecordedHeader is a header of a RecordedRequest.
type RecordedHeader struct {
	Name  string `json:"name"`
	Value string `json:"value"`
}

// Comparison is the result for one RecordedRequest.
type Comparison struct {
	Matches     bool                `json:"matches"`
	WebhookID   string              `json:"webhook_id,omitempty"` // empty if no endpoint or several match
	TenantID    string              `json:"tenant_id,omitempty"`
	UID         string              `json:"uid,omitempty"`
	FoundBy     string              `json:"found_by,omitempty"` // what identified the endpoint
	Differences []RequestDifference `json:"differences,omitempty"`
	Notes       []string            `json:"notes,omitempty"` // what could not be compared, or deserves a check

	Ready         bool       `json:"ready"` // it matches, and has no obstacles
	Obstacles     []Obstacle `json:"obstacles,omitempty"`
	EventType     string     `json:"event_type,omitempty"`
	EventTenantID string     `json:"event_tenant_id,omitempty"` // named by the input or the request's headers
	AlsoProves    []string   `json:"also_proves,omitempty"`     // the IDs of further endpoints that would send it to the same URL
	// Postponed means that several endpoints match, and that the call has reached its limit of
	// secrets to try. Send the request again. The first request of a call is never postponed.
	Postponed bool `json:"postponed,omitempty"`
}

// Obstacle is a reason why an endpoint may lose events after a switch from another sender.
type Obstacle struct {
	// Kind is state, profile, secret, type, publish, subscription, filter or unchecked.
	Kind    string `json:"kind"`
	Message string `json:"message"`
	Hint    string `json:"hint,omitempty"`
}

// ComparedEndpoint is the part of an endpoint's readiness that needs no recorded request.
type ComparedEndpoint struct {
	WebhookID    string     `json:"webhook_id"`
	TenantID     string     `json:"tenant_id,omitempty"`
	UID          string     `json:"uid,omitempty"`
	Disabled     bool       `json:"disabled,omitempty"`      // by a person or an import; this is not among Obstacles
	UnknownTypes []string   `json:"unknown_types,omitempty"` // its subscriptions that match no type in the catalog
	Obstacles    []Obstacle `json:"obstacles,omitempty"`

	EventTypes              []string `json:"event_types,omitempty"`
	PreviousSecretExpiresAt string   `json:"previous_secret_expires_at,omitempty"` // while a second secret signs
}

// RequestDifference is one way in which a recorded request differs from Surehook's.
type RequestDifference struct {
	// Kind is endpoint, method, path, body, missing_header, extra_header, different_header,
	// signature, wrong_form or contradiction.
	Kind     string `json:"kind"`
	Header   string `json:"header,omitempty"`
	Message  string `json:"message"`
	Hint     string `json:"hint,omitempty"`
	Recorded string `json:"recorded,omitempty"` // empty if it may be a credential
	Expected string `json:"expected,omitempty"` // likewise
}

// Compare rebuilds recorded requests with their endpoints' secrets, and returns the result for
// each, in order. The server sends nothing and stores nothing.
func (p Profiles) Compare(ctx context.Context, in ComparisonInput) ([]Comparison, error) {
	list, err := send[struct {
		Items []Comparison `json:"items"`
	}](ctx, p.c, http.MethodPost, "/v1/profiles/compare", in)
	return list.Items, err
}

// ComparedEndpoints lists the endpoints that a recording should cover. An empty tenant selects all.
func (p Profiles) ComparedEndpoints(ctx context.Context, tenant string) iter.Seq2[ComparedEndpoint, error] {
	return func(yield func(ComparedEndpoint, error) bool) {
		in := map[string]string{}
		if tenant != "" {
			in["tenant_id"] = tenant
		}
		for {
			list, err := send[struct {
				Items      []ComparedEndpoint `json:"items"`
				NextCursor string             `json:"next_cursor"`
			}](ctx, p.c, http.MethodPost, "/v1/profiles/compare/endpoints", in)
			if err != nil {
				yield(ComparedEndpoint{}, err)
				return
			}
			for _, e := range list.Items {
				if !yield(e, nil) {
					return
				}
			}
			if list.NextCursor == "" {
				return
			}
			in["cursor"] = list.NextCursor
		}
	}
}
