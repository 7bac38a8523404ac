package migration

import (
	"context"
	"maps"
	"slices"
	"strings"

	"github.com/danielgtaylor/huma/v2"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/event/accept"
	"github.com/surehook/surehook/internal/core/secret/credential"
	"github.com/surehook/surehook/internal/service/access"
	"github.com/surehook/surehook/internal/service/apitypes"
	"github.com/surehook/surehook/internal/service/endpoints"
	"github.com/surehook/surehook/internal/service/operation"
	"github.com/surehook/surehook/internal/service/paging"
)

// ExportedWebhook is an endpoint in the form that ApplyWebhooks takes.
type ExportedWebhook struct {
	endpoints.WebhookInput
	EventTypes []string `json:"event_types" doc:"The event types that the endpoint receives."`
}

// TransformSchema keeps the released bound of the secret, which is wider in requests.
func (ExportedWebhook) TransformSchema(_ huma.Registry, s *huma.Schema) *huma.Schema {
	s.Properties["secret"].MaxLength = new(200)
	s.Properties["secret"].Description = "Never set in an export."
	return s
}

// WebhookExport is the result of ExportWebhooks.
type WebhookExport struct {
	Endpoints []ExportedWebhook `json:"endpoints" doc:"The platform's endpoints and the managed ones, oldest first. The placeholder [hidden] replaces each credential."`
	Omitted   int               `json:"omitted" doc:"The number of other endpoints: those of customers, of pull sessions and for Svix's operational webhooks."`
	Profiles  []NamedProfile    `json:"profiles,omitempty" doc:"The custom profiles, by name."`
}

// ExportWebhooks returns the operator's endpoints without their secrets.
func (s *Service) ExportWebhooks(ctx context.Context, c *access.Principal, in apitypes.NoInput) (*WebhookExport, error) {
	if err := s.gate.Begin(c, operation.ExportWebhooks, &in); err != nil {
		return nil, err
	}
	out := &WebhookExport{Endpoints: []ExportedWebhook{}}
	err := paging.EachEndpoint(ctx, s.store, surehook.Webhooks, func(ep *surehook.Endpoint) {
		if isExported(ep) {
			out.Endpoints = append(out.Endpoints, exportWebhook(c, ep))
		} else {
			out.Omitted++
		}
	})
	if err != nil {
		return nil, err
	}
	slices.Reverse(out.Endpoints)
	if out.Profiles, err = s.exportProfiles(ctx); err != nil {
		return nil, err
	}
	return out, nil
}

func isExported(ep *surehook.Endpoint) bool {
	if ep.Pulled() && ep.Inbox != ep.Key { // a session's inbox
		return false
	}
	return isOperators(ep) && ep.Envelope != surehook.EnvelopeSvixOperational
}

func exportWebhook(c *access.Principal, ep *surehook.Endpoint) ExportedWebhook {
	w := endpoints.InputOf(c, ep)
	w.UID = nameOf(ep).uid
	exportCredentials(&w, ep.Credentials)
	return ExportedWebhook{WebhookInput: w, EventTypes: ep.EventTypes}
}

func exportCredentials(w *endpoints.WebhookInput, stored surehook.Credentials) {
	if stored.OAuth2 != nil {
		w.OAuth2 = new(endpoints.OAuth2Input(*stored.OAuth2))
		w.OAuth2.TokenURL = credential.MaskURL(w.OAuth2.TokenURL)
	}
	if stored.BasicAuth != nil {
		w.BasicAuth = &endpoints.BasicAuthInput{Username: credential.Hidden} // the user name is often an API key
		if stored.BasicAuth.Password != "" {
			w.BasicAuth.Password = credential.Hidden
		}
	}
	if stored.TLS != nil {
		w.TLS = new(endpoints.TLSInput(*stored.TLS))
	}
	if stored.SecondarySignature != nil {
		w.SecondarySignature = new(endpoints.SecondarySignatureInput(*stored.SecondarySignature))
	}
	if d := stored.Destination; d != nil {
		w.Destination = &endpoints.DestinationInput{Type: string(d.Type), Region: d.Region, Auth: string(d.Auth), AccessKeyID: d.AccessKeyID,
			SecretAccessKey: d.SecretAccessKey, RoleARN: d.RoleARN, EventBus: d.EventBus, Source: d.Source}
	}
	for _, secret := range credentialSecrets(w) {
		if *secret != "" {
			*secret = credential.Hidden
		}
	}
}

// credentialSecrets returns, by path, the secrets that an update keeps if they are empty, and
// that are otherwise required.
func credentialSecrets(b *endpoints.WebhookInput) map[string]*string {
	secrets := map[string]*string{}
	if b.OAuth2 != nil {
		secrets[credential.ClientSecret] = &b.OAuth2.ClientSecret
	}
	if b.TLS != nil {
		secrets[credential.PrivateKey] = &b.TLS.PrivateKey
	}
	if b.SecondarySignature != nil {
		secrets[credential.SignatureSecret] = &b.SecondarySignature.Secret
	}
	if b.Destination != nil {
		secrets[credential.AccessKeyID] = &b.Destination.AccessKeyID
		secrets[credential.SecretAccessKey] = &b.Destination.SecretAccessKey
	}
	return secrets
}

// refusePlaceholders lists the values that an export left out, for an endpoint that is new here.
func refusePlaceholders(b *endpoints.WebhookInput) error {
	values := credentialSecrets(b)
	values["url"] = &b.URL
	if b.OAuth2 != nil {
		values["oauth2.token_url"] = &b.OAuth2.TokenURL
	}
	if b.BasicAuth != nil {
		values[credential.Username] = &b.BasicAuth.Username
		values[credential.Password] = &b.BasicAuth.Password
	}
	for name, value := range b.Headers {
		values["headers."+name] = &value
	}
	var hidden accept.FieldErrors
	for _, path := range slices.Sorted(maps.Keys(values)) {
		if strings.Contains(*values[path], credential.Hidden) {
			hidden.Refuse(path, "contains the placeholder "+credential.Hidden+", but a new endpoint has no stored value; in a file, add the _env or _file field")
		}
	}
	return hidden.Err()
}

// keepHidden resolves the placeholders of an export against the stored endpoint. The engine
// refuses one that has no stored value.
func keepHidden(b *endpoints.WebhookInput, ep *surehook.Endpoint) {
	b.URL = unmasked(b.URL, ep.URL)
	for name, value := range ep.Headers {
		if b.Headers[name] == credential.Hidden {
			b.Headers[name] = value
		}
	}
	if stored := ep.Credentials.OAuth2; stored != nil && b.OAuth2 != nil {
		b.OAuth2.TokenURL = unmasked(b.OAuth2.TokenURL, stored.TokenURL)
	}
	if stored := ep.Credentials.BasicAuth; stored != nil && b.BasicAuth != nil {
		keepHiddenBasicAuth(b.BasicAuth, stored)
	}
	for _, secret := range credentialSecrets(b) {
		if *secret == credential.Hidden {
			*secret = ""
		}
	}
}

// keepHiddenBasicAuth is separate because an empty password is valid: it makes the user name an API key.
func keepHiddenBasicAuth(b *endpoints.BasicAuthInput, stored *surehook.BasicAuth) {
	if b.Username == credential.Hidden {
		b.Username = stored.Username
	}
	hasStoredPassword := stored.Password != "" && b.Username == stored.Username
	if hasStoredPassword && b.Password == credential.Hidden {
		b.Password = stored.Password // not empty, which would remove credentials without a user name
	}
}

func unmasked(url, stored string) string {
	if url == credential.MaskURL(stored) {
		return stored
	}
	return url
}
