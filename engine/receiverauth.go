package engine

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"reflect"
	"slices"
	"strings"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/engine/internal/auth"
	"github.com/surehook/surehook/engine/internal/dispatch/request"
	"github.com/surehook/surehook/internal/core/credential"
	"github.com/surehook/surehook/internal/core/egress"
	"github.com/surehook/surehook/internal/core/hmacsig"
	"github.com/surehook/surehook/internal/core/seal"
)

const (
	notForPull = "must be omitted: a pull endpoint receives no requests"

	maxCredentialSecret = 8 << 10
)

// credentials returns the stored credentials with the patch's replacements.
func (p *Patch) credentials(stored surehook.Credentials) surehook.Credentials {
	return surehook.Credentials{OAuth2: cmp.Or(p.OAuth2, stored.OAuth2), BasicAuth: cmp.Or(p.BasicAuth, stored.BasicAuth),
		TLS: cmp.Or(p.TLS, stored.TLS), SecondarySignature: cmp.Or(p.SecondarySignature, stored.SecondarySignature),
		Destination: cmp.Or(p.Destination, stored.Destination)}
}

// setCredentials validates and encrypts want, and replaces ep.Credentials with it.
// The endpoint's other settings must be final, because they can conflict with it.
func (e *Engine) setCredentials(ep *surehook.Endpoint, want surehook.Credentials) error {
	c := &ep.Credentials
	err := cmp.Or(
		replaceCredential(ep, "oauth2", &c.OAuth2, want.OAuth2, e.prepareOAuth2),
		replaceCredential(ep, "basic_auth", &c.BasicAuth, want.BasicAuth, e.prepareBasicAuth),
		replaceCredential(ep, "tls", &c.TLS, want.TLS, e.prepareTLS),
		replaceCredential(ep, "secondary_signature", &c.SecondarySignature, want.SecondarySignature, e.prepareSignature),
		replaceCredential(ep, "destination", &c.Destination, want.Destination, e.prepareAccessKey))
	return cmp.Or(err, checkDestination(ep), checkCredentialConflicts(ep))
}

// replaceCredential stores a prepared copy of want. It does not examine an untouched
// credential, so a lost master key does not block other edits.
func replaceCredential[T any](ep *surehook.Endpoint, path string, stored **T, want *T, prepare func(id string, next *T, old T) error) error {
	switch {
	case want == *stored:
		return nil
	case want == nil || reflect.ValueOf(*want).IsZero():
		*stored = nil
		return nil
	case ep.Pulled():
		return surehook.Invalid(path, notForPull)
	}
	var old T
	set(&old, *stored)
	next := *want
	if err := prepare(ep.ID, &next, old); err != nil {
		return err
	}
	*stored = &next
	return nil
}

// sealSecret replaces *value with its ciphertext and returns the clear text. An
// omitted or unchanged secret keeps the stored ciphertext.
func (e *Engine) sealSecret(id, path string, value *string, stored string) (string, error) {
	given := *value
	old, err := e.keys.Open(seal.SecretTable, path, id, stored)
	if err == nil && (given == "" || given == stored || given == string(old)) {
		*value = stored
		return string(old), nil
	}
	switch _, err := seal.KeyID(given); {
	case given == "":
		return "", surehook.Invalid(path, "is required")
	case err == nil:
		return "", surehook.Invalid(path, "is an encrypted value; give the secret in clear text")
	case given == credential.Hidden:
		return "", surehook.Invalid(path, maskedValue)
	case len(given) > maxCredentialSecret:
		return "", surehook.Invalid(path, fmt.Sprintf("must be at most %d bytes", maxCredentialSecret))
	}
	*value, err = e.keys.Seal(seal.SecretTable, path, id, []byte(given))
	return given, err
}

func (e *Engine) prepareOAuth2(id string, next *surehook.OAuth2, old surehook.OAuth2) error {
	target, err := e.client.ParseURL(next.TokenURL)
	if err != nil {
		return surehook.Invalid("oauth2.token_url", err.Error())
	}
	if target.PublicHTTP() {
		return surehook.Invalid("oauth2.token_url", "must start with https://, because it receives the client secret")
	}
	next.TokenURL, next.Scopes = target.URL(), append([]string(nil), next.Scopes...)
	// Otherwise an editor could read the stored secret by having it sent to their own server.
	if old.TokenURL != "" && old.TokenURL != next.TokenURL && (next.ClientSecret == "" || next.ClientSecret == old.ClientSecret) {
		return surehook.Invalid(credential.ClientSecret, "must be given again when token_url changes")
	}
	plain := *next
	plain.ClientSecret, err = e.sealSecret(id, credential.ClientSecret, &next.ClientSecret, old.ClientSecret)
	return cmp.Or(auth.CheckOAuth2(plain), err)
}

