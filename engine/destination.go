package engine

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/engine/internal/auth"
	"github.com/surehook/surehook/internal/core/destination"
	"github.com/surehook/surehook/internal/core/endpointstate"
	"github.com/surehook/surehook/internal/core/seal"
)

// DestinationTypes returns the types that endpoints of a scope may use.
func (e *Engine) DestinationTypes(scope surehook.Scope) []surehook.DestinationType {
	types := surehook.DestinationTypes()
	if scope == surehook.ScopePlatform || e.opt.TenantDestinations == nil {
		return types
	}
	return slices.DeleteFunc(types, func(t surehook.DestinationType) bool { return !slices.Contains(e.opt.TenantDestinations, t) })
}

// ExternalID returns the external ID that the IAM roles of a tenant or a partner must
// require. With neither, it returns the platform's. It differs only while the master key is lost.
func (e *Engine) ExternalID(ctx context.Context, tenant, partner string) (string, error) {
	if e.externalIDKey.Load() == nil { // endpoints can be managed before Start loads this key
		key, err := e.keys.Setting(ctx, e.store, seal.EventIDKey, e.opt.KeyLost)
		if err != nil {
			return "", fmt.Errorf("loading the key of external IDs: %w", err)
		}
		e.externalIDKey.Store(&key)
	}
	return auth.ExternalID(*e.externalIDKey.Load(), &surehook.Endpoint{Tenant: tenant, Partner: partner}), nil
}

// AWSPrincipal returns the ARN that the trust policy of a destination's role must name.
// It is empty if the server has no usable AWS identity, and so cannot assume roles.
func (e *Engine) AWSPrincipal(ctx context.Context) string { return e.aws.Principal(ctx) }

// resolveDestination returns a copy of want with its defaults and its external ID. It is
// separate from setCredentials, which runs inside a transaction. ep has the final URL and
// the stored destination, if any.
func (e *Engine) resolveDestination(ctx context.Context, ep *surehook.Endpoint, want *surehook.Destination) (*surehook.Destination, error) {
	if want == nil || *want == (surehook.Destination{}) {
		return want, nil
	}
	if ep.Pulled() {
		return nil, surehook.Invalid("destination", notForPull)
	}
	d := *want
	var stored surehook.Destination
	set(&stored, ep.Credentials.Destination)
	if err := destination.Normalize(&d, ep.URL); err != nil {
		return nil, err
	}
	if d.Type != stored.Type { // an endpoint keeps a type that the operator has disallowed since
		if err := e.checkDestinationType(ep, &d); err != nil {
			return nil, err
		}
	}
	d.Auth = cmp.Or(d.Auth, impliedAuth(&d, stored.Auth))
	if err := checkDestinationAuth(&d, ep.Scope()); err != nil {
		return nil, err
	}
	if d.Auth != surehook.AuthRole {
		return &d, nil
	}
	generated, err := e.ExternalID(ctx, ep.Tenant, ep.Partner)
	if err != nil {
		return nil, err
	}
	if !slices.Contains([]string{"", generated, stored.ExternalID}, d.ExternalID) {
		return nil, surehook.Invalid("destination.external_id", "cannot be chosen; omit it, and put "+generated+" in the role's trust policy")
	}
	d.ExternalID = generated
	return &d, nil
}

// checkDestinationType applies the operator's setting. d may be nil.
func (e *Engine) checkDestinationType(ep *surehook.Endpoint, d *surehook.Destination) error {
	if d == nil || slices.Contains(e.DestinationTypes(ep.Scope()), d.Type) {
		return nil
	}
	return surehook.Invalid("destination.type", "is not enabled for tenants and partners on this server")
}

func impliedAuth(d *surehook.Destination, stored surehook.DestinationAuth) surehook.DestinationAuth {
	switch {
	case d.RoleARN != "":
		return surehook.AuthRole
	case hasKeys(d):
		return surehook.AuthKeys
	}
	return cmp.Or(stored, surehook.AuthServer)
}

func hasKeys(d *surehook.Destination) bool { return d.AccessKeyID != "" || d.SecretAccessKey != "" }

func checkDestinationAuth(d *surehook.Destination, scope surehook.Scope) error {
	switch d.Auth {
	case surehook.AuthKeys:
	case surehook.AuthRole:
		if d.RoleARN == "" {
			return surehook.Invalid("destination.role_arn", "is required")
		}
	case surehook.AuthServer:
		if scope != surehook.ScopePlatform {
			return surehook.Invalid("destination", "needs access_key_id and secret_access_key, or role_arn; only platform endpoints may use the server's AWS identity")
		}
	default:
		return surehook.Invalid("destination.auth", "must be keys, role or server")
	}
	if d.Auth != surehook.AuthKeys && hasKeys(d) {
		return surehook.Invalid("destination.access_key_id", "cannot be combined with a role or the server's identity; give one kind of credentials")
	}
	if d.Auth == surehook.AuthRole {
		return nil
	}
	if d.RoleARN != "" {
		return surehook.Invalid("destination.role_arn", "requires auth to be role; give one kind of credentials")
	}
	if d.ExternalID != "" {
		return surehook.Invalid("destination.external_id", "applies only to role_arn")
	}
	return nil
}

