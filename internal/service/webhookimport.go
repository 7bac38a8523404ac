package service

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"reflect"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/engine"
	"github.com/surehook/surehook/internal/core/endpoint/endpointsettings"
	"github.com/surehook/surehook/internal/core/engineparts"
	"github.com/surehook/surehook/internal/core/event/accept"
	"github.com/surehook/surehook/internal/core/secret/credential"
	"github.com/surehook/surehook/internal/core/storage"
	"github.com/surehook/surehook/internal/service/operation"
)

// MaxImportedWebhooks is the number of endpoints in one call of ImportWebhooks. It bounds the
// time for which a transaction delays other writes.
const MaxImportedWebhooks = 500

const actionRefuse = "refuse"

// ImportWebhooksInput is the input of ImportWebhooks.
type ImportWebhooksInput struct {
	Endpoints []ImportedWebhook `json:"endpoints" minItems:"1" maxItems:"500" doc:"The endpoints, each with a uid. An omitted setting gets its default in a new endpoint, and is kept in an existing one."`
	Update    bool              `json:"update,omitempty" doc:"Changes existing endpoints. A new URL or secret applies at once."`
	DryRun    bool              `json:"dry_run,omitempty" doc:"Returns the results, and changes nothing."`

	AllowPlatform bool `json:"allow_platform,omitempty" doc:"Accepts endpoints without a tenant or partner, which receive every tenant's events."`
}

// ImportedWebhook is one endpoint of an import.
type ImportedWebhook struct {
	WebhookInput
	Paused *bool `json:"paused,omitempty" doc:"Whether the endpoint is paused. Its deliveries stay pending."`
}

// WebhookImportReport is the result of ImportWebhooks. It holds no setting's value.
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
}

// importEngine is the part of the engine that validates and stores imported endpoints.
type importEngine interface {
	PlanCreation(ctx context.Context, w engine.Webhook, by engine.Actor) (*storage.NewEndpoint, error)
	PlanUpdate(ctx context.Context, stored *surehook.Endpoint, p engine.Patch, secret string, by engine.Actor) (*storage.EndpointUpdate, []string, error)
	Save(ctx context.Context, creates []*storage.NewEndpoint, updates []*storage.EndpointUpdate) error
}

// importBatch is one call of ImportWebhooks.
type importBatch struct {
	s      *Service
	engine importEngine
}

// importRow is the progress of one endpoint through ImportWebhooks.
type importRow struct {
	in      *ImportedWebhook
	name    storage.EndpointName
	stored  *surehook.Endpoint
	changed []string
	create  *storage.NewEndpoint
	update  *storage.EndpointUpdate
	err     error
}

// ImportWebhooks creates the endpoints that do not exist, and may update the others. An
// invalid endpoint does not stop the rest.
func (s *Service) ImportWebhooks(ctx context.Context, c *Principal, in ImportWebhooksInput) (*WebhookImportReport, error) {
	if err := s.begin(c, operation.ImportWebhooks, &NoInput{}); err != nil {
		return nil, err
	}
	switch {
	case len(in.Endpoints) == 0:
		return nil, surehook.Invalid("endpoints", "must not be empty")
	case len(in.Endpoints) > MaxImportedWebhooks:
		return nil, surehook.Invalid("endpoints", fmt.Sprintf("must have at most %d entries", MaxImportedWebhooks))
	}
	// A resumed import waits for the last request of the interrupted one.
	unlock, err := s.flights.enter(ctx, "import endpoints")
	if err != nil {
		return nil, err
	}
	defer unlock()
	batch := importBatch{s: s, engine: engineparts.Of(s.e).NewImporter()}
	rows, err := batch.plan(ctx, c.withCachedTenants(), &in)
	if err != nil {
		return nil, err
	}
	if err := batch.save(ctx, rows, in.DryRun); err != nil {
		return nil, err
	}
	return &WebhookImportReport{Items: mapSlice(rows, func(r *importRow) WebhookImportResult { return r.result(in.DryRun) })}, nil
}

// cachedTenants resolves names as publishing does, without a read of the store for each.
type cachedTenants struct{ tenantDirectory }

func (t cachedTenants) TenantID(ctx context.Context, name string) (string, error) {
	return t.CachedTenantID(ctx, name)
}

func (c *Principal) withCachedTenants() *Principal {
	cached := *c
	cached.tenants = cachedTenants{c.tenants}
	return &cached
}

func (im *importBatch) plan(ctx context.Context, c *Principal, in *ImportWebhooksInput) ([]*importRow, error) {
	var rows, named []*importRow
	for i := range in.Endpoints {
		r := &importRow{in: &in.Endpoints[i]}
		rows = append(rows, r)
		if r.name, r.err = r.in.identify(c, in.AllowPlatform); r.err == nil {
			named = append(named, r)
		} else if _, refused := refusalOf(r.err); !refused {
			return nil, r.err
		}
	}
	stored, err := im.s.caps.EndpointBatches.Find(ctx, mapSlice(named, func(r *importRow) storage.EndpointName { return r.name }))
	if err != nil {
		return nil, err
	}
	listed := map[storage.EndpointName]bool{}
	for i, r := range named {
		if r.stored = stored[i]; r.stored != nil {
			r.name.UID = r.stored.ID // another row may name it by its ID
		}
		switch {
		case listed[r.name]:
			r.err = surehook.Invalid("uid", "is listed twice in its scope")
		case r.stored == nil:
			r.err = im.planCreation(ctx, c, r)
		default:
			r.err = im.planUpdate(ctx, c, r, in.Update)
		}
		listed[r.name] = true
		if _, refused := refusalOf(r.err); r.err != nil && !refused {
			return nil, r.err
		}
	}
	return rows, nil
}

