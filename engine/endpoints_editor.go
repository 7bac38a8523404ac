package engine

import (
	"cmp"
	"context"
	"time"
	"unicode/utf8"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/engine/internal/endpoint"
	"github.com/surehook/surehook/internal/core/egress"
	"github.com/surehook/surehook/internal/core/endpoint/endpointsettings"
	"github.com/surehook/surehook/internal/core/event/accept"
	"github.com/surehook/surehook/internal/core/event/expr"
	"github.com/surehook/surehook/internal/core/event/svixid"
	"github.com/surehook/surehook/internal/core/storage"
	"github.com/surehook/surehook/internal/core/wire/destination"
	"github.com/surehook/surehook/internal/core/wire/profiles"
	"github.com/surehook/surehook/profile"
)

// editor creates, changes and deletes endpoints. Its exported methods are documented on Engine.
type editor struct {
	store        storage.Endpoints
	writer       *endpoint.Writer
	secrets      *endpoint.Secrets
	credentials  *endpoint.Credentials
	destinations *endpoint.Destinations
	client       *egress.Client
	expressions  *expr.Evaluator
	profiles     profiles.Resolver
	maxWebhooks  int
	audit        auditFunc
	now          func() time.Time
	newID        func(prefix string) string
	sessionInbox func(ctx context.Context, of SessionScope, id string) (int64, error)
	skipDNS      bool // URLs are checked without resolving their names
}

// checkURL validates an endpoint's URL, and makes it canonical.
func (ed *editor) checkURL(ctx context.Context, ep *surehook.Endpoint) error {
	if ed.skipDNS {
		return endpoint.CanonicalURL(ed.client, ep)
	}
	return endpoint.CheckURL(ctx, ed.client, ep)
}

func (ed *editor) checkTokenAddress(ctx context.Context, o *surehook.OAuth2) error {
	if ed.skipDNS {
		return nil
	}
	return ed.credentials.CheckTokenAddress(ctx, o)
}

func (ed *editor) CreateWebhook(ctx context.Context, w Webhook, by Actor) (*surehook.Endpoint, string, error) {
	ep, err := ed.draft(ctx, ed.newID("whk"), w)
	if err != nil {
		return nil, "", err
	}
	return ed.register(ctx, ep, w, by)
}

func (ed *editor) CreateSvixWebhook(ctx context.Context, w SvixWebhook, by Actor) (*surehook.Endpoint, error) {
	ep, err := ed.svixEndpoint(w)
	if err != nil {
		return nil, err
	}
	ep, _, err = ed.register(ctx, ep, w.Webhook, by)
	return ep, err
}

// endpointChecker has the editor's dry runs.
type endpointChecker interface {
	CheckWebhook(ctx context.Context, w Webhook) (limit int, err error)
	CheckUpdate(ctx context.Context, id string, p Patch) (*surehook.Endpoint, error)
}

func (ed *editor) checkerWith(drafts profiles.Drafts) endpointChecker {
	checker := *ed
	checker.profiles = ed.profiles.WithDrafts(drafts)
	return &checker
}

func (ed *editor) CheckWebhook(ctx context.Context, w Webhook) (limit int, err error) {
	ep, err := ed.draft(ctx, ed.newID("whk"), w)
	if err != nil {
		return 0, err
	}
	return ed.checkNew(ctx, ep, w)
}

func (ed *editor) CheckSvixWebhook(ctx context.Context, w SvixWebhook) (url string, limit int, err error) {
	ep, err := ed.svixEndpoint(w)
	if err != nil {
		return "", 0, err
	}
	limit, err = ed.checkNew(ctx, ep, w.Webhook)
	if err != nil {
		return "", 0, err
	}
	return ep.URL, limit, nil
}

// build returns a new endpoint with its defaults, given the name of its profile. It validates nothing.
func (ed *editor) build(id string, w Webhook) *surehook.Endpoint {
	now := ed.now()
	ep := &surehook.Endpoint{ID: id, Version: 1, Tenant: w.Tenant, Partner: w.Partner, Limits: w.Limits, Enabled: !w.Disabled, Managed: w.Managed,
		CreatedAt: now, UpdatedAt: now}
	endpointsettings.Copy(ep, &w)
	ep.Method = endpoint.StoredMethod(w.Method)
	if w.Disabled {
		ep.DisabledReason = surehook.ReasonManual
	}
	if w.Pull {
		ep.Inbox, ep.Urgency = storage.OwnInbox, w.Urgency
	}
	if ep.EventTypes == nil {
		ep.EventTypes = []string{"*"}
	}
	if ep.Envelope == "" {
		ep.Envelope = surehook.EnvelopeStandard
		if ep.Profile == profile.PurpleWolf.Name {
			ep.Envelope = profile.PurpleWolf.Envelope
		}
	}
	if ep.Signature == "" {
		ep.Signature = "v1"
	}
	return ep
}

