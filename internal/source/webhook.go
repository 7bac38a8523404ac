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
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/event/accept"
	"github.com/surehook/surehook/internal/core/text/parse"
	"github.com/surehook/surehook/internal/core/text/yamlfile"
	"github.com/surehook/surehook/internal/core/wire/hmacsig"
	"github.com/surehook/surehook/receiver"
	"github.com/surehook/surehook/signing"
)

// Webhook is the URL /inbound/NAME, to which a provider sends signed requests.
type Webhook struct {
	Provider   string     // standard, stripe, github, shopify, slack, twilio, hmac, or a key of presets
	Secrets    []Secret   // the current one, and the previous one during a rotation
	EndpointID string     // standard only: selects v2a signatures, and the secrets are public keys
	HMAC       *HMAC      // hmac and the presets only
	Handshake  *Handshake // nil: none, or one that the provider's own code answers
	Line       int        // of the entry in the sources file
}

// HMAC describes the requests of a provider that needs no code of its own.
type HMAC struct {
	Signature surehook.SecondarySignature // normalized, and without a secret
	Tolerance time.Duration               // of the timestamp, in both directions

	// The ID and the type each come from a header or from a dotted path in the body.
	IDHeader   string
	IDField    string
	TypeHeader string
	TypeField  string

	UniqueBody bool // distinct events have distinct bodies, so the body identifies a retry
}

const maxTolerance = 24 * time.Hour

var (
	hmacFields = []string{"header", "algorithm", "encoding", "prefix", "content", "timestamp_header", "tolerance",
		"id_header", "id_field", "type_header", "type_field"}

	// webhookFields are the fields of a webhook source besides name, type and tenant.
	webhookFields = slices.Concat([]string{"provider", "secret_env", "secret_file", "previous_secret_env", "previous_secret_file", "endpoint_id", "handshake"}, hmacFields)

	fieldPath = regexp.MustCompile(`^[^.\s]+(\.[^.\s]+){0,7}$`)
)

// Receiver returns the verifier of any provider but twilio, hmac and the presets.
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
	encoded, ok := strings.CutPrefix(text, standardPrefix)
	if !ok || strings.ContainsAny(encoded, "\r\n") {
		return text
	}
	key, err := base64.RawStdEncoding.DecodeString(strings.TrimRight(encoded, "="))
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
		Provider: requiredChoice(v, get("provider"), "standard", "stripe", "github", "shopify", "slack", "twilio", "zoom", "meta", "dropbox", "hmac"),
		Line:     v.Node.Line,
	}
	onlyFor(w.Provider, "standard", get, "endpoint_id")
	onlyFor(w.Provider, "hmac", get, hmacFields...)
	switch w.Provider {
	case "standard":
		w.EndpointID = endpointID(get("endpoint_id"))
	case "hmac":
		w.HMAC = readHMAC(v, get)
	}
	if p, ok := presets[w.Provider]; ok {
		w.HMAC = &p.hmac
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
		if w.Provider == "standard" {
			checkStandardKey(secretField(get, stem), secret, w.EndpointID)
		}
	}
	checkToken(get("handshake"), w)
	return w
}

// onlyFor reports the fields that belong to another provider.
func onlyFor(provider, owner string, get fields, names ...string) {
	if provider == owner || provider == "" {
		return
	}
	for _, name := range names {
		if v := get(name); v.Given() {
			v.Fault("can only be set with the provider %s", owner)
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

func readHMAC(v yamlfile.Value, get fields) *HMAC {
	h := &HMAC{Signature: readSignature(v, get), Tolerance: tolerance(get)}
	h.IDHeader, h.IDField = headerOrField(get, "id")
	h.TypeHeader, h.TypeField = headerOrField(get, "type")
	if h.TypeHeader == "" {
		h.TypeField = cmp.Or(h.TypeField, "type")
	}
	return h
}

func readSignature(v yamlfile.Value, get fields) surehook.SecondarySignature {
	s := surehook.SecondarySignature{
		Format:          "hmac",
		Header:          required(v, get("header")),
		Algorithm:       strings.ToLower(optional(get("algorithm"))),
		Encoding:        strings.ToLower(optional(get("encoding"))),
		Prefix:          get("prefix").Text(), // spaces count in these two
		Content:         get("content").Text(),
		TimestampHeader: optional(get("timestamp_header")),
	}
	if s.Header == "" {
		return s
	}
	if invalid, ok := errors.AsType[*surehook.Error](hmacsig.Normalize(&s, "")); ok {
		get(invalid.Fields[0].Path).Fault("%s", invalid.Fields[0].Message)
		return s
	}
	switch signed := hmacsig.SignsTimestamp(&s); {
	case signed && s.TimestampHeader == "":
		get("content").Fault("has {timestamp}, which requires timestamp_header")
	case !signed && s.TimestampHeader != "":
		get("content").Fault("must contain {timestamp}, because an unsigned timestamp_header does not prevent replays")
	}
	return s
}

func tolerance(get fields) time.Duration {
	v := get("tolerance")
	text := optional(v)
	if text == "" {
		return signing.Tolerance
	}
	d, err := parse.Duration(text)
	switch {
	case !get("timestamp_header").Given():
		v.Fault("requires timestamp_header")
	case err != nil:
		v.Fault("%s", err)
	case d < time.Second || d > maxTolerance:
		v.Fault("must be from 1s to %s", parse.FormatDuration(maxTolerance))
	}
	return d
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
