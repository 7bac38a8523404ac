package migration

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/engine"
	"github.com/surehook/surehook/internal/core/endpoint/endpointsettings"
	"github.com/surehook/surehook/internal/core/endpoint/endpointstate"
	"github.com/surehook/surehook/internal/core/engineparts"
	"github.com/surehook/surehook/internal/core/event/accept"
	"github.com/surehook/surehook/internal/core/secret/credential"
	"github.com/surehook/surehook/internal/core/storage"
	"github.com/surehook/surehook/internal/core/wire/profiles"
	"github.com/surehook/surehook/internal/service/access"
	"github.com/surehook/surehook/internal/service/apitypes"
	"github.com/surehook/surehook/internal/service/endpoints"
	"github.com/surehook/surehook/internal/service/operation"
	"github.com/surehook/surehook/internal/service/paging"
)

// ApplyWebhooksInput is the input of ApplyWebhooks.
type ApplyWebhooksInput struct {
	Endpoints []AppliedWebhook `json:"endpoints" maxItems:"1000" doc:"The endpoints, each with a uid. An omitted setting gets its default, except secret, profile and enabled, which are kept. Omitting a setting that limits what an existing endpoint receives needs clear. The placeholder [hidden] keeps a stored credential."`
	DryRun    bool             `json:"dry_run,omitempty" doc:"Returns the plan, and changes nothing."`
	Prune     bool             `json:"prune,omitempty" doc:"Deletes the managed endpoints that the request does not list."`

	Profiles []NamedProfile `json:"profiles,omitempty" maxItems:"100" doc:"Custom profiles to create or replace first. Prune never deletes a profile."`

	AllowOldSecrets bool `json:"allow_old_secrets,omitempty" doc:"Lets an endpoint sign with a secret that was replaced earlier. Without it, such a request fails with 409."`
}

// WebhookPlan describes what ApplyWebhooks changes. It holds no setting's value.
type WebhookPlan struct {
	Items    []PlannedWebhook `json:"items" doc:"The listed endpoints in order, followed by the removed ones."`
	Profiles []PlannedProfile `json:"profiles,omitempty" doc:"The listed profiles in order."`

	Unlisted         []UnlistedWebhook `json:"unlisted,omitempty" doc:"The endpoints that an export has, and that the request neither lists nor removes."`
	UnlistedProfiles []string          `json:"unlisted_profiles,omitempty" doc:"The custom profiles that the request does not list."`
}

// UnlistedWebhook is an operator's endpoint that ApplyWebhooks leaves alone.
type UnlistedWebhook struct {
	UID       string `json:"uid" doc:"The endpoint's uid, or its ID if it has none."`
	ID        string `json:"id" doc:"The endpoint's ID."`
	TenantID  string `json:"tenant_id,omitempty" doc:"The endpoint's tenant."`
	PartnerID string `json:"partner_id,omitempty" doc:"The endpoint's partner."`
	Managed   bool   `json:"managed,omitempty" doc:"Whether prune would delete the endpoint."`
}

// PlannedWebhook describes what ApplyWebhooks does to one endpoint.
type PlannedWebhook struct {
	UID       string   `json:"uid" doc:"The endpoint's uid."`
	ID        string   `json:"id,omitempty" doc:"The endpoint's ID. Absent if a dry run would create it."`
	TenantID  string   `json:"tenant_id,omitempty" doc:"The endpoint's tenant."`
	PartnerID string   `json:"partner_id,omitempty" doc:"The endpoint's partner."`
	Action    string   `json:"action" enum:"create,update,remove,none" doc:"What happens to the endpoint."`
	Changed   []string `json:"changed,omitempty" doc:"The settings that an update changes."`

	DisabledReason string   `json:"disabled_reason,omitempty" doc:"Why an existing endpoint is disabled afterward. Absent if it is enabled."`
	Warnings       []string `json:"warnings,omitempty" doc:"Probable mistakes, such as an event type that is not in the catalog. Absent in a dry run, which may precede an import of the types."`

	WasDisabled string   `json:"was_disabled,omitempty" doc:"Why the server had disabled the endpoint, if the update ends that state."`
	OldSecrets  []string `json:"old_secrets,omitempty" doc:"Why the update needs allow_old_secrets, with one sentence for each signing secret."`
}

// endpointScope is the owner within which a uid is unique.
type endpointScope struct{ tenant, partner string }

type endpointName struct {
	endpointScope
	uid string
}