// draft is build with the profile that w names, or the default. A destination is no receiver of
// webhooks, so it does not take a default that would refuse it.
func (ed *editor) draft(ctx context.Context, id string, w Webhook) (*surehook.Endpoint, error) {
	p, err := ed.profiles.Resolve(ctx, w.Profile)
	if err != nil {
		return nil, err
	}
	d := w.Credentials.Destination
	isDestination := d != nil && *d != (surehook.Destination{})
	if w.Profile == "" && isDestination && !p.AllowsBatchesAndDestinations() {
		p = profiles.New(profile.Standard.Name, nil)
	}
	w.Profile = p.Name
	ep := ed.build(id, w)
	ep.ProfileDefinition = p.Definition
	return ep, nil
}

func (ed *editor) svixEndpoint(w SvixWebhook) (*surehook.Endpoint, error) {
	if !svixid.Valid(svixid.Endpoint, w.ID) {
		return nil, surehook.Invalid("id", "must be ep_ followed by 27 letters and digits")
	}
	w.Profile = profile.Svix.Name
	ep := ed.build(w.ID, w.Webhook)
	ep.UID = w.UID
	set(&ep.CreatedAt, w.CreatedAt)
	return ep, nil
}

// endpointLimit returns how many endpoints the scope of ep may have; 0 is unlimited.
func (ed *editor) endpointLimit(ep *surehook.Endpoint) int {
	if ed.maxWebhooks > 0 && endpoint.IsSvix(ep) && svixid.Valid(svixid.App, ep.Tenant) {
		return max(ed.maxWebhooks, MaxApplicationEndpoints)
	}
	return max(ed.maxWebhooks, 0)
}

// register checks and stores the endpoint that was built from w.
func (ed *editor) register(ctx context.Context, ep *surehook.Endpoint, w Webhook, by Actor) (*surehook.Endpoint, string, error) {
	if err := ed.prepare(ctx, ep, w); err != nil {
		return nil, "", err
	}
	return ed.create(ctx, ep, w.Secret, by)
}

func (ed *editor) checkNew(ctx context.Context, ep *surehook.Endpoint, w Webhook) (limit int, err error) {
	if err := ed.prepare(ctx, ep, w); err != nil {
		return 0, err
	}
	if _, _, err := ed.secrets.Parse(ep, w.Secret); err != nil {
		return 0, err
	}
	return ed.endpointLimit(ep), nil
}

// prepare checks the endpoint that was built from w, and seals its credentials.
func (ed *editor) prepare(ctx context.Context, ep *surehook.Endpoint, w Webhook) error {
	if err := cmp.Or(endpoint.Check(ep, nil), endpoint.CheckHeaders(w.Headers), endpoint.CheckFilters(&w.Subjects, &w.Identities)); err != nil {
		return err
	}
	if err := ed.checkChangedExpressions(ctx, ep, nil); err != nil {
		return err
	}
	if ep.Pulled() {
		if err := ed.checkPulled(ctx, ep, w); err != nil {
			return err
		}
	} else if err := ed.checkURL(ctx, ep); err != nil {
		return cmp.Or(destination.CheckScheme(w.Credentials.Destination, w.URL), err)
	}
	if err := w.checkScope(); err != nil {
		return err
	}
	var err error
	w.Credentials.Destination, err = ed.destinations.Resolve(ctx, ep, w.Credentials.Destination)
	if err != nil {
		return err
	}
	if err := ed.credentials.Set(ep, w.Credentials); err != nil {
		return err
	}
	if err := ed.checkTokenAddress(ctx, w.Credentials.OAuth2); err != nil {
		return err
	}
	return ed.destinations.CheckAccess(ctx, ep, ep.Credentials.Destination)
}

// checkScope refuses a new endpoint whose scope is omitted. A session states the scope of its endpoints.
func (w *Webhook) checkScope() error {
	if w.Pull && w.Session != "" && !w.Platform {
		return nil
	}
	return accept.EndpointScope(w.Tenant, w.Partner, w.Platform)
}

