package service

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/egress"
	"github.com/surehook/surehook/internal/core/engineparts"
	"github.com/surehook/surehook/internal/core/event/accept"
	"github.com/surehook/surehook/internal/core/wire/profiles"
	"github.com/surehook/surehook/internal/core/wire/recorded"
	"github.com/surehook/surehook/internal/service/operation"
)

// ComparisonInput is the input of CompareRequests.
type ComparisonInput struct {
	Requests      []RecordedRequest           `json:"requests" maxItems:"1000" doc:"Up to 1,000 requests that another sender made."`
	Profile       *surehook.ProfileDefinition `json:"profile,omitempty" doc:"A draft to compare with, instead of each endpoint's own profile."`
	WebhookID     string                      `json:"webhook_id,omitempty" doc:"The endpoint of all requests. By default, each request's endpoint is found by its headers or its URL."`
	TenantID      string                      `json:"tenant_id,omitempty" doc:"The tenant of all requests."`
	UID           string                      `json:"uid,omitempty" doc:"The uid of the endpoint of all requests."`
	EventHeaders  []string                    `json:"event_headers,omitempty" maxItems:"100" doc:"Names of headers that the application will publish with its events."`
	IgnoreHeaders []string                    `json:"ignore_headers,omitempty" maxItems:"100" doc:"Names of headers that are not compared. Signatures and secrets always are."`
}

// RecordedRequest is a request that another sender made.
type RecordedRequest struct {
	Time    time.Time        `json:"time" doc:"When the request arrived."`
	Method  string           `json:"method" maxLength:"32" doc:"The request's method."`
	Host    string           `json:"host,omitempty" maxLength:"300" doc:"The request's Host header."`
	Target  string           `json:"target" maxLength:"8192" doc:"The path and the query, as in the request line."`
	Headers []RecordedHeader `json:"headers,omitempty" maxItems:"200" doc:"Up to 200 headers, of up to 64 KiB in all."`
	Body    []byte           `json:"body_base64,omitempty" doc:"The body in base64, of up to 2 MiB before encoding."`
}

// RecordedHeader is a header of a RecordedRequest.
type RecordedHeader struct {
	Name  string `json:"name" doc:"The header's name, in any letter case."`
	Value string `json:"value" doc:"The header's value."`
}

// ComparisonList is the result of CompareRequests.
type ComparisonList struct {
	Items []Comparison `json:"items" doc:"One result for each request, in the same order."`
}

// Comparison is the result for one request.
type Comparison struct {
	Matches     bool                `json:"matches" doc:"Whether Surehook would send the same request."`
	WebhookID   string              `json:"webhook_id,omitempty" doc:"The request's endpoint. Absent if none or several match."`
	TenantID    string              `json:"tenant_id,omitempty" doc:"The endpoint's tenant."`
	UID         string              `json:"uid,omitempty" doc:"The endpoint's uid."`
	FoundBy     string              `json:"found_by,omitempty" doc:"What identified the endpoint, such as tenant and uid, or path."`
	Differences []RequestDifference `json:"differences,omitempty" doc:"Every difference from the request that Surehook would send."`
	Notes       []string            `json:"notes,omitempty" doc:"What could not be compared, or deserves a check. A note is no difference."`
}

// RequestDifference is one way in which a recorded request differs from Surehook's.
type RequestDifference struct {
	Kind     string `json:"kind" enum:"endpoint,method,path,body,missing_header,extra_header,different_header,signature,wrong_form,contradiction" doc:"What differs. With endpoint, nothing could be compared. A missing header is one that only Surehook sends."`
	Header   string `json:"header,omitempty" doc:"The name of the header that differs."`
	Message  string `json:"message" doc:"The difference, for people. It is the same for all requests that differ in this way."`
	Hint     string `json:"hint,omitempty" doc:"How to remove the difference."`
	Recorded string `json:"recorded,omitempty" doc:"The recorded value, unless it is long or may be a credential."`
	Expected string `json:"expected,omitempty" doc:"Surehook's value or the profile's template, unless it may be a credential."`
}

// CompareRequests rebuilds recorded requests with their endpoints' secrets, and lists the differences.
// It sends nothing and stores nothing.
func (s *Service) CompareRequests(ctx context.Context, c *Principal, in ComparisonInput) (*ComparisonList, error) {
	if err := s.begin(c, operation.CompareRequests, &in); err != nil {
		return nil, err
	}
	requests, err := in.check()
	if err != nil {
		return nil, err
	}
	comparer, err := s.newComparer(ctx, &in)
	if err != nil {
		return nil, err
	}
	chosen, err := s.chosenEndpoints(ctx, c, &in)
	if err != nil {
		return nil, err
	}
	endpoints, err := comparer.signers.Endpoints(ctx)
	if err != nil {
		return nil, err
	}
	list := &ComparisonList{}
	for i, found := range findEndpoints(endpoints, chosen, comparer.identifying, requests) {
		if err := ctx.Err(); err != nil {
			return nil, err
		}
		list.Items = append(list.Items, comparer.compare(requests[i], found))
	}
	return list, nil
}