// endpointChange is the plan for one endpoint.
type endpointChange struct {
	PlannedWebhook
	create  *engine.Webhook
	patches []engine.Patch
	secret  string // empty if it does not change
}

// ApplyWebhooks makes the endpoints match a list. It validates the whole list, and then
// changes one endpoint at a time. Repeating it completes an interrupted call.
func (s *Service) ApplyWebhooks(ctx context.Context, c *access.Principal, in ApplyWebhooksInput) (*WebhookPlan, error) {
	if err := s.gate.Begin(c, operation.ApplyWebhooks, &in); err != nil {
		return nil, err
	}
	if err := s.applying.Acquire(ctx, 1); err != nil {
		return nil, err
	}
	defer s.applying.Release(1)
	planned, err := s.planProfiles(ctx, in.Profiles)
	if err != nil {
		return nil, err
	}
	changes, unlisted, err := s.planEndpoints(ctx, c, &in, planned.drafts)
	if err != nil {
		return nil, err
	}
	if !in.DryRun {
		if err := in.refuseOldSecrets(changes); err != nil {
			return nil, err
		}
		if err := s.applyProfiles(ctx, c, in.Profiles); err != nil {
			return nil, err
		}
	}
	plan := &WebhookPlan{Items: make([]PlannedWebhook, len(changes)), Profiles: planned.items, Unlisted: unlisted, UnlistedProfiles: planned.unlisted()}
	for i, change := range changes {
		if !in.DryRun {
			if err := s.applyEndpoint(ctx, c, change); err != nil {
				return nil, err
			}
			if change.Action == actionCreate || change.Action == actionUpdate {
				change.Warnings = append(change.Warnings, s.eventTypes.SubscriptionWarnings(ctx, c, in.Endpoints[i].EventTypes.Value)...)
			}
		}
		plan.Items[i] = change.PlannedWebhook
	}
	return plan, nil
}

func (in *ApplyWebhooksInput) refuseOldSecrets(changes []*endpointChange) error {
	for _, change := range changes {
		if len(change.OldSecrets) > 0 && !in.AllowOldSecrets {
			return surehook.Errorf(surehook.Conflict, "endpoint %s: %s; give the current secret or a new one, or set allow_old_secrets", change.UID, change.OldSecrets[0])
		}
	}
	return nil
}

// endpointChecker makes the engine's dry runs, with the profiles that a plan would store.
type endpointChecker interface {
	CheckWebhook(ctx context.Context, w engine.Webhook) (limit int, err error)
	CheckUpdate(ctx context.Context, id string, p engine.Patch) (*surehook.Endpoint, error)
}

// endpointPlanner compares a list with the stored endpoints.
type endpointPlanner struct {
	s       *Service
	checker endpointChecker
	caller  *access.Principal
	stored  map[endpointName]*surehook.Endpoint
	own     []*surehook.Endpoint  // the operator's, newest first
	counts  map[endpointScope]int // including the planned endpoints
	listed  map[endpointName]bool
}

func (s *Service) planEndpoints(ctx context.Context, c *access.Principal, in *ApplyWebhooksInput, drafts profiles.Drafts) (
	changes []*endpointChange, unlisted []UnlistedWebhook, err error,
) {
	p := endpointPlanner{s: s, checker: engineparts.Of(s.e).NewChecker(drafts), caller: c,
		stored: map[endpointName]*surehook.Endpoint{}, counts: map[endpointScope]int{}, listed: map[endpointName]bool{}}
	if err := paging.EachEndpoint(ctx, s.store, surehook.Webhooks, p.index); err != nil {
		return nil, nil, err
	}
	var invalid accept.FieldErrors
	for i := range in.Endpoints {
		change, err := p.plan(ctx, &in.Endpoints[i])
		if err := invalid.Collect(fmt.Sprintf("endpoints[%d]", i), err); err != nil {
			return nil, nil, err
		}
		changes = append(changes, change)
	}
	for _, ep := range slices.Backward(p.own) {
		switch name := nameOf(ep); {
		case p.listed[name]:
		case in.Prune && ep.Managed:
			changes = append(changes, newEndpointChange(name, ep.ID, actionRemove))
		case isExported(ep):
			unlisted = append(unlisted, UnlistedWebhook{UID: name.uid, ID: ep.ID, TenantID: ep.Tenant, PartnerID: ep.Partner, Managed: ep.Managed})
		}
	}
	return changes, unlisted, invalid.Err()
}