// checkPulled validates a new pull endpoint, and gives it the inbox of its session, if it has one.
func (ed *editor) checkPulled(ctx context.Context, ep *surehook.Endpoint, w Webhook) error {
	switch {
	case w.URL != "":
		return surehook.Invalid("url", "must be omitted for a pull endpoint")
	case w.Secret != "":
		return surehook.Invalid("secret", "must be omitted: pulled events are not signed")
	case utf8.RuneCountInString(w.Urgency) > 100:
		return surehook.Invalid("urgency", "must be at most 100 characters")
	}
	if err := endpoint.CheckPull(ep); err != nil || w.Session == "" {
		return err
	}
	var err error
	ep.Inbox, err = ed.sessionInbox(ctx, SessionScope{ep.Tenant, ep.Partner}, w.Session)
	return err
}

// checkChangedExpressions compiles the expressions that are not stored yet. was is nil for a
// new endpoint. It may wait for the throttle, so it must not run in a transaction.
func (ed *editor) checkChangedExpressions(ctx context.Context, ep, was *surehook.Endpoint) error {
	for _, kind := range expr.Changed(was, ep) {
		if _, err := ed.expressions.Try(ctx, kind, ep, nil); err != nil {
			return err
		}
	}
	return nil
}

// create gives a validated endpoint its secret, and stores it.
func (ed *editor) create(ctx context.Context, ep *surehook.Endpoint, given string, by Actor) (_ *surehook.Endpoint, shown string, err error) {
	if shown, err = ed.setFirstSecret(ep, given); err != nil {
		return nil, "", err
	}
	if err := ed.writer.Create(ctx, ep, ed.endpointLimit(ep), ed.audit(by, "webhook.create", ep.ID, ep.Tenant, "")); err != nil {
		return nil, "", err
	}
	return ep, shown, nil
}

// setFirstSecret gives a new endpoint the given secret or a generated one, unless it is pulled.
func (ed *editor) setFirstSecret(ep *surehook.Endpoint, given string) (shown string, err error) {
	if ep.Pulled() {
		return "", nil
	}
	raw, shown, err := ed.secrets.Parse(ep, given)
	if err != nil {
		return "", err
	}
	return shown, ed.secrets.Set(ep, raw)
}

func (ed *editor) Declare(ctx context.Context, id string, w Webhook, by Actor) (*surehook.Endpoint, error) {
	was, err := ed.store.Endpoint(ctx, id)
	switch {
	case surehook.CodeOf(err) == surehook.NotFound:
		was = nil
	case err != nil:
		return nil, err
	default:
		w.Profile = cmp.Or(w.Profile, was.Profile)
		if w.Tenant == "" && w.Partner == "" && was.Scope() == surehook.ScopePlatform {
			w.Platform = true
		}
	}
	if err := accept.EndpointScope(w.Tenant, w.Partner, w.Platform); err != nil {
		return nil, err
	}
	want, err := ed.draft(ctx, id, w)
	if err != nil {
		return nil, err
	}
	if err := cmp.Or(endpoint.Check(want, was), endpoint.CheckHeaders(w.Headers), endpoint.CheckFilters(&w.Subjects, &w.Identities)); err != nil {
		return nil, err
	}
	if err := cmp.Or(endpoint.CanonicalURL(ed.client, want), ed.checkChangedExpressions(ctx, want, was)); err != nil {
		return nil, err
	}
	if was != nil {
		if err := guardDeclaredMove(*was, want.URL, w); err != nil {
			return nil, err
		}
		want.Credentials = was.Credentials
	}
	w.Credentials.Destination, err = ed.destinations.Resolve(ctx, want, w.Credentials.Destination)
	if err != nil {
		return nil, err
	}
	if err := ed.credentials.Set(want, w.Credentials); err != nil {
		return nil, err
	}
	if err := ed.destinations.CheckDeclared(ctx, was, want); err != nil {
		return nil, err
	}
	if was == nil {
		was, _, err = ed.create(ctx, want, w.Secret, by)
		return was, err
	}
	return ed.redeclare(ctx, was, want, w, by)
}

// guardDeclaredMove refuses a declaration that takes a stored secret to another server.
func guardDeclaredMove(was surehook.Endpoint, url string, w Webhook) error {
	p := credentialsPatch(w.Credentials)
	p.URL, p.Headers = &url, &w.Headers
	if w.Secret != "" {
		p.MayFollow = []string{"secret"}
	}
	return p.guardCredentials(&was)
}