func (in *ComparisonInput) check() ([]*recorded.Request, error) {
	if in.WebhookID != "" && in.TenantID+in.UID != "" {
		return nil, surehook.Invalid("webhook_id", "cannot be combined with tenant_id or uid")
	}
	for i, name := range in.EventHeaders {
		if !accept.ForwardableHeader(name) {
			return nil, surehook.Invalid(fmt.Sprintf("event_headers[%d]", i), "is not a header that an event can have: it is invalid, reserved, a credential or a signature")
		}
	}
	var requests []*recorded.Request
	for i, given := range in.Requests {
		path := fmt.Sprintf("requests[%d].", i)
		r := &recorded.Request{Time: given.Time, Method: given.Method, Host: given.Host, Target: given.Target, Header: http.Header{}, Body: given.Body}
		size := 0
		for _, h := range given.Headers {
			if !egress.ValidHeader(h.Name, h.Value) {
				return nil, surehook.Invalid(path+"headers", "has an invalid name or value")
			}
			size += len(h.Name) + len(h.Value)
			r.Header.Add(h.Name, h.Value)
		}
		if size > recorded.MaxHeaderBytes {
			return nil, surehook.Invalid(path+"headers", "must be at most 64 KiB")
		}
		if len(r.Body) > recorded.MaxBody {
			return nil, surehook.Invalid(path+"body_base64", "must be at most 2 MiB before encoding")
		}
		requests = append(requests, r)
	}
	return requests, nil
}

// chosenEndpoints returns the conditions that the caller has set for the endpoints of all requests.
func (s *Service) chosenEndpoints(ctx context.Context, c *Principal, in *ComparisonInput) (endpointQuery, error) {
	if in.WebhookID != "" {
		_, err := s.endpoint(ctx, c, in.WebhookID)
		return endpointQuery{id: in.WebhookID}, err
	}
	if in.TenantID == "" {
		return endpointQuery{uid: in.UID}, nil
	}
	tenant, err := c.tenantID(in.TenantID)
	return endpointQuery{tenant: tenant, uid: in.UID}, err
}

// comparer is the state of one CompareRequests.
type comparer struct {
	signers     engineparts.Signers
	options     recorded.Options
	draft       *surehook.ProfileDefinition // nil without one
	formats     map[*surehook.ProfileDefinition]*recorded.Format
	identifying []*recorded.Format // those whose requests may name their tenant or endpoint
}

func (s *Service) newComparer(ctx context.Context, in *ComparisonInput) (*comparer, error) {
	signers := s.parts.Signers
	c := &comparer{signers: signers, formats: map[*surehook.ProfileDefinition]*recorded.Format{},
		options: recorded.Options{EventHeaders: in.EventHeaders, IgnoreHeaders: in.IgnoreHeaders, MaxEventBytes: signers.MaxEventBytes()}}
	if in.Profile != nil {
		draft, err := profiles.Normalize(in.Profile)
		if e, ok := errors.AsType[*surehook.Error](err); ok && len(e.Fields) > 0 {
			return nil, surehook.Invalid("profile."+e.Fields[0].Path, e.Fields[0].Message)
		}
		if err != nil {
			return nil, err
		}
		c.draft = draft
		c.identifyWith(draft)
		return c, nil
	}
	stored, err := s.e.Profiles(ctx)
	for _, custom := range stored {
		c.identifyWith(&custom.Definition)
	}
	return c, err
}

func (c *comparer) identifyWith(d *surehook.ProfileDefinition) {
	p := profiles.New("custom", d)
	if p.Uses(profiles.Tenant) || p.Uses(profiles.Endpoint) {
		c.identifying = append(c.identifying, c.format(d))
	}
}

func (c *comparer) format(d *surehook.ProfileDefinition) *recorded.Format {
	if c.formats[d] == nil {
		c.formats[d] = recorded.NewFormat(d)
	}
	return c.formats[d]
}

func (c *comparer) compare(r *recorded.Request, found endpointMatch) Comparison {
	if found.count != 1 {
		return Comparison{Differences: []RequestDifference{found.failure()}}
	}
	e := found.endpoint
	out := Comparison{WebhookID: e.ID, TenantID: e.Tenant, UID: e.UID, FoundBy: found.query.String()}
	if c.draft == nil && e.ProfileDefinition == nil {
		out.Differences = []RequestDifference{{Kind: string(recorded.NoEndpoint), Message: "the endpoint's profile " + e.Profile + " is not a stored custom profile",
			Hint: "compare with --profile, or import the endpoint with a custom profile"}}
		return out
	}
	signer, err := c.signers.Signer(e, c.draft)
	if err != nil {
		out.Differences = []RequestDifference{{Kind: string(recorded.NoEndpoint), Message: "the endpoint cannot send with this profile: " + publicMessage(err)}}
		return out
	}
	result := c.format(signer.Endpoint.ProfileDefinition).Compare(r, signer, c.options)
	for _, d := range result.Differences {
		out.Differences = append(out.Differences, RequestDifference{Kind: string(d.Kind), Header: d.Header, Message: d.Message, Hint: d.Hint,
			Recorded: d.Recorded, Expected: d.Expected})
	}
	out.Matches = len(out.Differences) == 0
	out.Notes = result.Notes
	return out
}
