package migration

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/egress"
	"github.com/surehook/surehook/internal/core/engineparts"
	"github.com/surehook/surehook/internal/core/event/accept"
	"github.com/surehook/surehook/internal/core/wire"
	"github.com/surehook/surehook/internal/core/wire/profiles"
	"github.com/surehook/surehook/internal/core/wire/recorded"
	"github.com/surehook/surehook/internal/service/access"
	"github.com/surehook/surehook/internal/service/apitypes"
	"github.com/surehook/surehook/internal/service/catalog"
	"github.com/surehook/surehook/internal/service/operation"
	"github.com/surehook/surehook/profile"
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

	BuiltInProfile string `json:"built_in_profile,omitempty" doc:"The name of a built-in profile to compare with, instead of each endpoint's own."`
	AcceptUnsigned bool   `json:"accept_unsigned,omitempty" doc:"Lets a request match although all its signatures are empty or absent."`
	TypeField      string `json:"type_field,omitempty" maxLength:"200" doc:"The body's field with the event's type, such as topic or meta.event, if the profile does not send the type."`
	EventType      string `json:"event_type,omitempty" doc:"The type of the events whose requests state none."`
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

	Ready         bool       `json:"ready" doc:"Whether the request matches and has no obstacles."`
	Obstacles     []Obstacle `json:"obstacles,omitempty" doc:"The reasons, besides the differences, why the receiver may not get this event from Surehook."`
	EventType     string     `json:"event_type,omitempty" doc:"The type with which routing and validation were checked."`
	EventTenantID string     `json:"event_tenant_id,omitempty" doc:"The tenant that the call or the request's headers name, even if no endpoint was found."`
	AlsoProves    []string   `json:"also_proves,omitempty" doc:"The IDs of further endpoints of the tenant that would send this request to the same URL."`
	Postponed     bool       `json:"postponed,omitempty" doc:"Several endpoints match, and this call has reached its limit of secrets to try. Send the request again. Never true of the first request."`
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
func (s *Service) CompareRequests(ctx context.Context, c *access.Principal, in ComparisonInput) (*ComparisonList, error) {
	if err := s.gate.Begin(c, operation.CompareRequests, &in); err != nil {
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
		item, err := comparer.compare(ctx, requests[i], found)
		if err := cmp.Or(err, ctx.Err()); err != nil {
			return nil, err
		}
		item.EventTenantID = cmp.Or(chosen.tenant, statedTenant(requests[i], comparer.identifying))
		list.Items = append(list.Items, item)
	}
	return list, nil
}

