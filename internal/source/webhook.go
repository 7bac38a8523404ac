package source

import (
	"cmp"
	"crypto/sha256"
	"encoding/base64"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/surehook/surehook/internal/core/event/accept"
	"github.com/surehook/surehook/internal/core/text/yamlfile"
	"github.com/surehook/surehook/internal/core/wire/hmacsig"
	"github.com/surehook/surehook/internal/core/wire/profiles"
	"github.com/surehook/surehook/receiver"
	"github.com/surehook/surehook/signing"
)

// Webhook is the URL /inbound/NAME, to which a provider sends signed requests.
type Webhook struct {
	Provider   string      // standard, stripe, github, shopify, slack, twilio, hmac, token, basic, or a key of presets
	Secrets    []Secret    // the current one, and the previous one during a rotation
	EndpointID string      // standard only: selects v2a signatures, and the secrets are public keys
	HMAC       *HMAC       // hmac and the presets only
	Credential *Credential // token and basic only
	Labels     Labels      // with HMAC or Credential
	Handshake  *Handshake  // nil: none, or one that the provider's own code answers
	Line       int         // of the entry in the sources file
}

// Labels says how the requests of a provider without code of its own name their event.
type Labels struct {
	// The ID and the type each come from a header or from a dotted path in the body.
	IDHeader   string
	IDField    string
	TypeHeader string
	TypeField  string

	UniqueBody bool // distinct events have distinct bodies, so the body identifies a retry
}

var (
	labelFields = []string{"id_header", "id_field", "type_header", "type_field", "unique_body"}

	// webhookFields are the fields of a webhook source besides name, type and tenant.
	webhookFields = slices.Concat([]string{"provider", "secret_env", "secret_file", "previous_secret_env", "previous_secret_file", "endpoint_id", "handshake",
		"header", "prefix", "username"}, hmacFields, labelFields)

	fieldPath = regexp.MustCompile(`^[^.\s]+(\.[^.\s]+){0,7}$`)
)

// Receiver returns the verifier of a provider that package receiver knows.
func (w *Webhook) Receiver(options ...receiver.Option) (*receiver.Receiver, error) {
	scheme := map[string]func(...string) receiver.Scheme{"standard": receiver.Standard, "stripe": receiver.Stripe,
		"github": receiver.GitHub, "shopify": receiver.Shopify, "slack": receiver.Slack}[w.Provider]
	if scheme == nil {
		return nil, fmt.Errorf("unknown provider %q", w.Provider)
	}
	if w.EndpointID != "" {
		scheme = func(keys ...string) receiver.Scheme { return receiver.StandardV2a(w.EndpointID, keys...) }
	}
	secrets := make([]string, len(w.Secrets))
	for i, secret := range w.Secrets {
		secrets[i] = string(secret)
		if w.Provider == "standard" {
			secrets[i] = canonicalSecret(secrets[i])
		}
	}
	rc, err := receiver.New(scheme(secrets...), receiver.NoDedupe, options...) // event IDs identify duplicates
	if err != nil {
		return nil, fmt.Errorf("reading the secrets: %w", err)
	}
	return rc, nil
}

const standardPrefix = "whsec_"

// canonicalSecret rewrites a provider's secret in the strict form that package signing reads.
// The Standard Webhooks libraries do not require padding, and ignore unused trailing bits.
// Any other text is returned as it is, for the parser to explain.
func canonicalSecret(text string) string {
	if !strings.HasPrefix(text, standardPrefix) {
		return text
	}
	key, err := hmacsig.Key(hmacsig.KeyBase64, text)
	if err != nil {
		return text
	}
	if len(key) > sha256.BlockSize { // HMAC itself replaces such a key with its digest
		digest := sha256.Sum256(key)
		key = digest[:]
	}
	return standardPrefix + base64.StdEncoding.EncodeToString(key)
}

