package wire

import (
	"maps"
	"slices"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/wire/mcpevents"
	"github.com/surehook/surehook/internal/core/wire/profiles"
)

// Placeholders that only built-in profiles have.
const (
	attemptNumber profiles.Placeholder = "{attempt}"
	occurredAt    profiles.Placeholder = "{occurred_at}"
	sequence      profiles.Placeholder = "{sequence}"
	endpointID    profiles.Placeholder = "{endpoint_id}"
	schema        profiles.Placeholder = "{schema}"
)

// header is a header of a profile.
type header struct {
	name      string
	value     profiles.Template
	secret    bool       // the value has the secret or a signature
	signature *signature // set for a custom profile's signature
}

// signature has the signed content, split at the body.
type signature struct {
	surehook.ProfileSignature
	before profiles.Template
	after  profiles.Template
}

// NamesTenant reports whether a built-in profile's requests say whose event they carry.
func NamesTenant(p *profiles.Profile, scope surehook.Scope) bool {
	return p.TenantHeader != "" && scope != surehook.ScopeTenant
}

func builtInHeaders(p *profiles.Profile, scope surehook.Scope) []header {
	var headers []header
	add := func(name string, value profiles.Placeholder) {
		if name != "" {
			headers = append(headers, header{name: name, value: profiles.Template{{Placeholder: value}}, secret: value == profiles.Signature})
		}
	}
	add(p.SchemaHeader, schema)
	if mcpevents.IsProfile(p.Name) {
		add(p.SubscriptionHeader, profiles.Endpoint) // the uid
	} else {
		add(p.SubscriptionHeader, endpointID)
	}
	add(p.IDHeader, profiles.ID)
	add(p.DeliveryHeader, profiles.AttemptID)
	add(p.AttemptHeader, attemptNumber)
	add(p.TimestampHeader, profiles.Timestamp)
	add(p.SignatureHeader, profiles.Signature)
	if p.SvixHeaders {
		add("svix-id", profiles.ID)
		add("svix-timestamp", profiles.Timestamp)
		add("svix-signature", profiles.Signature)
	}
	add(p.TypeHeader, profiles.Type)
	add(p.TimeHeader, occurredAt)
	add(p.SequenceHeader, sequence)
	if NamesTenant(p, scope) {
		add(p.TenantHeader, profiles.Tenant)
	}
	return headers
}

// customHeaders returns a definition's headers by name, followed by its signatures.
func customHeaders(d *surehook.ProfileDefinition) []header {
	var headers []header
	for _, name := range slices.Sorted(maps.Keys(d.Headers)) {
		value := profiles.Parse(d.Headers[name])
		headers = append(headers, header{name: name, value: value, secret: value.Index(profiles.Secret) >= 0})
	}
	for _, s := range d.Signatures {
		content := profiles.Parse(s.Content)
		body := content.Index(profiles.Body)
		headers = append(headers, header{name: s.Header, value: profiles.Parse(s.Value), secret: true,
			signature: &signature{ProfileSignature: s, before: content[:body], after: content[body+1:]}})
	}
	return headers
}
