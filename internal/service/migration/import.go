package migration

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/engine"
	"github.com/surehook/surehook/internal/core/endpoint/endpointsettings"
	"github.com/surehook/surehook/internal/core/engineparts"
	"github.com/surehook/surehook/internal/core/event/accept"
	"github.com/surehook/surehook/internal/core/secret/credential"
	"github.com/surehook/surehook/internal/core/storage"
	"github.com/surehook/surehook/internal/service/access"
	"github.com/surehook/surehook/internal/service/apitypes"
	"github.com/surehook/surehook/internal/service/endpoints"
	"github.com/surehook/surehook/internal/service/operation"
	"github.com/surehook/surehook/internal/service/validation"
)

// MaxImportedWebhooks is the number of endpoints in one call of ImportWebhooks. It bounds the
// time for which a transaction delays other writes.
const MaxImportedWebhooks = 500

const actionRefuse = "refuse"

const isPlaceholder = "is the placeholder " + credential.Hidden + "; give the real value, or omit it"

// ImportWebhooksInput is the input of ImportWebhooks.
type ImportWebhooksInput struct {
	Endpoints []ImportedWebhook `json:"endpoints" minItems:"1" maxItems:"500" doc:"The endpoints, each with a uid. An omitted setting gets its default in a new endpoint, and is kept in an existing one."`
	Update    bool              `json:"update,omitempty" doc:"Changes existing endpoints. A new URL needs no test. A new secret overlaps with the old one, unless sync or previous_secret is set."`
	DryRun    bool              `json:"dry_run,omitempty" doc:"Returns the results, and changes nothing."`

	Sync                  bool   `json:"sync,omitempty" doc:"Like update, and resets the settings that an endpoint lists in empty, except url, secret, profile, enabled and paused. It deletes no endpoint."`
	EmptyEventTypes       string `json:"empty_event_types,omitempty" enum:"all,disable" doc:"Whether an endpoint with empty event types gets all types, or is disabled. Without it, such an endpoint is refused if it is new, or with sync."`
	AllowOldSecrets       bool   `json:"allow_old_secrets,omitempty" doc:"Lets an endpoint sign with a secret that was replaced earlier. Without it, such an endpoint is refused."`
	AllowMovedCredentials bool   `json:"allow_moved_credentials,omitempty" doc:"Lets stored credentials follow a URL to another scheme, host or port. Without it, such an endpoint is refused."`
}

// ImportedWebhook is one endpoint of an import.
type ImportedWebhook struct {
	endpoints.WebhookInput
	Paused *bool `json:"paused,omitempty" doc:"Whether the endpoint is paused. Its deliveries stay pending."`

	PreviousSecret          string   `json:"previous_secret,omitempty" maxLength:"16384" doc:"A second secret that also signs, as after a rotation. The profile must carry two signatures."`
	PreviousSecretExpiresAt string   `json:"previous_secret_expires_at,omitempty" maxLength:"100" doc:"When previous_secret stops signing, with a time zone. Required with it, and at most the profile's longest overlap from now."`
	Empty                   []string `json:"empty,omitempty" maxItems:"100" doc:"The omitted fields for which the source has a column without a value. With sync they are reset, and otherwise reported in kept."`
}

// WebhookImportReport is the result of ImportWebhooks. It holds no secret.
type WebhookImportReport struct {
	Items []WebhookImportResult `json:"items" doc:"One result for each endpoint, in order."`
}

// WebhookImportResult describes what an import does with one endpoint.
type WebhookImportResult struct {
	Action    string   `json:"action" enum:"create,update,none,refuse" doc:"What happens to the endpoint."`
	ID        string   `json:"id,omitempty" doc:"The endpoint's ID. Absent if it is refused, or if a dry run would create it."`
	TenantID  string   `json:"tenant_id,omitempty" doc:"The ID of the endpoint's tenant. Absent if it is refused."`
	PartnerID string   `json:"partner_id,omitempty" doc:"The ID of the endpoint's partner. Absent if it is refused."`
	Changed   []string `json:"changed,omitempty" doc:"The settings in which an existing endpoint differs from the request. They change only if the action is update."`
	Capacity  int      `json:"capacity,omitempty" doc:"For a new endpoint, or a gone one that a dry run would enable, how many more its owner could have before this request. Absent if there is no limit."`
	Code      string   `json:"code,omitempty" doc:"The error code of a refused endpoint."`
	Reason    string   `json:"reason,omitempty" doc:"Why the endpoint is refused."`

	Kept             []string `json:"kept,omitempty" doc:"The settings listed in empty that keep a stored value other than the default."`
	MovedCredentials []string `json:"moved_credentials,omitempty" doc:"The stored credentials that the request does not give, and that follow the URL to another scheme, host or port."`
	OldSecrets       []string `json:"old_secrets,omitempty" doc:"Why the update needed allow_old_secrets, with one sentence for each signing secret."`
	AllEventTypes    bool     `json:"all_event_types,omitempty" doc:"Whether the request has no event types for the endpoint, and it receives all of them."`
	DisabledReason   string   `json:"disabled_reason,omitempty" doc:"Why the endpoint is disabled afterward. Absent if it is enabled."`
	WasDisabled      string   `json:"was_disabled,omitempty" doc:"Why the server had disabled the endpoint, if the update ends that state."`
	Warnings         []string `json:"warnings,omitempty" doc:"Probable mistakes, such as an event type that is not in the catalog."`
}