func (p *endpointPlanner) index(ep *surehook.Endpoint) {
	name := nameOf(ep)
	if storage.CountsTowardLimit(ep) {
		p.counts[name.endpointScope]++
	}
	if ep.UID != "" || isOperators(ep) {
		p.stored[name] = ep
	}
	if isOperators(ep) {
		p.own = append(p.own, ep)
	}
}

// isOperators reports whether a file may describe an endpoint. The others belong to customers.
func isOperators(ep *surehook.Endpoint) bool {
	return ep.Managed || ep.Scope() == surehook.ScopePlatform
}

// nameOf uses the ID of an endpoint without a uid, so that an export can name it.
func nameOf(ep *surehook.Endpoint) endpointName {
	return endpointName{endpointScope{ep.Tenant, ep.Partner}, cmp.Or(ep.UID, ep.ID)}
}

func newEndpointChange(name endpointName, id, action string) *endpointChange {
	return &endpointChange{PlannedWebhook: PlannedWebhook{UID: name.uid, ID: id, TenantID: name.tenant, PartnerID: name.partner, Action: action}}
}

func (p *endpointPlanner) plan(ctx context.Context, in *AppliedWebhook) (*endpointChange, error) {
	if in.UID == "" {
		return nil, surehook.Invalid("uid", "is required")
	}
	if in.SessionID != "" {
		return nil, surehook.Invalid("session_id", "cannot be applied, because the endpoint would end with its session")
	}
	if err := in.checkClear(); err != nil {
		return nil, err
	}
	scope, err := p.caller.EndpointScope(in.TenantID, in.PartnerID)
	if err != nil {
		return nil, err
	}
	if in.Platform {
		if err := accept.EndpointScope(in.TenantID, in.PartnerID, true); err != nil {
			return nil, err
		}
	}
	name := endpointName{endpointScope{scope.Tenant, scope.Partner}, in.UID}
	if p.listed[name] {
		return nil, surehook.Invalid("uid", "is listed twice in its scope")
	}
	p.listed[name] = true
	ep := p.stored[name]
	if ep == nil {
		return p.planCreation(ctx, name, &in.WebhookInput)
	}
	if !isOperators(ep) {
		return nil, surehook.Invalid("uid", "belongs to a customer's endpoint, which apply did not create; choose another uid")
	}
	return p.planUpdate(ctx, ep, in)
}

func (p *endpointPlanner) planCreation(ctx context.Context, name endpointName, in *endpoints.WebhookInput) (*endpointChange, error) {
	if err := refusePlaceholders(in); err != nil {
		return nil, err
	}
	w, err := endpoints.NewWebhook(ctx, p.s.policy, p.caller, in)
	if err != nil {
		return nil, err
	}
	w.Managed = true
	limit, err := p.checker.CheckWebhook(ctx, *w)
	if err != nil {
		return nil, err
	}
	if err := p.count(name.endpointScope, limit); err != nil {
		return nil, err
	}
	change := newEndpointChange(name, "", actionCreate)
	change.create = w
	return change, nil
}

// count adds a planned endpoint to its scope, so that the plan fails before the store would refuse a part of it.
func (p *endpointPlanner) count(scope endpointScope, limit int) error {
	p.counts[scope]++
	if limit > 0 && p.counts[scope] > limit {
		return surehook.Errorf(surehook.LimitReached, "would exceed the limit of %d endpoints in its scope; raise --max-webhooks", limit)
	}
	return nil
}

func (p *endpointPlanner) planUpdate(ctx context.Context, ep *surehook.Endpoint, entry *AppliedWebhook) (*endpointChange, error) {
	in := &entry.WebhookInput
	if err := refuseMovedHeaders(in, ep); err != nil {
		return nil, err
	}
	keepHidden(in, ep)
	w, err := endpoints.NewWebhook(ctx, p.s.policy, p.caller, in)
	if err != nil {
		return nil, err
	}
	patch, err := p.s.e.PatchTo(ep, *w)
	if err != nil {
		return nil, err
	}
	patch.Enabled = in.Enabled
	if patch.Enabled == nil && endpointstate.Of(ep).Has(endpointstate.Disabled) {
		patch.Enabled = new(false) // so that a new URL keeps the reason
	}
	patch.KeepHold = true
	updated, patches, err := p.checkUpdate(ctx, ep, patch)
	if err != nil {
		return nil, err
	}
	if err := entry.refuseWidening(ep, updated); err != nil {
		return nil, err
	}
	if storage.CountsAgain(ep, updated) {
		if err := p.count(nameOf(ep).endpointScope, p.s.parts.EndpointLimit(updated)); err != nil {
			return nil, err
		}
	}
	change := newEndpointChange(nameOf(ep), ep.ID, actionNone)
	change.DisabledReason = updated.DisabledReason
	change.WasDisabled = endedDisabling(ep, updated)
	change.Changed = endpointsettings.Changed(ep, updated)
	if len(change.Changed) == 0 && ep.DisabledReason != updated.DisabledReason { // a hold ends
		change.Changed = []string{"enabled"}
	}
	if len(change.Changed) > 0 {
		change.patches = patches
	}
	if err := p.planSecret(updated, w.Secret, change); err != nil {
		return nil, err
	}
	if len(change.Changed) > 0 {
		change.Action = actionUpdate
	}
	change.OldSecrets, err = p.s.oldSecrets(ctx, ep, newSecrets{current: change.secret, secondary: newSecondarySecret(ep, updated, w.Credentials)})
	return change, err
}