// identify validates the fields as begin would, and returns the endpoint's name.
func (b *ImportedWebhook) identify(c *Principal, allowPlatform bool) (storage.EndpointName, error) {
	check := inputCheck{operation: operation.ImportWebhooks}
	if err := cmp.Or(check.value(reflect.ValueOf(b), reflect.StructField{}, "", false), b.refusePlaceholders()); err != nil {
		return storage.EndpointName{}, err
	}
	if b.UID == "" {
		return storage.EndpointName{}, surehook.Invalid("uid", "is required")
	}
	if b.Secret == credential.Hidden {
		return storage.EndpointName{}, surehook.Invalid("secret", "is the placeholder "+credential.Hidden+"; give the real value, or omit it")
	}
	if b.SessionID != "" {
		return storage.EndpointName{}, surehook.Invalid("session_id", "cannot be imported, because the endpoint would end with its session")
	}
	if b.TenantID == "" && b.PartnerID == "" && !allowPlatform {
		return storage.EndpointName{}, surehook.Invalid("tenant_id", "is missing, so the endpoint would receive every tenant's events; if that is intended, add --allow-platform (allow_platform in the API)")
	}
	owner, err := c.endpointOwner(b.TenantID, b.PartnerID)
	if err != nil {
		return storage.EndpointName{}, err
	}
	return storage.EndpointName{Tenant: owner.Tenant, Partner: owner.Partner, UID: b.UID}, nil
}

func (im *importBatch) planCreation(ctx context.Context, c *Principal, r *importRow) error {
	w, err := im.s.newWebhook(ctx, c, &r.in.WebhookInput)
	if err != nil {
		return err
	}
	assign(&w.Limits.Paused, r.in.Paused)
	r.create, err = im.engine.PlanCreation(ctx, *w, c.Actor())
	return err
}

func (im *importBatch) planUpdate(ctx context.Context, c *Principal, r *importRow, allowed bool) error {
	patch, err := im.patch(ctx, c, r.stored, r.in)
	if err != nil {
		return err
	}
	update, changed, err := im.engine.PlanUpdate(ctx, r.stored, patch, r.in.Secret, c.Actor())
	if err != nil {
		return err
	}
	r.changed = changed
	if !allowed || len(changed) == 0 {
		return nil
	}
	if r.stored.Managed {
		return surehook.Errorf(surehook.Conflict, "the endpoint is managed by apply; change it in that file")
	}
	r.update = update
	return nil
}

// patch returns a patch of the settings that b gives, if the caller may have such an endpoint.
func (im *importBatch) patch(ctx context.Context, c *Principal, ep *surehook.Endpoint, b *ImportedWebhook) (engine.Patch, error) {
	const fixed = "cannot be changed; create a new endpoint"
	switch {
	case b.Target != "" && (b.Target == toPull) != ep.Pulled():
		return engine.Patch{}, surehook.Invalid("target", fixed)
	case b.Signature != "" && b.Signature != ep.Signature:
		return engine.Patch{}, surehook.Invalid("signature", fixed)
	case b.Urgency != "" && b.Urgency != ep.Urgency:
		return engine.Patch{}, surehook.Invalid("urgency", fixed)
	}
	whole := b.WebhookInput // with the stored values that newWebhook has to see
	whole.URL = cmp.Or(b.URL, ep.URL)
	if ep.Pulled() {
		whole.Target = toPull
	}
	if b.EventTypes.pointer() == nil {
		whole.EventTypes = Optional[[]string]{Set: true, Value: ep.EventTypes}
	}
	w, err := im.s.newWebhook(ctx, c, &whole)
	if err != nil {
		return engine.Patch{}, err
	}
	p := engine.Patch{Enabled: b.Enabled, Paused: b.Paused, EventTypes: b.EventTypes.pointer(),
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
		return im.s.caps.EndpointBatches.Check(ctx, creates, updates)
	}
	return im.engine.Save(ctx, creates, updates)
}

func (r *importRow) result(dryRun bool) WebhookImportResult {
	out := WebhookImportResult{Action: actionNone, TenantID: r.name.Tenant, PartnerID: r.name.Partner, Changed: r.changed}
	if r.stored != nil {
		out.ID = r.stored.ID
	}
	err := r.err
	switch {
	case r.update != nil:
		out.Action = actionUpdate
		out.Capacity = r.update.Capacity
		err = r.update.Err
	case r.create != nil:
		out.Action = actionCreate
		out.Capacity = r.create.Capacity
		err = r.create.Err
		if !dryRun {
			out.ID = r.create.Endpoint.ID
		}
	}
	if err != nil {
		out, _ = refusalOf(err)
	}
	return out
}

// refusalOf returns the result of an endpoint that failed, and whether the endpoint itself is
// the cause. Otherwise the server is, and the error's text is not for the caller.
func refusalOf(err error) (result WebhookImportResult, refused bool) {
	if denied, ok := errors.AsType[*PermissionError](err); ok {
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