// credentialsPatch returns the patch that gives an endpoint exactly the credentials c.
func credentialsPatch(c surehook.Credentials) Patch {
	return Patch{
		OAuth2:             cmp.Or(c.OAuth2, &surehook.OAuth2{}),
		BasicAuth:          cmp.Or(c.BasicAuth, &surehook.BasicAuth{}),
		TLS:                cmp.Or(c.TLS, &surehook.ClientTLS{}),
		SecondarySignature: cmp.Or(c.SecondarySignature, &surehook.SecondarySignature{}),
		Destination:        cmp.Or(c.Destination, &surehook.Destination{}),
	}
}

// redeclare makes a stored endpoint match the validated one that was built from w.
func (ed *editor) redeclare(ctx context.Context, was, want *surehook.Endpoint, w Webhook, by Actor) (*surehook.Endpoint, error) {
	raw, _, err := ed.secrets.Parse(want, w.Secret)
	if err != nil {
		return nil, err
	}
	want.Limits = w.Limits
	sameSecret := w.Secret == "" || ed.secrets.IsCurrent(was, raw)
	if sameSecret && endpointsettings.MatchesDeclaration(was, want) {
		return was, nil
	}
	return ed.writer.Update(ctx, was.ID, func(ep *surehook.Endpoint) error {
		old := *ep
		if !ep.Enabled && want.Enabled {
			ep.Health = surehook.Health{LastSuccessAt: ep.Health.LastSuccessAt}
		}
		endpointsettings.ApplyDeclaration(ep, want)
		ep.ProfileDefinition = want.ProfileDefinition
		ep.UpdatedAt = ed.now()
		if w.Secret == "" {
			return ed.secrets.ChangeProfile(ep, &old)
		}
		return ed.secrets.Replace(ep, &old, w.Secret)
	}, ed.audit(by, "webhook.update", was.ID, was.Tenant, ""))
}

func (ed *editor) DeleteWebhook(ctx context.Context, id string, by Actor) error {
	ep, err := ed.store.Endpoint(ctx, id)
	if err == nil && ep.Sentinel != nil {
		err = errOfSentinel
	}
	if err != nil {
		return err
	}
	return ed.writer.Delete(ctx, id, ed.audit(by, "webhook.delete", id, ep.Tenant, ""))
}

func (ed *editor) UpdateWebhook(ctx context.Context, id string, p Patch, by Actor) (*surehook.Endpoint, error) {
	stored, err := ed.store.Endpoint(ctx, id)
	if err != nil {
		return nil, err
	}
	checked, err := ed.checkPatch(ctx, stored, p)
	if err != nil {
		return nil, err
	}
	update := func(ep *surehook.Endpoint) error {
		was := *ep
		if err := ed.applyPatch(ep, checked); err != nil {
			return err
		}
		if endpoint.Unchanged(&was, ep) {
			return endpoint.ErrUnchanged
		}
		return nil
	}
	return ed.writer.Update(ctx, id, update, ed.audit(by, "webhook.update", id, "", ""))
}

func (ed *editor) CheckUpdate(ctx context.Context, id string, p Patch) (*surehook.Endpoint, error) {
	ep, err := ed.store.Endpoint(ctx, id)
	if err != nil {
		return nil, err
	}
	checked, err := ed.checkPatch(ctx, ep, p)
	if err != nil {
		return nil, err
	}
	if err := ed.applyPatch(ep, checked); err != nil {
		return nil, err
	}
	return ep, nil
}

func (ed *editor) PatchTo(ep *surehook.Endpoint, w Webhook) (Patch, error) {
	const fixed = "cannot be changed; create a new endpoint"
	w.Profile = cmp.Or(w.Profile, ep.Profile)
	want := ed.build(ep.ID, w)
	switch {
	case want.Pulled() != ep.Pulled():
		return Patch{}, surehook.Invalid("target", fixed)
	case want.Signature != ep.Signature:
		return Patch{}, surehook.Invalid("signature", fixed)
	case want.Urgency != ep.Urgency:
		return Patch{}, surehook.Invalid("urgency", fixed)
	}
	p := credentialsPatch(w.Credentials)
	p.Limits = &want.Limits
	if w.Secret != "" {
		p.MayFollow = []string{"secret"}
	}
	endpointsettings.Copy(&p, want, "url", "enabled", "uid")
	if w.URL != "" {
		p.URL = &w.URL
	}
	return p, nil
}