// checkAWSAccess refuses a resolved destination that the server must not or cannot get
// credentials for. A role that cannot be assumed yet is accepted, and so is one that cannot
// be checked now: each renewal of its credentials checks it again.
func (e *Engine) checkAWSAccess(ctx context.Context, ep *surehook.Endpoint, d *surehook.Destination) error {
	if d == nil {
		return nil
	}
	if d.Auth != surehook.AuthRole && d.Auth != surehook.AuthServer {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, auth.CheckTimeout)
	defer cancel()
	_, err := e.aws.ServerCredentials(ctx)
	if err == nil && d.Auth == surehook.AuthRole {
		err = e.aws.CheckRole(ctx, ep, d)
	}
	switch {
	case errors.Is(err, surehook.ErrNoAWSIdentity):
		return surehook.Invalid("destination", "needs an access key, because "+err.Error())
	case errors.Is(err, auth.ErrUnprotectedRole):
		return surehook.Invalid("destination.role_arn", err.Error()+", with the value "+d.ExternalID)
	}
	return nil
}

// patchedDestination resolves and checks the destination of a patch with a canonical URL.
func (e *Engine) patchedDestination(ctx context.Context, id string, p *Patch) (*surehook.Destination, error) {
	if p.Destination == nil {
		return nil, nil
	}
	ep, err := e.store.Endpoint(ctx, id)
	if err != nil {
		return nil, err
	}
	set(&ep.URL, p.URL)
	d, err := e.resolveDestination(ctx, ep, p.Destination)
	if err != nil {
		return nil, err
	}
	return d, e.checkAWSAccess(ctx, ep, d)
}

// receiver returns an endpoint with only the URL and the destination that the patch gives ep.
func (p *Patch) receiver(ep *surehook.Endpoint) *surehook.Endpoint {
	next := &surehook.Endpoint{URL: ep.URL}
	set(&next.URL, p.URL)
	if d := cmp.Or(p.Destination, ep.Credentials.Destination); d != nil && *d != (surehook.Destination{}) {
		next.Credentials.Destination = d
	}
	return next
}

// moveReceiver applies a patch's URL. If the endpoint then delivers to another place, it
// is disabled until a test passes.
func (e *Engine) moveReceiver(ep *surehook.Endpoint, p *Patch) error {
	next := p.receiver(ep)
	if sameReceiver(ep, next) {
		return nil
	}
	if err := e.checkDestinationType(ep, next.Credentials.Destination); err != nil {
		return err
	}
	next.Profile = ep.Profile
	if !movesWithoutTest(ep, next) {
		ep.Enabled = false
		ep.DisabledReason = surehook.ReasonURLChanged
	}
	ep.URL = next.URL
	return nil
}

// movesWithoutTest reports whether a new receiver applies at once, as with Svix. A
// destination always needs the test, because a missing bus discards events silently.
func movesWithoutTest(was, is *surehook.Endpoint) bool {
	hasDestination := was.Credentials.Destination != nil || is.Credentials.Destination != nil
	return isSvix(is) && !hasDestination
}

// staysHeld reports whether deliveries must wait for a test after an edit that does not
// expressly enable the endpoint, and whose new URL would otherwise apply at once.
func staysHeld(was, is *surehook.Endpoint) bool {
	if sameReceiver(was, is) {
		return endpointstate.Of(was).Has(endpointstate.Untested)
	}
	return is.Credentials.Destination != nil
}

// sendsToBus reports whether an endpoint's destination can discard events without an error.
func sendsToBus(ep *surehook.Endpoint) bool {
	d := ep.Credentials.Destination
	return d != nil && d.Type == surehook.DestinationEventBridge
}

// checkDeclaredDestination applies the checks of an update to a declaration, and keeps or
// starts the destination's hold. was is nil for a new endpoint.
func (e *Engine) checkDeclaredDestination(ctx context.Context, was, want *surehook.Endpoint) error {
	d := want.Credentials.Destination
	if d == nil {
		return nil
	}
	if was == nil {
		return e.checkAWSAccess(ctx, want, d)
	}
	if want.Enabled && staysHeld(was, want) {
		want.Enabled = false
		want.DisabledReason = surehook.ReasonURLChanged
	}
	if !sameReceiver(was, want) {
		if err := e.checkDestinationType(want, d); err != nil {
			return err
		}
	}
	if stored := was.Credentials.Destination; stored != nil && *stored == *d {
		return nil // a restart must not depend on STS
	}
	return e.checkAWSAccess(ctx, want, d)
}

// sameReceiver reports whether two versions of an endpoint deliver to the same place.
func sameReceiver(a, b *surehook.Endpoint) bool {
	return a.URL == b.URL && destination.SameResource(a.Credentials.Destination, b.Credentials.Destination)
}

// checkDestination validates an endpoint's other settings against its destination.
func checkDestination(ep *surehook.Endpoint) error {
	c := ep.Credentials
	if c.Destination == nil {
		return nil
	}
	if err := checkCombination(ep); err != nil {
		return err
	}
	d := *c.Destination // the URL may have changed without it
	if err := destination.Normalize(&d, ep.URL); err != nil {
		return err
	}
	return destination.CheckHeaders(d.Type, ep.Headers)
}
