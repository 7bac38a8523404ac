package agents

import (
	"bytes"
	"context"
	"encoding/json"
	"encoding/json/jsontext"

	"github.com/danielgtaylor/huma/v2"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/text/jsonfield"
	"github.com/surehook/surehook/internal/sentinel"
	"github.com/surehook/surehook/internal/service/access"
	"github.com/surehook/surehook/internal/service/apitypes"
	"github.com/surehook/surehook/internal/service/catalog"
	"github.com/surehook/surehook/internal/service/idempotency"
	"github.com/surehook/surehook/internal/service/operation"
	"github.com/surehook/surehook/internal/service/paging"
)

// SentinelInput asks for a sentinel: in full (match, until, target), or in short for a
// session (subject or prUrl, and sessionId).
type SentinelInput struct {
	Match    []sentinel.MatchClause `json:"match,omitempty" maxItems:"50" doc:"The match rules. An event must satisfy at least one."`
	Until    SentinelUntil          `json:"until,omitempty" required:"false"`
	Target   *sentinel.Target       `json:"target,omitempty"`
	Provider string                 `json:"provider,omitempty" maxLength:"64" doc:"The event source: webhook (default), local-gh or agentpush."`
	Group    string                 `json:"group,omitempty" maxLength:"200"`
	Label    string                 `json:"label,omitempty" maxLength:"200"`
	TenantID string                 `json:"tenant_id,omitempty" doc:"The sentinel's tenant. Defaults to the API key's scope."`

	Subject   string   `json:"subject,omitempty" maxLength:"256" example:"github:octocat/hello-world#7" doc:"Short form: the subject to watch."`
	PRURL     string   `json:"prUrl,omitempty" maxLength:"512" example:"https://github.com/octocat/hello-world/pull/7" doc:"Short form: the URL of a pull request to watch, instead of subject."`
	SessionID string   `json:"sessionId,omitempty" maxLength:"200" doc:"Short form: the session that pulls the events."`
	Types     []string `json:"types,omitempty" maxItems:"50"`
	Urgency   string   `json:"urgency,omitempty" enum:"fyi,next-turn,steer,interrupt" doc:"Short form: the urgency passed to the session. Defaults to next-turn."`
}

// SentinelUntil is an object, or in short a word.
type SentinelUntil struct {
	sentinel.Until
	word string
	set  bool
}

// UnmarshalJSON implements json.Unmarshaler.
func (u *SentinelUntil) UnmarshalJSON(data []byte) error {
	u.set = string(data) != "null"
	if len(data) > 0 && data[0] == '"' {
		return json.Unmarshal(data, &u.word)
	}
	d := json.NewDecoder(bytes.NewReader(data))
	d.DisallowUnknownFields()
	return d.Decode(&u.Until)
}

// UnmarshalJSONFrom calls UnmarshalJSON, and keeps the field's path in its error.
func (u *SentinelUntil) UnmarshalJSONFrom(d *jsontext.Decoder) error {
	return jsonfield.Unmarshal(d, u)
}

// MarshalJSON implements json.Marshaler, for the hash of a repeated request.
func (u SentinelUntil) MarshalJSON() ([]byte, error) {
	if u.word != "" {
		return json.Marshal(u.word)
	}
	return json.Marshal(u.Until)
}

// Schema implements huma.SchemaProvider.
func (SentinelUntil) Schema(huma.Registry) *huma.Schema {
	return &huma.Schema{Description: "When to stop watching. The full form is an object whose kind is subject_terminal, at (with ms, in Unix milliseconds), count (with n) or never. The short form is the string subject_terminal or never; it defaults to never for a subject that ends in *, and otherwise to subject_terminal.",
		OneOf: []*huma.Schema{
			{Type: huma.TypeString, Enum: []any{"subject_terminal", "never"}},
			{Type: huma.TypeObject, Properties: map[string]*huma.Schema{
				"kind": {Type: huma.TypeString, Enum: []any{"subject_terminal", "at", "count", "never"}},
				"ms":   {Type: huma.TypeInteger, Format: "int64"}, "n": {Type: huma.TypeInteger, Format: "int64"}},
				Required: []string{"kind"}, AdditionalProperties: false}}}
}

// spec reads either form.
func (in *SentinelInput) spec(githubHost string) (sentinel.Spec, error) {
	if in.Target == nil && in.Match == nil {
		if in.Until.Kind != "" {
			return sentinel.Spec{}, surehook.Invalid("until", "must be the string subject_terminal or never in the short form")
		}
		return sentinel.Short{Subject: in.Subject, PRURL: in.PRURL, SessionID: in.SessionID, Types: in.Types, Urgency: in.Urgency, Until: in.Until.word,
			Provider: in.Provider, Group: in.Group, Label: in.Label, GitHubHost: githubHost}.Spec()
	}
	for _, x := range [...]struct {
		path  string
		given bool
	}{{"subject", in.Subject != ""}, {"prUrl", in.PRURL != ""}, {"sessionId", in.SessionID != ""}, {"types", in.Types != nil}, {"urgency", in.Urgency != ""}} {
		if x.given {
			return sentinel.Spec{}, surehook.Invalid(x.path, "is a short-form field and cannot be combined with match or target")
		}
	}
	switch {
	case in.Target == nil:
		return sentinel.Spec{}, surehook.Invalid("target", "is required")
	case in.Until.word != "":
		in.Until.Kind = in.Until.word
	case !in.Until.set && in.Until.Kind == "":
		return sentinel.Spec{}, surehook.Invalid("until", "is required")
	}
	return sentinel.Spec{Match: in.Match, Until: in.Until.Until, Target: *in.Target, Provider: in.Provider, Group: in.Group, Label: in.Label}, nil
}

