package endpoint

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/engine/internal/auth"
	"github.com/surehook/surehook/internal/core/endpoint/endpointstate"
	"github.com/surehook/surehook/internal/core/storage"
	"github.com/surehook/surehook/internal/core/wire/destination"
	"github.com/surehook/surehook/internal/core/wire/profiles"
)

// Destinations applies the operator's and AWS's rules to endpoints that deliver to AWS services.
type Destinations struct {
	Key         *StoreKey // of external IDs
	AWS         *auth.AWS
	TenantTypes []surehook.DestinationType // allowed for tenants and partners; nil allows all
}

// Types returns the types that endpoints of a scope may use.
func (ds *Destinations) Types(scope surehook.Scope) []surehook.DestinationType {
	types := surehook.DestinationTypes()
	if scope == surehook.ScopePlatform || ds.TenantTypes == nil {
		return types
	}
	return slices.DeleteFunc(types, func(t surehook.DestinationType) bool { return !slices.Contains(ds.TenantTypes, t) })
}

// ExternalID returns the external ID that the IAM roles of a scope must require.
func (ds *Destinations) ExternalID(ctx context.Context, tenant, partner string) (string, error) {
	key, err := ds.Key.Get(ctx)
	if err != nil {
		return "", err
	}
	return auth.ExternalID(key, &surehook.Endpoint{Tenant: tenant, Partner: partner}), nil
}

// Resolve returns a copy of want with its defaults and its external ID. It may query the
// store, so it must not run in a transaction. ep has the final URL and the stored destination.
func (ds *Destinations) Resolve(ctx context.Context, ep *surehook.Endpoint, want *surehook.Destination) (*surehook.Destination, error) {
	if want == nil || *want == (surehook.Destination{}) {
		return want, nil
	}
	if ep.Pulled() {
		return nil, surehook.Invalid("destination", notForPull)
	}
	d := *want
	var stored surehook.Destination
	if ep.Credentials.Destination != nil {
		stored = *ep.Credentials.Destination
	}
	if err := destination.Normalize(&d, ep.URL); err != nil {
		return nil, err
	}
	if d.Type != stored.Type { // an endpoint keeps a type that the operator has disallowed since
		if err := ds.CheckType(ep, &d); err != nil {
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
	generated, err := ds.ExternalID(ctx, ep.Tenant, ep.Partner)
	if err != nil {
		return nil, err
	}
	if !slices.Contains([]string{"", generated, stored.ExternalID}, d.ExternalID) {
		return nil, surehook.Invalid("destination.external_id", "cannot be chosen; omit it, and put "+generated+" in the role's trust policy")
	}
	d.ExternalID = generated
	return &d, nil
}

// CheckType applies the operator's setting. d may be nil.
func (ds *Destinations) CheckType(ep *surehook.Endpoint, d *surehook.Destination) error {
	if d == nil || slices.Contains(ds.Types(ep.Scope()), d.Type) {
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

// CheckAccess refuses a resolved destination that the server must not or cannot get
// credentials for. A role that cannot be assumed yet is accepted, and so is one that cannot
// be checked now: each renewal of its credentials checks it again.
func (ds *Destinations) CheckAccess(ctx context.Context, ep *surehook.Endpoint, d *surehook.Destination) error {
	if d == nil {
		return nil
	}
	if d.Auth != surehook.AuthRole && d.Auth != surehook.AuthServer {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, auth.CheckTimeout)
	defer cancel()
	_, err := ds.AWS.ServerCredentials(ctx)
	if err == nil && d.Auth == surehook.AuthRole {
		err = ds.AWS.CheckRole(ctx, ep, d)
	}
	switch {
	case errors.Is(err, surehook.ErrNoAWSIdentity):
		return surehook.Invalid("destination", "needs an access key, because "+err.Error())
	case errors.Is(err, auth.ErrUnprotectedRole):
		return surehook.Invalid("destination.role_arn", err.Error()+", with the value "+d.ExternalID)
	}
	return nil
}

// CheckDeclared applies the checks of an update to a declaration, and keeps or
// starts the destination's hold. was is nil for a new endpoint.
func (ds *Destinations) CheckDeclared(ctx context.Context, was, want *surehook.Endpoint) error {
	d := want.Credentials.Destination
	if d == nil {
		return nil
	}
	if was == nil {
		return ds.CheckAccess(ctx, want, d)
	}
	if want.Enabled && StaysHeld(was, want) {
		want.Enabled = false
		want.DisabledReason = surehook.ReasonURLChanged
	}
	if !SameReceiver(was, want) {
		if err := ds.CheckType(want, d); err != nil {
			return err
		}
	}
	if stored := was.Credentials.Destination; stored != nil && *stored == *d {
		return nil // a restart must not depend on STS
	}
	return ds.CheckAccess(ctx, want, d)
}

// HasSucceeded returns a function that reports whether a delivery or a recent test has succeeded
// at an endpoint. It reports false if the store fails.
func HasSucceeded(store successStore) func(context.Context, *surehook.Endpoint) bool {
	return func(ctx context.Context, ep *surehook.Endpoint) bool {
		if !ep.Health.LastSuccessAt.IsZero() {
			return true
		}
		ctx, cancel := context.WithTimeout(ctx, time.Second) // the attempt must end within its lease
		defer cancel()
		if stored, err := store.Endpoint(ctx, ep.ID); err == nil && !stored.Health.LastSuccessAt.IsZero() {
			return true
		}
		attempts, _ := store.EndpointAttempts(ctx, ep.Key, surehook.Page{Limit: 100}) // a test does not change the health
		return slices.ContainsFunc(attempts, func(a surehook.Attempt) bool { return a.Status == surehook.AttemptSucceeded })
	}
}

// SameReceiver reports whether two versions of an endpoint deliver to the same place.
func SameReceiver(a, b *surehook.Endpoint) bool {
	return a.URL == b.URL && destination.SameResource(a.Credentials.Destination, b.Credentials.Destination)
}

// MovesWithoutTest reports whether a new receiver applies at once, as with Svix and custom profiles. A
// destination always needs the test, because a missing bus discards events silently.
func MovesWithoutTest(was, is *surehook.Endpoint) bool {
	hasDestination := was.Credentials.Destination != nil || is.Credentials.Destination != nil
	return (IsSvix(is) || profiles.IsCustom(is.Profile)) && !hasDestination
}

// StaysHeld reports whether deliveries must wait for a test after an edit that does not
// expressly enable the endpoint, and whose new URL would otherwise apply at once.
func StaysHeld(was, is *surehook.Endpoint) bool {
	if SameReceiver(was, is) {
		return endpointstate.Of(was).Has(endpointstate.Untested)
	}
	return is.Credentials.Destination != nil
}

// checkDestination validates an endpoint's other settings against its destination.
func checkDestination(ep *surehook.Endpoint) error {
	c := ep.Credentials
	if c.Destination == nil {
		return nil
	}
	if err := CheckCombination(ep); err != nil {
		return err
	}
	d := *c.Destination // the URL may have changed without it
	if err := destination.Normalize(&d, ep.URL); err != nil {
		return err
	}
	return destination.CheckHeaders(d.Type, ep.Headers)
}

type successStore interface {
	storage.Endpoints
	storage.History
}