// checkedPatch is a patch whose URL is canonical, and whose destination and profile are resolved.
type checkedPatch struct {
	Patch
	definition *surehook.ProfileDefinition // of Profile, if that is a custom one
}

// checkPatch makes the checks that may wait for the store, the network or the expressions'
// throttle, and so must not run in a transaction.
func (ed *editor) checkPatch(ctx context.Context, stored *surehook.Endpoint, p Patch) (*checkedPatch, error) {
	checked := &checkedPatch{Patch: p}
	if p.Profile != nil {
		if *p.Profile == "" {
			return nil, surehook.Invalid("profile", "must not be empty; omit it to keep the profile")
		}
		resolved, err := ed.profiles.Resolve(ctx, *p.Profile)
		if err != nil {
			return nil, err
		}
		checked.definition = resolved.Definition
	}
	return checked, ed.checkSettings(ctx, stored, &checked.Patch)
}

func (ed *editor) checkSettings(ctx context.Context, stored *surehook.Endpoint, p *Patch) (err error) {
	if err := endpoint.CheckFilters(p.Subjects, p.Identities); err != nil {
		return err
	}
	patched := *stored
	p.apply(&patched)
	if err := p.mergeHeaders(&patched); err != nil {
		return err
	}
	if err := ed.checkChangedExpressions(ctx, &patched, stored); err != nil {
		return err
	}
	if p.Headers != nil {
		if err := endpoint.CheckHeaders(*p.Headers); err != nil {
			return err
		}
	}
	if err := ed.checkTokenAddress(ctx, p.OAuth2); err != nil {
		return err
	}
	if p.URL != nil {
		if stored.Pulled() {
			return surehook.Invalid("url", "cannot be set on a pull endpoint; create a new endpoint to deliver to a URL")
		}
		patched.URL = *p.URL
		if err := ed.checkURL(ctx, &patched); err != nil {
			return err
		}
		p.URL = &patched.URL
	}
	if p.Destination, err = ed.destinations.Resolve(ctx, &patched, p.Destination); err != nil {
		return err
	}
	return ed.destinations.CheckAccess(ctx, &patched, p.Destination)
}

// applyPatch applies a patch, and validates the result.
func (ed *editor) applyPatch(ep *surehook.Endpoint, checked *checkedPatch) error {
	p := &checked.Patch
	if ep.Sentinel != nil {
		return errOfSentinel
	}
	if p.Profile != nil && (*p.Profile == profile.PurpleWolf.Name) != (ep.Profile == profile.PurpleWolf.Name) {
		return surehook.Invalid("profile", "uses a different kind of signing secret than this endpoint; create a new endpoint")
	}
	if err := p.guardCredentials(ep); err != nil {
		return err
	}
	was := *ep
	p.apply(ep)
	if p.Profile != nil {
		ep.ProfileDefinition = checked.definition
	}
	if err := p.mergeHeaders(ep); err != nil {
		return err
	}
	if err := ed.moveReceiver(ep, p); err != nil {
		return err
	}
	if err := p.enable(&was, ep); err != nil {
		return err
	}
	ep.UpdatedAt = ed.now()
	if err := cmp.Or(endpoint.CheckPull(ep), ed.credentials.Set(ep, p.credentials(ep.Credentials))); err != nil {
		return err
	}
	if err := endpoint.Check(ep, &was); err != nil {
		return err
	}
	return ed.secrets.ChangeProfile(ep, &was)
}

// moveReceiver applies a patch's URL. If the endpoint then delivers to another place, it
// is disabled until a test passes.
func (ed *editor) moveReceiver(ep *surehook.Endpoint, p *Patch) error {
	next := p.receiver(ep)
	if endpoint.SameReceiver(ep, next) {
		return nil
	}
	if err := ed.destinations.CheckType(ep, next.Credentials.Destination); err != nil {
		return err
	}
	next.Profile = ep.Profile
	if !endpoint.MovesWithoutTest(ep, next) && !p.keepsDisabled(ep) {
		ep.Enabled = false
		ep.DisabledReason = surehook.ReasonURLChanged
	}
	ep.URL = next.URL
	return nil
}

var errOfSentinel = surehook.Errorf(surehook.Conflict, "this endpoint belongs to a sentinel; change or remove it at /sentinels/{id}")