// SentinelPatch changes a sentinel.
type SentinelPatch struct {
	Secret *string `json:"secret,omitempty" maxLength:"200" doc:"A new signing secret (whsec_…). The callback must first pass a challenge signed with it. Both secrets then sign requests for 10 minutes."`
	Status *string `json:"status,omitempty" enum:"active,paused" doc:"The new status. A paused sentinel matches no events."`
}

// SentinelList is a page of sentinels.
type SentinelList struct {
	Sentinels []sentinel.View `json:"sentinels"`
	Next      string          `json:"next,omitempty" doc:"The cursor for the next page. Absent on the last page."`
}

// DeletedSentinel confirms a deletion.
type DeletedSentinel struct {
	OK bool   `json:"ok"`
	ID string `json:"id" doc:"The object's ID."`
}

// watcher is the caller as the sentinels' service knows it.
func watcher(c *access.Principal, tenant string) sentinel.Caller {
	w := sentinel.Caller{Principal: c.Key.ID, Tenant: tenant, Manages: c.May(surehook.PermWebhooksManage), Sees: c.SeesEndpoint, Actor: c.Actor()}
	if tenant == "" {
		w.Partner = c.Partner()
	}
	return w
}

// CreateSentinelRequest is the input of CreateSentinel.
type CreateSentinelRequest struct {
	apitypes.Idempotency
	Body SentinelInput
}

// CreateSentinel creates a sentinel.
func (s *Service) CreateSentinel(ctx context.Context, c *access.Principal, in CreateSentinelRequest) (*sentinel.View, error) {
	if err := s.gate.Begin(c, operation.CreateSentinel, &in); err != nil {
		return nil, err
	}
	return idempotency.Do(ctx, s.saved, c, "createSentinel", in.IdempotencyKey, in.Body, func() (*sentinel.View, error) {
		tenant, err := c.Scope(in.Body.TenantID)
		if err != nil {
			return nil, err
		}
		spec, err := in.Body.spec(s.sentinels.GitHubHost())
		if err != nil {
			return nil, err
		}
		if err := s.permitClauses(ctx, c, spec.Match); err != nil {
			return nil, err
		}
		v, err := s.sentinels.Create(ctx, watcher(c, tenant), spec)
		if err != nil {
			return nil, err
		}
		return &v, nil
	})
}

// ListSentinelsRequest is the input of ListSentinels.
type ListSentinelsRequest struct {
	paging.Listing
	TenantID string `query:"tenant_id" doc:"Only results for this tenant."`
	Session  string `query:"session" doc:"Only sentinels that deliver to this session."`
	Group    string `query:"group" doc:"Only sentinels in this group."`
	Provider string `query:"provider" doc:"Only sentinels that use this provider."`
	Status   string `query:"status" enum:"active,paused,expired,orphaned,error" doc:"Only results with this status."`
}

// ListSentinels lists sentinels.
func (s *Service) ListSentinels(ctx context.Context, c *access.Principal, in ListSentinelsRequest) (*SentinelList, error) {
	p, err := s.gate.BeginList(c, operation.ListSentinels, &in, "sentinels")
	if err != nil {
		return nil, err
	}
	tenant, err := c.Scope(in.TenantID)
	if err != nil {
		return nil, err
	}
	views, next, err := s.sentinels.List(ctx, watcher(c, tenant), sentinel.Page{Cursor: p.Cursor, Limit: in.Limit, Session: in.Session, Group: in.Group,
		Provider: in.Provider, Status: in.Status})
	if err != nil {
		return nil, err
	}
	out := &SentinelList{Sentinels: views}
	if next != 0 {
		out.Next = paging.Cursor("sentinels", next)
	}
	return out, nil
}

// GetSentinel returns a sentinel.
func (s *Service) GetSentinel(ctx context.Context, c *access.Principal, in apitypes.ByID) (*sentinel.View, error) {
	if err := s.gate.Begin(c, operation.GetSentinel, &in); err != nil {
		return nil, err
	}
	v, err := s.sentinels.Get(ctx, watcher(c, c.Tenant()), in.ID)
	if err != nil {
		return nil, err
	}
	return &v, nil
}

// UpdateSentinelRequest is the input of UpdateSentinel.
type UpdateSentinelRequest struct {
	apitypes.ByID
	Body SentinelPatch
}

