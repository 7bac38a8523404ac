package endpoints

import (
	"fmt"
	"maps"
	"slices"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/event/accept"
	"github.com/surehook/surehook/internal/service/apitypes"
)

// Restrictions returns the names of the settings that keep events, or some of their data, from an
// endpoint. A null or an omission is often a mistake, so a request removes these only through clear.
func Restrictions(ep *surehook.Endpoint) (names []string) {
	for _, setting := range []struct {
		name   string
		stored bool
	}{
		{"event_types", !slices.Contains(ep.EventTypes, "*")},
		{"subjects", len(ep.Subjects) > 0},
		{"identity_ids", len(ep.Identities) > 0},
		{"filter", ep.Filter != ""},
		{"transform", ep.Transform != ""},
		{"envelope", ep.Envelope == surehook.EnvelopeThin},
	} {
		if setting.stored {
			names = append(names, setting.name)
		}
	}
	return names
}

// refuseWideningNull refuses a null that would remove a restriction.
func (b *WebhookPatch) refuseWideningNull(ep *surehook.Endpoint) error {
	null := map[string]bool{
		"event_types": b.EventTypes.Null, "subjects": b.Subjects.Null, "identity_ids": b.IdentityIDs.Null,
		"filter": b.Filter.Null, "transform": b.Transform.Null,
	}
	var errs accept.FieldErrors
	for _, name := range Restrictions(ep) {
		if null[name] && !slices.Contains(b.Clear, name) {
			errs.Refuse(name, fmt.Sprintf(`must not be null, because the endpoint would receive more; omit it to keep the setting, or send "clear":[%q] to remove it`, name))
		}
	}
	if b.EventTypes.Null && !slices.Contains(b.Clear, "event_types") {
		b.EventTypes.Set, b.EventTypes.Null = false, false // operational types beside * stay too
	}
	return errs.Err()
}

// applyClear clears the fields that Clear names.
func (b *WebhookPatch) applyClear() error {
	fields := map[string]interface{ Clear() }{
		"description": &b.Description, "event_types": &b.EventTypes, "subjects": &b.Subjects, "identity_ids": &b.IdentityIDs,
		"headers": &b.Headers, "limits": &b.Limits, "filter": &b.Filter, "transform": &b.Transform, "request_transform": &b.RequestTransform,
		"success_statuses": &b.SuccessStatuses, "method": &b.Method, "batch": &b.Batch, "metadata": &b.Metadata, "oauth2": &b.OAuth2,
		"basic_auth": &b.BasicAuth, "tls": &b.TLS, "secondary_signature": &b.SecondarySignature, "destination": &b.Destination, "uid": &b.UID,
	}
	if err := apitypes.CheckClear(b.Clear, slices.Sorted(maps.Keys(fields))...); err != nil {
		return err
	}
	for _, name := range b.Clear {
		fields[name].Clear()
	}
	return nil
}

// keepOmittedMembers completes the objects of a patch from the endpoint. Secrets stay empty,
// because the engine decides whether a stored secret may be used again.
func (b *WebhookPatch) keepOmittedMembers(ep *surehook.Endpoint) {
	if stored := viewBatch(ep.Batch); stored != nil {
		b.Batch.Value = b.Batch.Over(*stored)
	}
	c := ep.Credentials
	if c.OAuth2 != nil {
		stored := OAuth2Input(*c.OAuth2)
		stored.ClientSecret = ""
		b.OAuth2.Value = b.OAuth2.Over(stored)
	}
	if c.TLS != nil {
		stored := TLSInput(*c.TLS)
		stored.PrivateKey = ""
		b.TLS.Value = b.TLS.Over(stored)
	}
	// The members of one format or service mean nothing to another.
	if s := c.SecondarySignature; s != nil && s.Format == b.SecondarySignature.Value.Format {
		stored := SecondarySignatureInput(*s)
		stored.Secret = ""
		b.SecondarySignature.Value = b.SecondarySignature.Over(stored)
	}
	if d := c.Destination; d != nil && string(d.Type) == b.Destination.Value.Type {
		b.Destination.Value = b.Destination.Over(keptDestination(ep, b))
	}
}

// keptDestination returns the members of a stored destination that still apply after a patch.
func keptDestination(ep *surehook.Endpoint, b *WebhookPatch) DestinationInput {
	stored, given := ep.Credentials.Destination, b.Destination.Value
	kept := DestinationInput{EventBus: stored.EventBus, Source: stored.Source}
	if b.URL == nil || *b.URL == ep.URL { // a new URL may name another region
		kept.Region = stored.Region
	}
	if given.AccessKeyID == "" && (given.Auth == "" || given.Auth == string(surehook.AuthRole)) {
		kept.RoleARN = stored.RoleARN
	}
	return kept
}

// mergeLimits returns an endpoint's limits with the members that the patch names.
func (b *WebhookPatch) mergeLimits(stored surehook.Limits) surehook.Limits {
	kept := viewLimits(stored)
	limit := b.Limits.Value.Concurrency
	if b.Concurrency != nil {
		limit = *b.Concurrency
	}
	if limit > 0 { // an earlier choice must not prevent a lower cap
		kept.InitialConcurrency = min(kept.InitialConcurrency, limit)
	}
	merged := new(b.Limits.Over(kept)).domain()
	merged.MaxWait = stored.MaxWait // the API has no such member
	return merged
}