// refuseMovedHeaders keeps a placeholder from taking a stored header to another server. The
// engine guards the other credentials, but cannot tell a filled-in header from a given one.
func refuseMovedHeaders(in *endpoints.WebhookInput, ep *surehook.Endpoint) error {
	if url := unmasked(in.URL, ep.URL); url == "" || credential.SameOrigin(ep.URL, url) {
		return nil
	}
	for _, name := range slices.Sorted(maps.Keys(ep.Headers)) {
		if in.Headers[name] == credential.Hidden {
			return surehook.Invalid("headers."+name, "must be given again when the URL's scheme, host or port changes; replace the placeholder, or remove the header")
		}
	}
	return nil
}

// checkUpdate returns an update's result and its patches. A new URL normally holds an endpoint
// until a test passes. The author of a file knows the receiver, so the endpoint keeps its state
// instead, unless the pylota profile or a destination requires the test.
func (p *endpointPlanner) checkUpdate(ctx context.Context, ep *surehook.Endpoint, patch engine.Patch) (*surehook.Endpoint, []engine.Patch, error) {
	updated, err := p.checker.CheckUpdate(ctx, ep.ID, patch)
	if err != nil {
		return nil, nil, err
	}
	if state := endpointstate.Of(updated); !state.Has(endpointstate.Untested) || state.NeedsTest {
		return updated, []engine.Patch{patch}, nil
	}
	enabled := endpointstate.Of(ep).Keeps
	apitypes.Assign(&enabled, patch.Enabled)
	if !enabled { // only a patch without a URL ends a hold this way
		updated.DisabledReason = surehook.ReasonManual
		return updated, []engine.Patch{patch, {Enabled: &enabled}}, nil
	}
	patch.Enabled = &enabled
	updated, err = p.checker.CheckUpdate(ctx, ep.ID, patch)
	return updated, []engine.Patch{patch}, err
}

func (p *endpointPlanner) planSecret(ep *surehook.Endpoint, secret string, change *endpointChange) error {
	if secret == "" {
		return nil
	}
	current, err := p.s.e.IsCurrentSecret(ep, secret)
	if err != nil {
		return err
	}
	if !current {
		change.secret = secret
		change.Changed = append(change.Changed, "secret")
	}
	return nil
}

func (s *Service) applyEndpoint(ctx context.Context, c *access.Principal, change *endpointChange) error {
	switch change.Action {
	case actionCreate:
		ep, _, err := s.e.CreateWebhook(ctx, *change.create, c.Actor())
		if err != nil {
			return err
		}
		change.ID = ep.ID
	case actionRemove:
		return s.e.DeleteWebhook(ctx, change.ID, c.Actor())
	}
	for _, patch := range change.patches {
		old, err := s.store.Endpoint(ctx, change.ID)
		if err != nil {
			return err
		}
		updated, err := s.e.UpdateWebhook(ctx, change.ID, patch, c.Actor())
		if err != nil {
			return err
		}
		if u := endpoints.ReportUnsubscribed(ctx, s.e, s.log, c, old, updated); u != nil {
			change.Warnings = append(change.Warnings, u.Warning(change.ID))
		}
	}
	if change.secret == "" {
		return nil
	}
	rotated, err := endpoints.Rotate(ctx, s.e, c, change.ID, change.secret, engine.DefaultOverlap)
	if err != nil {
		return err
	}
	if rotated.Warning != "" {
		change.Warnings = append(change.Warnings, rotated.Warning)
	}
	return nil
}

// The actions of a plan for endpoints.
const (
	actionCreate = "create"
	actionUpdate = "update"
	actionRemove = "remove"
	actionNone   = "none"
)