func (in *ComparisonInput) check() ([]*recorded.Request, error) {
	if in.WebhookID != "" && in.TenantID+in.UID != "" {
		return nil, surehook.Invalid("webhook_id", "cannot be combined with tenant_id or uid")
	}
	if in.EventType != "" && !accept.ValidType(in.EventType) {
		return nil, surehook.Invalid("event_type", "is not a valid event type")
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
func (s *Service) chosenEndpoints(ctx context.Context, c *access.Principal, in *ComparisonInput) (endpointQuery, error) {
	if in.WebhookID != "" {
		_, err := s.policy.Endpoint(ctx, c, in.WebhookID)
		return endpointQuery{id: in.WebhookID}, err
	}
	if in.TenantID == "" {
		return endpointQuery{uid: in.UID}, nil
	}
	tenant, err := c.TenantID(in.TenantID)
	return endpointQuery{tenant: tenant, uid: in.UID}, err
}

// draftProfile names a profile that is not stored. No stored profile can have this name.
const draftProfile = "(draft)"

// draft returns the profile that replaces each endpoint's own, or nil.
func (in *ComparisonInput) draft() (*profiles.Profile, error) {
	switch {
	case in.BuiltInProfile == "":
	case in.Profile != nil:
		return nil, surehook.Invalid("built_in_profile", "cannot be combined with profile")
	case !slices.Contains(profile.Names(), in.BuiltInProfile):
		return nil, surehook.Invalid("built_in_profile", "must be one of "+strings.Join(profile.Names(), ", "))
	default:
		return new(profiles.New(in.BuiltInProfile, nil)), nil
	}
	if in.Profile == nil {
		return nil, nil
	}
	d, err := profiles.Normalize(in.Profile)
	if e, ok := errors.AsType[*surehook.Error](err); ok && len(e.Fields) > 0 {
		return nil, surehook.Invalid("profile."+e.Fields[0].Path, e.Fields[0].Message)
	}
	if err != nil {
		return nil, err
	}
	return new(profiles.New(draftProfile, d)), nil
}

// comparer is the state of one CompareRequests.
type comparer struct {
	service     *Service
	signers     engineparts.Signers
	catalog     *catalog.Snapshot
	options     recorded.Options
	draft       *profiles.Profile           // nil without one
	formats     map[string]*recorded.Format // by the profile's name
	identifying []*recorded.Format          // those whose requests may name their tenant or endpoint
	senders     map[*surehook.Endpoint]comparedSender
	trials      int // see maxSignatureTrials
}

// comparedSender rebuilds and reads an endpoint's requests, unless err is set.
type comparedSender struct {
	signer *wire.Signer
	format *recorded.Format
	err    error
}

func (s *Service) newComparer(ctx context.Context, in *ComparisonInput) (c *comparer, err error) {
	c = &comparer{service: s, signers: s.parts.Signers, formats: map[string]*recorded.Format{}, senders: map[*surehook.Endpoint]comparedSender{}}
	c.options = recorded.Options{EventHeaders: in.EventHeaders, IgnoreHeaders: in.IgnoreHeaders, MaxEventBytes: c.signers.MaxEventBytes(),
		AcceptUnsigned: in.AcceptUnsigned, TypeField: in.TypeField, Type: in.EventType}
	if c.draft, err = in.draft(); err != nil {
		return nil, err
	}
	if c.catalog, err = s.types.Current(ctx); err != nil {
		return nil, err
	}
	if c.draft != nil {
		c.identifyWith(c.draft)
		return c, nil
	}
	stored, err := s.e.Profiles(ctx)
	for _, custom := range stored {
		c.identifyWith(new(profiles.New(custom.Name, &custom.Definition)))
	}
	return c, err
}

func (c *comparer) identifyWith(p *profiles.Profile) {
	if p.Uses(profiles.Tenant) || p.Uses(profiles.Endpoint) {
		c.identifying = append(c.identifying, recorded.FormatOf(p))
	}
}

func (c *comparer) sender(e *surehook.Endpoint) comparedSender {
	to, ok := c.senders[e]
	if ok {
		return to
	}
	if c.draft == nil && profiles.Missing(e) {
		return comparedSender{err: surehook.Errorf(surehook.Conflict, "%s is not a stored custom profile", e.Profile)}
	}
	if to.signer, to.err = c.signers.Signer(e, c.draft); to.err == nil {
		to.format = c.format(to.signer.Endpoint)
	}
	c.senders[e] = to
	return to
}

func (c *comparer) format(e *surehook.Endpoint) *recorded.Format {
	if c.formats[e.Profile] == nil {
		c.formats[e.Profile] = recorded.FormatOf(new(profiles.Of(e)))
	}
	return c.formats[e.Profile]
}

func (c *comparer) compare(ctx context.Context, r *recorded.Request, found endpointMatch) (out Comparison, err error) {
	switch {
	case len(found.endpoints) <= 1:
	case c.trials >= maxSignatureTrials:
		out.Postponed = true
	default:
		found = c.bySignature(ctx, r, found)
	}
	switch {
	case len(found.endpoints) == 1:
		return c.compareWith(ctx, r, found.endpoints[0], found.String())
	case out.Postponed:
	case found.sameReceiver() && c.afford(r, comparisonTrials*len(found.endpoints)):
		return c.compareWithEach(ctx, r, found)
	case found.signed:
		out.TenantID = found.endpoints[0].Tenant
	}
	out.Differences = []RequestDifference{found.failure()}
	return out, nil
}

// compareWithEach handles endpoints that no recording can tell apart, such as one URL for several
// repositories. The request proves each one that would send it. It returns the best result.
func (c *comparer) compareWithEach(ctx context.Context, r *recorded.Request, found endpointMatch) (best Comparison, err error) {
	byID := func(a, b *surehook.Endpoint) int { return cmp.Compare(a.ID, b.ID) }
	for _, e := range slices.SortedFunc(slices.Values(found.endpoints), byID) {
		item, err := c.compareWith(ctx, r, e, found.String())
		switch {
		case err != nil:
			return Comparison{}, err
		case item.Ready && best.Ready:
			best.AlsoProves = append(best.AlsoProves, e.ID)
		case item.rank() > best.rank():
			best = item
		}
	}
	return best, nil
}

// rank orders results from none to ready.
func (c *Comparison) rank() int {
	switch {
	case c.Ready:
		return 3
	case c.Matches:
		return 2
	case c.WebhookID != "":
		return 1
	}
	return 0
}

func (c *comparer) compareWith(ctx context.Context, r *recorded.Request, e *surehook.Endpoint, foundBy string) (out Comparison, err error) {
	out = Comparison{WebhookID: e.ID, TenantID: e.Tenant, UID: e.UID, FoundBy: foundBy}
	to := c.sender(e)
	if to.signer == nil {
		out.Differences = []RequestDifference{{Kind: string(recorded.NoEndpoint), Message: "the endpoint cannot send with this profile: " + apitypes.PublicMessage(to.err)}}
		return out, nil
	}
	result := to.format.Compare(r, to.signer, c.options)
	for _, d := range result.Differences {
		out.Differences = append(out.Differences, RequestDifference{Kind: string(d.Kind), Header: d.Header, Message: d.Message, Hint: d.Hint,
			Recorded: d.Recorded, Expected: d.Expected})
	}
	out.Matches = len(out.Differences) == 0
	out.Notes = result.Notes
	if accept.ValidType(result.Event.Type) {
		out.EventType = result.Event.Type
		out.Notes = append(out.Notes, c.eventNotes(e, result.Event)...)
	}
	out.Obstacles, err = c.obstacles(ctx, e, &result)
	out.Ready = out.Matches && len(out.Obstacles) == 0
	return out, err
}