// importEngine is the part of the engine that validates and stores imported endpoints.
type importEngine interface {
	PlanCreation(ctx context.Context, w engine.Webhook, previous engineparts.PreviousSecret, by engine.Actor) (*storage.NewEndpoint, error)
	PlanUpdate(ctx context.Context, stored *surehook.Endpoint, p engine.Patch, row engineparts.ImportedRow, by engine.Actor) (*engineparts.ImportPlan, error)
	Save(ctx context.Context, creates []*storage.NewEndpoint, updates []*storage.EndpointUpdate) error
}

// importBatch is one call of ImportWebhooks.
type importBatch struct {
	s        *Service
	engine   importEngine
	in       *ImportWebhooksInput
	warnings map[string][]string // by the list of event types
}

// importRow is the progress of one endpoint through ImportWebhooks.
type importRow struct {
	in         *ImportedWebhook
	name       storage.EndpointName
	stored     *surehook.Endpoint
	plan       engineparts.ImportPlan // zero for a new endpoint
	oldSecrets []string
	noTypes    bool
	create     *storage.NewEndpoint
	update     *storage.EndpointUpdate
	err        error
}

// ImportWebhooks creates the endpoints that do not exist, and may update the others. An
// invalid endpoint does not stop the rest.
func (s *Service) ImportWebhooks(ctx context.Context, c *access.Principal, in ImportWebhooksInput) (*WebhookImportReport, error) {
	if err := s.gate.Begin(c, operation.ImportWebhooks, &apitypes.NoInput{}); err != nil {
		return nil, err
	}
	switch {
	case len(in.Endpoints) == 0:
		return nil, surehook.Invalid("endpoints", "must not be empty")
	case len(in.Endpoints) > MaxImportedWebhooks:
		return nil, surehook.Invalid("endpoints", fmt.Sprintf("must have at most %d entries", MaxImportedWebhooks))
	case !slices.Contains([]string{"", emptyMeansAll, emptyMeansDisable}, in.EmptyEventTypes):
		return nil, surehook.Invalid("empty_event_types", "must be all or disable")
	}
	in.Update = in.Update || in.Sync
	// A resumed import waits for the last request of the interrupted one.
	if err := s.importing.Acquire(ctx, 1); err != nil {
		return nil, err
	}
	defer s.importing.Release(1)
	batch := importBatch{s: s, engine: engineparts.Of(s.e).NewImporter(), in: &in, warnings: map[string][]string{}}
	rows, err := batch.plan(ctx, c.WithCachedTenants())
	if err != nil {
		return nil, err
	}
	if err := batch.save(ctx, rows, in.DryRun); err != nil {
		return nil, err
	}
	return &WebhookImportReport{Items: apitypes.MapSlice(rows, func(r *importRow) WebhookImportResult { return batch.result(ctx, c, r) })}, nil
}

func (im *importBatch) plan(ctx context.Context, c *access.Principal) ([]*importRow, error) {
	var rows, named []*importRow
	for _, in := range im.in.Endpoints {
		r := &importRow{in: &in}
		rows = append(rows, r)
		if r.name, r.err = r.in.identify(c, im.in); r.err == nil {
			named = append(named, r)
		} else if _, refused := refusalOf(r.err); !refused {
			return nil, r.err
		}
	}
	stored, err := im.s.store.FindEndpoints(ctx, apitypes.MapSlice(named, func(r *importRow) storage.EndpointName { return r.name }))
	if err != nil {
		return nil, err
	}
	listed := map[storage.EndpointName]bool{}
	for i, r := range named {
		if r.stored = stored[i]; r.stored != nil {
			r.name.UID = r.stored.ID // another row may name it by its ID
		}
		if listed[r.name] {
			r.err = surehook.Invalid("uid", "is listed twice in its scope")
		} else {
			r.err = im.planRow(ctx, c, r)
		}
		listed[r.name] = true
		if _, refused := refusalOf(r.err); r.err != nil && !refused {
			return nil, r.err
		}
	}
	return rows, nil
}