// UpdateSentinel updates a sentinel.
func (s *Service) UpdateSentinel(ctx context.Context, c *access.Principal, in UpdateSentinelRequest) (*sentinel.View, error) {
	if err := s.gate.Begin(c, operation.UpdateSentinel, &in); err != nil {
		return nil, err
	}
	b, who := &in.Body, watcher(c, c.Tenant())
	var v sentinel.View
	var err error
	switch {
	case b.Secret != nil && b.Status != nil:
		return nil, surehook.Invalid("status", "cannot be changed together with secret; send two requests")
	case b.Secret != nil:
		v, err = s.sentinels.ChangeSecret(ctx, who, in.ID, *b.Secret)
	case b.Status != nil:
		v, err = s.pauseSentinel(ctx, c, in.ID, *b.Status == string(surehook.SentinelPaused))
	default:
		return nil, surehook.Invalid("body", "must contain secret or status")
	}
	if err != nil {
		return nil, err
	}
	return &v, nil
}

// pauseSentinel pauses or resumes a sentinel. Resuming needs the same permissions as enabling an endpoint.
func (s *Service) pauseSentinel(ctx context.Context, c *access.Principal, id string, paused bool) (sentinel.View, error) {
	who := watcher(c, c.Tenant())
	if !paused {
		current, err := s.sentinels.Get(ctx, who, id)
		if err != nil {
			return sentinel.View{}, err
		}
		if err := s.permitClauses(ctx, c, current.Match); err != nil {
			return sentinel.View{}, err
		}
	}
	return s.sentinels.Pause(ctx, who, id, paused)
}

func (s *Service) permitClauses(ctx context.Context, c *access.Principal, match []sentinel.MatchClause) error {
	for _, m := range match {
		if err := s.policy.PermitTypes(ctx, c, catalog.OrAll(m.Types)); err != nil {
			return err
		}
	}
	return nil
}

// DeleteSentinel deletes a sentinel.
func (s *Service) DeleteSentinel(ctx context.Context, c *access.Principal, in apitypes.ByID) (*DeletedSentinel, error) {
	if err := s.gate.Begin(c, operation.DeleteSentinel, &in); err != nil {
		return nil, err
	}
	if err := s.sentinels.Remove(ctx, watcher(c, c.Tenant()), in.ID); err != nil {
		return nil, err
	}
	return &DeletedSentinel{OK: true, ID: in.ID}, nil
}

// PollResult counts the events that a poll found.
type PollResult struct {
	ID     string `json:"id" doc:"The object's ID."`
	Events int    `json:"events" doc:"The number of new events."`
}

// PollSentinel polls a sentinel's provider now.
func (s *Service) PollSentinel(ctx context.Context, c *access.Principal, in apitypes.ByID) (*PollResult, error) {
	if err := s.gate.Begin(c, operation.PollSentinel, &in); err != nil {
		return nil, err
	}
	n, err := s.sentinels.PollNow(ctx, watcher(c, c.Tenant()), in.ID)
	if err != nil {
		return nil, err
	}
	return &PollResult{ID: in.ID, Events: n}, nil
}

// SentinelProviderView is a way by which events come.
type SentinelProviderView struct {
	Slug    string `json:"slug" doc:"The provider's name."`
	Default bool   `json:"default" doc:"Whether sentinels use this provider by default."`
	sentinel.Readiness
}

// SentinelProviderList holds all sentinel providers.
type SentinelProviderList struct {
	Providers []SentinelProviderView `json:"providers"`
}

func viewProvider(ctx context.Context, p sentinel.Provider) SentinelProviderView {
	return SentinelProviderView{Slug: p.Slug(), Default: p.Slug() == sentinel.DefaultProvider, Readiness: p.Readiness(ctx)}
}

// ListSentinelProviders lists sentinel providers.
func (s *Service) ListSentinelProviders(ctx context.Context, c *access.Principal, in apitypes.NoInput) (*SentinelProviderList, error) {
	if err := s.gate.Begin(c, operation.ListSentinelProviders, &in); err != nil {
		return nil, err
	}
	view := func(p sentinel.Provider) SentinelProviderView { return viewProvider(ctx, p) }
	return &SentinelProviderList{Providers: apitypes.MapSlice(s.sentinels.Providers().All(), view)}, nil
}

// GetSentinelProviderRequest is the input of GetSentinelProvider.
type GetSentinelProviderRequest struct {
	Slug string `path:"slug" doc:"The provider's name."`
}

// GetSentinelProvider returns a sentinel provider.
func (s *Service) GetSentinelProvider(ctx context.Context, c *access.Principal, in GetSentinelProviderRequest) (*SentinelProviderView, error) {
	if err := s.gate.Begin(c, operation.GetSentinelProvider, &in); err != nil {
		return nil, err
	}
	p, err := s.sentinels.Providers().ByName(in.Slug)
	if err != nil {
		return nil, surehook.Errorf(surehook.NotFound, "no such provider")
	}
	return new(viewProvider(ctx, p)), nil
}