// checkTokenAddress resolves a token URL. It is separate from setCredentials, which
// runs inside a transaction.
func (e *Engine) checkTokenAddress(ctx context.Context, o *surehook.OAuth2) error {
	if o == nil {
		return nil
	}
	if verdict := e.client.Check(ctx, o.TokenURL, true); verdict.Code == surehook.SSRFBlocked {
		return surehook.Invalid("oauth2.token_url", verdict.Reason)
	}
	return nil
}

func (e *Engine) prepareBasicAuth(id string, next *surehook.BasicAuth, old surehook.BasicAuth) error {
	if next.Username != old.Username {
		old.Password = ""
	}
	if next.Password == "" && old.Password == "" {
		apiKey, err := e.sealSecret(id, credential.Username, &next.Username, old.Username)
		return cmp.Or(err, auth.CheckBasicAuth(apiKey, ""))
	}
	password, err := e.sealSecret(id, credential.Password, &next.Password, old.Password)
	return cmp.Or(auth.CheckBasicAuth(next.Username, password), err)
}

func (e *Engine) prepareTLS(id string, next *surehook.ClientTLS, old surehook.ClientTLS) error {
	auth.UnindentPEM(next)
	err := auth.CheckCertificates(*next)
	if err != nil || next.Certificate == "" {
		return err
	}
	if next.Certificate != old.Certificate && e.now().After(next.Summary().NotAfter) {
		return surehook.Invalid("tls.certificate", "has expired")
	}
	plain := *next
	if plain.PrivateKey, err = e.sealSecret(id, credential.PrivateKey, &next.PrivateKey, old.PrivateKey); err != nil {
		return err
	}
	if _, err := egress.NewTLSCredentials(plain); err != nil {
		return surehook.Invalid(credential.PrivateKey, "must be the key of the first certificate, in PEM format and without a passphrase")
	}
	return nil
}

func (e *Engine) prepareSignature(id string, next *surehook.SecondarySignature, old surehook.SecondarySignature) error {
	_, err := e.sealSecret(id, credential.SignatureSecret, &next.Secret, old.Secret)
	return cmp.Or(hmacsig.Normalize(next, "secondary_signature."), err)
}

// prepareAccessKey takes a destination from resolveDestination. A new key ID needs its secret.
func (e *Engine) prepareAccessKey(id string, next *surehook.Destination, old surehook.Destination) error {
	if next.Auth != surehook.AuthKeys {
		return nil
	}
	keyID, err := e.sealSecret(id, credential.AccessKeyID, &next.AccessKeyID, old.AccessKeyID)
	if err != nil {
		return err
	}
	if next.AccessKeyID != old.AccessKeyID {
		old.SecretAccessKey = ""
	}
	secret, err := e.sealSecret(id, credential.SecretAccessKey, &next.SecretAccessKey, old.SecretAccessKey)
	if err != nil {
		return err
	}
	return auth.CheckAccessKey(keyID, secret)
}

// checkCredentialConflicts refuses settings that would write the same header.
func checkCredentialConflicts(ep *surehook.Endpoint) error {
	c := ep.Credentials
	used := map[string]bool{"content-type": true, "user-agent": true, "accept": true}
	for name := range ep.Headers {
		used[strings.ToLower(name)] = true
	}
	const withHeader = "cannot be combined with an Authorization header; remove one of them"
	switch {
	case c.OAuth2 != nil && c.BasicAuth != nil:
		return surehook.Invalid("basic_auth", "cannot be combined with oauth2; remove one of them")
	case c.OAuth2 != nil && used["authorization"]:
		return surehook.Invalid("oauth2", withHeader)
	case c.BasicAuth != nil && used["authorization"] && !isSvix(ep): // there the header wins
		return surehook.Invalid("basic_auth", withHeader)
	case c.OAuth2 != nil && slices.Contains(ep.SuccessStatuses, http.StatusUnauthorized):
		return surehook.Invalid("success_statuses", "cannot contain 401 with oauth2, where it means that the token must be renewed")
	case c.OAuth2 != nil || c.BasicAuth != nil:
		used["authorization"] = true
	}
	if c.SecondarySignature == nil {
		return nil
	}
	const taken = " is reserved or already set on this endpoint; choose another header"
	if name := c.SecondarySignature.Header; used[strings.ToLower(name)] || request.ReservedHeader(name) {
		return surehook.Invalid("secondary_signature.header", name+taken)
	}
	name := c.SecondarySignature.TimestampHeader
	sentBySvix := isSvix(ep) && strings.HasPrefix(strings.ToLower(name), "svix-")
	if used[strings.ToLower(name)] || request.ReservedHeader(name) || sentBySvix {
		return surehook.Invalid("secondary_signature.timestamp_header", name+taken)
	}
	return nil
}