// identify validates the fields as Gate.Begin would, and returns the endpoint's name.
func (b *ImportedWebhook) identify(c *access.Principal, in *ImportWebhooksInput) (storage.EndpointName, error) {
	if err := cmp.Or(validation.Check(operation.ImportWebhooks, b, ""), refusePlaceholders(&b.WebhookInput), b.checkEmpty(in.EmptyEventTypes)); err != nil {
		return storage.EndpointName{}, err
	}
	if b.UID == "" {
		return storage.EndpointName{}, surehook.Invalid("uid", "is required")
	}
	if b.Secret == credential.Hidden {
		return storage.EndpointName{}, surehook.Invalid("secret", isPlaceholder)
	}
	if b.SessionID != "" {
		return storage.EndpointName{}, surehook.Invalid("session_id", "cannot be imported, because the endpoint would end with its session")
	}
	// An update needs its scope too. Otherwise a customer's row could change a platform endpoint with the same uid.
	if err := accept.EndpointScope(b.TenantID, b.PartnerID, b.Platform); err != nil {
		return storage.EndpointName{}, err
	}
	scope, err := c.EndpointScope(b.TenantID, b.PartnerID)
	if err != nil {
		return storage.EndpointName{}, err
	}
	return storage.EndpointName{Tenant: scope.Tenant, Partner: scope.Partner, UID: b.UID}, nil
}

func (im *importBatch) planRow(ctx context.Context, c *access.Principal, r *importRow) error {
	previous, err := r.in.previous()
	if err != nil {
		return err
	}
	if err := im.resolveEmptyTypes(r); err != nil {
		return err
	}
	if r.stored == nil {
		return im.planCreation(ctx, c, r, previous)
	}
	return im.planUpdate(ctx, c, r, previous)
}

func (im *importBatch) planCreation(ctx context.Context, c *access.Principal, r *importRow, previous engineparts.PreviousSecret) error {
	w, err := endpoints.NewWebhook(ctx, im.s.policy, c, &r.in.WebhookInput)
	if err != nil {
		return err
	}
	apitypes.Assign(&w.Limits.Paused, r.in.Paused)
	r.create, err = im.engine.PlanCreation(ctx, *w, previous, c.Actor())
	return err
}

func (im *importBatch) planUpdate(ctx context.Context, c *access.Principal, r *importRow, previous engineparts.PreviousSecret) error {
	patch, err := im.patch(ctx, c, r.stored, r.in)
	if err != nil {
		return err
	}
	row := engineparts.ImportedRow{Secret: r.in.Secret, Previous: previous, Empty: r.in.Empty, Sync: im.in.Sync}
	plan, err := im.engine.PlanUpdate(ctx, r.stored, patch, row, c.Actor())
	if err != nil {
		return err
	}
	r.plan = *plan
	if !im.in.Update || len(plan.Changed) == 0 {
		return nil
	}
	secondary := newSecondarySecret(r.stored, plan.Update.Result, r.in.Credentials())
	r.oldSecrets, err = im.s.oldSecrets(ctx, r.stored, newSecrets{current: plan.NewSecret, previous: plan.NewPrevious, secondary: secondary})
	if err != nil {
		return err
	}
	if err := im.permitUpdate(r); err != nil {
		return err
	}
	r.update = plan.Update
	return nil
}

