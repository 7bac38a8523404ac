package endpoint

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"reflect"
	"slices"
	"strings"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/engine/internal/auth"
	"github.com/surehook/surehook/internal/core/egress"
	"github.com/surehook/surehook/internal/core/event/accept"
	"github.com/surehook/surehook/internal/core/secret/credential"
	"github.com/surehook/surehook/internal/core/secret/seal"
	"github.com/surehook/surehook/internal/core/wire/hmacsig"
)

const maxCredentialSecret = 8 << 10

// Credentials validates and encrypts the credentials with which requests authenticate to a receiver.
type Credentials struct {
	Keys   *seal.Keyring
	Client *egress.Client
	Now    func() time.Time
}

// Set validates and encrypts want, and replaces ep.Credentials with it.
// The endpoint's other settings must be final, because they can conflict with it.
func (cr *Credentials) Set(ep *surehook.Endpoint, want surehook.Credentials) error {
	c := &ep.Credentials
	err := cmp.Or(
		replaceCredential(ep, "oauth2", &c.OAuth2, want.OAuth2, cr.prepareOAuth2),
		replaceCredential(ep, "basic_auth", &c.BasicAuth, want.BasicAuth, cr.prepareBasicAuth),
		replaceCredential(ep, "tls", &c.TLS, want.TLS, cr.prepareTLS),
		replaceCredential(ep, "secondary_signature", &c.SecondarySignature, want.SecondarySignature, cr.prepareSignature),
		replaceCredential(ep, "destination", &c.Destination, want.Destination, cr.prepareAccessKey))
	return cmp.Or(err, checkCustomProfile(ep), checkDestination(ep), checkCredentialConflicts(ep))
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
	if *stored != nil {
		old = **stored
	}
	next := *want
	if err := prepare(ep.ID, &next, old); err != nil {
		return err
	}
	*stored = &next
	return nil
}

// sealSecret replaces *value with its ciphertext and returns the clear text. An
// omitted or unchanged secret keeps the stored ciphertext.
func (cr *Credentials) sealSecret(id, path string, value *string, stored string) (string, error) {
	given := *value
	old, err := cr.Keys.Open(seal.SecretTable, path, id, stored)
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
	*value, err = cr.Keys.Seal(seal.SecretTable, path, id, []byte(given))
	return given, err
}

func (cr *Credentials) prepareOAuth2(id string, next *surehook.OAuth2, old surehook.OAuth2) error {
	target, err := cr.Client.ParseURL(next.TokenURL)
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
	plain.ClientSecret, err = cr.sealSecret(id, credential.ClientSecret, &next.ClientSecret, old.ClientSecret)
	return cmp.Or(auth.CheckOAuth2(plain), err)
}

// CheckTokenAddress applies the SSRF guard to a token URL. It resolves a name, so it must
// not run in a transaction. o may be nil.
func (cr *Credentials) CheckTokenAddress(ctx context.Context, o *surehook.OAuth2) error {
	if o == nil {
		return nil
	}
	if verdict := cr.Client.Check(ctx, o.TokenURL, true); verdict.Code == surehook.SSRFBlocked {
		return surehook.Invalid("oauth2.token_url", verdict.Reason)
	}
	return nil
}

func (cr *Credentials) prepareBasicAuth(id string, next *surehook.BasicAuth, old surehook.BasicAuth) error {
	if next.Username != old.Username {
		old.Password = ""
	}
	if next.Password == "" && old.Password == "" {
		apiKey, err := cr.sealSecret(id, credential.Username, &next.Username, old.Username)
		return cmp.Or(err, auth.CheckBasicAuth(apiKey, ""))
	}
	password, err := cr.sealSecret(id, credential.Password, &next.Password, old.Password)
	return cmp.Or(auth.CheckBasicAuth(next.Username, password), err)
}

func (cr *Credentials) prepareTLS(id string, next *surehook.ClientTLS, old surehook.ClientTLS) error {
	auth.UnindentPEM(next)
	err := auth.CheckCertificates(*next)
	if err != nil || next.Certificate == "" {
		return err
	}
	if next.Certificate != old.Certificate && cr.Now().After(next.Summary().NotAfter) {
		return surehook.Invalid("tls.certificate", "has expired")
	}
	plain := *next
	if plain.PrivateKey, err = cr.sealSecret(id, credential.PrivateKey, &next.PrivateKey, old.PrivateKey); err != nil {
		return err
	}
	if _, err := egress.NewTLSCredentials(plain); err != nil {
		return surehook.Invalid(credential.PrivateKey, "must be the key of the first certificate, in PEM format and without a passphrase")
	}
	return nil
}

func (cr *Credentials) prepareSignature(id string, next *surehook.SecondarySignature, old surehook.SecondarySignature) error {
	_, err := cr.sealSecret(id, credential.SignatureSecret, &next.Secret, old.Secret)
	return cmp.Or(hmacsig.Normalize(next, "secondary_signature."), err)
}

// prepareAccessKey takes a destination from Destinations.Resolve. A new key ID needs its secret.
func (cr *Credentials) prepareAccessKey(id string, next *surehook.Destination, old surehook.Destination) error {
	if next.Auth != surehook.AuthKeys {
		return nil
	}
	keyID, err := cr.sealSecret(id, credential.AccessKeyID, &next.AccessKeyID, old.AccessKeyID)
	if err != nil {
		return err
	}
	if next.AccessKeyID != old.AccessKeyID {
		old.SecretAccessKey = ""
	}
	secret, err := cr.sealSecret(id, credential.SecretAccessKey, &next.SecretAccessKey, old.SecretAccessKey)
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
	case c.BasicAuth != nil && used["authorization"] && !IsSvix(ep): // there the header wins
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
	if name := c.SecondarySignature.Header; used[strings.ToLower(name)] || accept.ReservedHeader(name) {
		return surehook.Invalid("secondary_signature.header", name+taken)
	}
	name := c.SecondarySignature.TimestampHeader
	sentBySvix := IsSvix(ep) && strings.HasPrefix(strings.ToLower(name), "svix-")
	if used[strings.ToLower(name)] || accept.ReservedHeader(name) || sentBySvix {
		return surehook.Invalid("secondary_signature.timestamp_header", name+taken)
	}
	return nil
}