func (r *reader) webhook(v yamlfile.Value, get fields) *Webhook {
	w := &Webhook{
		Provider: requiredChoice(v, get("provider"), "standard", "stripe", "github", "shopify", "slack", "twilio", "zoom", "meta", "dropbox", "hmac", "token", "basic"),
		Line:     v.Node.Line,
	}
	onlyFor(w.Provider, []string{"standard"}, get, "endpoint_id")
	onlyFor(w.Provider, []string{"hmac"}, get, hmacFields...)
	onlyFor(w.Provider, []string{"hmac", "token"}, get, "header", "prefix")
	onlyFor(w.Provider, []string{"hmac", "token", "basic"}, get, labelFields...)
	onlyFor(w.Provider, []string{"basic"}, get, "username")
	switch w.Provider {
	case "standard":
		w.EndpointID = endpointID(get("endpoint_id"))
	case "hmac":
		w.Labels = readLabels(get)
		w.HMAC = readHMAC(v, get, w.Labels)
	case "token", "basic":
		w.Labels = readLabels(get)
		w.Credential = readCredential(v, get, w)
	}
	if p, ok := presets[w.Provider]; ok {
		p.hmac.Signature = profiles.SignatureWithDefaults(p.hmac.Signature)
		w.HMAC = &p.hmac
		w.Labels = p.labels
		w.Handshake = r.presetHandshake(v, get("handshake"), p.handshake)
	} else {
		w.Handshake = r.handshake(get("handshake"), w.Provider)
	}
	for _, stem := range []string{"secret", "previous_secret"} {
		secret := r.secret(v, get, stem, stem == "secret")
		if secret == "" {
			continue
		}
		w.Secrets = append(w.Secrets, secret)
		w.checkSecret(secretField(get, stem), secret)
	}
	checkToken(get("handshake"), w)
	return w
}

func (w *Webhook) checkSecret(v yamlfile.Value, secret Secret) {
	switch w.Provider {
	case "standard":
		checkStandardKey(v, secret, w.EndpointID)
	case "hmac":
		if _, err := hmacsig.Key(w.HMAC.Signature.Key, string(secret)); err != nil {
			v.Fault("%s", err)
		}
	case "token":
		if !accept.ValidHeaderValue(string(secret)) {
			v.Fault("names a token with line breaks or control characters, which a header cannot carry")
		}
	}
}

// onlyFor reports the fields that belong to another provider.
func onlyFor(provider string, owners []string, get fields, names ...string) {
	if slices.Contains(owners, provider) || provider == "" {
		return
	}
	for _, name := range names {
		if v := get(name); v.Given() {
			v.Fault("can only be set with the provider %s", strings.Join(owners, " or "))
		}
	}
}

func endpointID(v yamlfile.Value) string {
	id := optional(v)
	if !accept.Printable(id) || strings.Contains(id, ".") {
		v.Fault("must be at most 200 printable ASCII characters without spaces or dots")
	}
	return id
}

func checkStandardKey(v yamlfile.Value, secret Secret, endpointID string) {
	alone := Webhook{Provider: "standard", Secrets: []Secret{secret}, EndpointID: endpointID}
	_, err := alone.Receiver()
	bad, ok := errors.AsType[*signing.KeyError](err)
	if !ok {
		return
	}
	var hint string
	if bad.Kind == "secret" && !strings.Contains(string(secret), standardPrefix) {
		hint = "; add that prefix to a secret in base64, and if the provider signs with the text itself, encode the text in base64 first"
	}
	v.Fault("does not name a Standard Webhooks %s: %s%s", bad.Kind, bad.Detail, hint)
}

func readLabels(get fields) Labels {
	l := Labels{UniqueBody: get("unique_body").Flag(false)}
	l.IDHeader, l.IDField = headerOrField(get, "id")
	l.TypeHeader, l.TypeField = headerOrField(get, "type")
	if l.TypeHeader == "" {
		l.TypeField = cmp.Or(l.TypeField, "type")
	}
	return l
}

// headerOrField reads <stem>_header and <stem>_field, which exclude each other.
func headerOrField(get fields, stem string) (header, field string) {
	header = optional(get(stem + "_header"))
	field = optional(get(stem + "_field"))
	switch {
	case header != "" && field != "":
		get(stem+"_field").Fault("conflicts with %s_header", stem)
	case header != "" && !hmacsig.ValidHeader(header):
		get(stem + "_header").Fault(hmacsig.HeaderRule)
	case field != "" && !fieldPath.MatchString(field):
		get(stem + "_field").Fault("must be up to 8 names separated by dots, such as data.id")
	}
	return header, field
}