// patch returns a patch of the settings that b gives, if the caller may have such an endpoint.
func (im *importBatch) patch(ctx context.Context, c *access.Principal, ep *surehook.Endpoint, b *ImportedWebhook) (engine.Patch, error) {
	const fixed = "cannot be changed; create a new endpoint"
	switch {
	case b.Target != "" && (b.Target == endpoints.TargetPull) != ep.Pulled():
		return engine.Patch{}, surehook.Invalid("target", fixed)
	case b.Signature != "" && b.Signature != ep.Signature:
		return engine.Patch{}, surehook.Invalid("signature", fixed)
	case b.Urgency != "" && b.Urgency != ep.Urgency:
		return engine.Patch{}, surehook.Invalid("urgency", fixed)
	}
	whole := b.WebhookInput // with the stored values that NewWebhook has to see
	whole.URL = cmp.Or(b.URL, ep.URL)
	if ep.Pulled() {
		whole.Target = endpoints.TargetPull
	}
	if b.EventTypes.Pointer() == nil {
		whole.EventTypes = apitypes.Optional[[]string]{Set: true, Value: ep.EventTypes}
	}
	w, err := endpoints.NewWebhook(ctx, im.s.policy, c, &whole)
	if err != nil {
		return engine.Patch{}, err
	}
	p := engine.Patch{Enabled: b.Enabled, Paused: b.Paused, EventTypes: b.EventTypes.Pointer(),
		OAuth2: w.Credentials.OAuth2, BasicAuth: w.Credentials.BasicAuth, TLS: w.Credentials.TLS,
		SecondarySignature: w.Credentials.SecondarySignature, Destination: w.Credentials.Destination}
	w.URL = b.URL
	endpointsettings.CopyNonZero(&p, w, "uid", "event_types")
	if b.Limits != nil {
		p.Limits = &w.Limits
	}
	if b.Ordering != "" {
		p.Ordered = &w.Ordered
	}
	return p, nil
}

func (im *importBatch) save(ctx context.Context, rows []*importRow, dryRun bool) error {
	var creates []*storage.NewEndpoint
	var updates []*storage.EndpointUpdate
	for _, r := range rows {
		if r.create != nil {
			creates = append(creates, r.create)
		}
		if r.update != nil {
			updates = append(updates, r.update)
		}
	}
	switch {
	case len(creates) == 0 && len(updates) == 0:
		return nil
	case dryRun:
		return im.s.store.CheckEndpoints(ctx, creates, updates)
	}
	return im.engine.Save(ctx, creates, updates)
}

// outcome returns the endpoint as the import leaves it, or why the row is refused.
func (r *importRow) outcome() (*surehook.Endpoint, error) {
	switch {
	case r.update != nil:
		return r.update.Result, r.update.Err
	case r.create != nil:
		return r.create.Endpoint, r.create.Err
	}
	return r.stored, r.err
}

func (im *importBatch) result(ctx context.Context, c *access.Principal, r *importRow) WebhookImportResult {
	ep, err := r.outcome()
	if err != nil {
		refusal, _ := refusalOf(err)
		return refusal
	}
	out := WebhookImportResult{Action: actionNone, ID: ep.ID, TenantID: r.name.Tenant, PartnerID: r.name.Partner,
		Changed: r.plan.Changed, Kept: r.plan.Kept, DisabledReason: ep.DisabledReason,
		AllEventTypes: r.noTypes && ep.Enabled && slices.Contains(ep.EventTypes, "*"), Warnings: im.subscriptionWarnings(ctx, c, ep.EventTypes)}
	switch {
	case r.update != nil:
		out.Action = actionUpdate
		out.Capacity = r.update.Capacity
		out.WasDisabled = endedDisabling(r.stored, ep)
		out.OldSecrets = r.oldSecrets
		out.MovedCredentials = r.plan.Moved
	case r.create != nil:
		out.Action = actionCreate
		out.Capacity = r.create.Capacity
		if im.in.DryRun {
			out.ID = ""
		}
	}
	return out
}

// refusalOf returns the result of an endpoint that failed, and whether the endpoint itself is
// the cause. Otherwise the server is, and the error's text is not for the caller.
func refusalOf(err error) (result WebhookImportResult, refused bool) {
	if denied, ok := errors.AsType[*access.PermissionError](err); ok {
		return WebhookImportResult{Action: actionRefuse, Code: string(surehook.Forbidden), Reason: denied.Error()}, true
	}
	e, ok := errors.AsType[*surehook.Error](err)
	if !ok || e.Code == surehook.Internal || e.Code == surehook.Unavailable {
		return WebhookImportResult{Action: actionRefuse, Code: string(surehook.Internal), Reason: "the server failed; try again"}, false
	}
	result = WebhookImportResult{Action: actionRefuse, Code: string(e.Code), Reason: e.Message}
	if len(e.Fields) > 0 {
		result.Reason = accept.ClipPath(e.Fields[0].Path) + ": " + e.Fields[0].Message
	}
	return result, true
}
