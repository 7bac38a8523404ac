package profiles

import (
	"cmp"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/egress"
	"github.com/surehook/surehook/internal/core/event/accept"
	"github.com/surehook/surehook/internal/core/secret/credential"
	"github.com/surehook/surehook/internal/core/wire/hmacsig"
)

// MaxProfiles is the number of custom profiles that a store can have.
const MaxProfiles = 100

const (
	maxHeaders    = 32
	maxSignatures = 8
	maxTemplate   = 512 // bytes
	maxSeparator  = 32  // bytes
	maxField      = 100 // bytes
	maxFailures   = 1_000_000
	maxHours      = 365 * 24
)

var (
	namePattern   = regexp.MustCompile(`^[a-z0-9][a-z0-9._-]{0,63}$`)
	prefixPattern = regexp.MustCompile(`^[!-~]{0,32}$`)

	// Envelopes lists the envelopes that a custom profile can have.
	Envelopes = []surehook.Envelope{surehook.EnvelopeStandard, surehook.EnvelopePayload, surehook.EnvelopeThin, surehook.EnvelopeCloudEvents, surehook.EnvelopePylota}
)

// NameRule describes ValidName in error messages.
const NameRule = "1 to 64 lowercase letters, digits, hyphens, underscores and periods, starting with a letter or a digit"

// ValidName reports whether a profile can have this name.
func ValidName(name string) bool { return namePattern.MatchString(name) }

// CheckName validates the name of a custom profile.
func CheckName(name string) error {
	switch {
	case !ValidName(name):
		return surehook.Invalid("name", "must be "+NameRule)
	case !IsCustom(name):
		return surehook.Invalid("name", "is reserved for a built-in profile")
	}
	return nil
}

// Normalize validates a definition, and returns a copy with its defaults that shares no memory with it.
func Normalize(given *surehook.ProfileDefinition) (*surehook.ProfileDefinition, error) {
	d := withDefaults(given)
	if !slices.Contains(Envelopes, d.Envelope) {
		return nil, surehook.Invalid("envelope", "must be standard, payload, thin, cloudevents or pylota")
	}
	if !prefixPattern.MatchString(d.SecretPrefix) {
		return nil, surehook.Invalid("secret_prefix", "must be at most 32 printable ASCII characters without spaces")
	}
	names := headerNames{}
	err := cmp.Or(checkHeaders(d.Headers, names), checkSignatures(d.Signatures, names), checkKeyPrefix(d), checkBodyTimestamp(d.BodyTimestamp),
		CheckLimits(Limits(d)), CheckSuccessStatuses(d.SuccessStatuses), checkDisable(d.Disable))
	if err != nil {
		return nil, err
	}
	return d, nil
}

func withDefaults(given *surehook.ProfileDefinition) *surehook.ProfileDefinition {
	d := *given
	d.Envelope = cmp.Or(d.Envelope, surehook.EnvelopeStandard)
	d.Headers = maps.Clone(d.Headers)
	d.SuccessStatuses = slices.Clone(d.SuccessStatuses)
	d.Signatures = slices.Clone(d.Signatures)
	for i := range d.Signatures {
		d.Signatures[i] = SignatureWithDefaults(d.Signatures[i])
	}
	if t := d.BodyTimestamp; t != nil {
		d.BodyTimestamp = &surehook.BodyTimestamp{Field: t.Field, Value: cmp.Or(t.Value, string(Timestamp))}
	}
	if l := d.Limits; l != nil {
		d.Limits = &surehook.ProfileLimits{WaitsMS: slices.Clone(l.WaitsMS), Attempts: l.Attempts, TimeoutMS: l.TimeoutMS}
	}
	if d.Disable != nil {
		d.Disable = new(*d.Disable)
	}
	return &d
}

// headerNames has a definition's header names by their lowercase form.
type headerNames map[string]string

func (seen headerNames) add(path, name string) error {
	lower := strings.ToLower(name)
	switch {
	case !hmacsig.ValidHeader(name):
		return surehook.Invalid(path, hmacsig.HeaderRule)
	case egress.ReservedHeader(name), lower == "content-encoding", lower == "traceparent":
		return surehook.Invalid(path, "is a reserved header")
	case seen[lower] != "":
		return surehook.Invalid(path, "duplicates "+seen[lower]+" (header names are case-insensitive)")
	}
	seen[lower] = name
	return nil
}

// CheckHeaders validates the header templates of a source, as Normalize does for a profile.
func CheckHeaders(headers map[string]string) error { return checkHeaders(headers, headerNames{}) }

func checkHeaders(headers map[string]string, names headerNames) error {
	if len(headers) > maxHeaders {
		return surehook.Invalid("headers", fmt.Sprintf("must have at most %d entries", maxHeaders))
	}
	for _, name := range slices.Sorted(maps.Keys(headers)) {
		path := accept.ClipPath("headers." + name)
		value := headers[name]
		if err := cmp.Or(names.add(path, name), checkHeaderTemplate(path, value, Secret)); err != nil {
			return err
		}
		hasSecret := strings.Contains(value, string(Secret))
		isCredential := strings.EqualFold(name, "Authorization") || strings.EqualFold(name, "Cookie")
		if isCredential && !hasSecret {
			return surehook.Invalid(path, "must have {secret}: a profile is shown to customers, so put other credentials in the endpoint's headers")
		}
		if IsDefaultHeader(name) && hasSecret {
			return surehook.Invalid(path, "cannot have {secret}, because this header is not treated as a credential")
		}
	}
	return nil
}

func checkHeaderTemplate(path, text string, own Placeholder) error {
	if !accept.ValidHeaderValue(text) {
		return surehook.Invalid(path, "must be UTF-8 without control characters or surrounding whitespace")
	}
	return checkText(path, text, own)
}

func checkText(path, text string, own Placeholder) error {
	switch {
	case len(text) > maxTemplate:
		return surehook.Invalid(path, fmt.Sprintf("must be at most %d bytes", maxTemplate))
	case !utf8.ValidString(text):
		return surehook.Invalid(path, "must be UTF-8")
	}
	if err := checkTemplate(text, own); err != nil {
		return surehook.Invalid(path, err.Error())
	}
	if own != Secret && strings.Count(text, string(own)) != 1 {
		return surehook.Invalid(path, "must contain "+string(own)+" exactly once")
	}
	return nil
}

func checkSignatures(signatures []surehook.ProfileSignature, names headerNames) error {
	if len(signatures) > maxSignatures {
		return surehook.Invalid("signatures", fmt.Sprintf("must have at most %d entries", maxSignatures))
	}
	for i, s := range signatures {
		path := fmt.Sprintf("signatures[%d].", i)
		if IsDefaultHeader(s.Header) {
			return surehook.Invalid(path+"header", "is a reserved header")
		}
		if err := cmp.Or(names.add(path+"header", s.Header), CheckSignature(path, s)); err != nil {
			return err
		}
	}
	return nil
}

// SignatureWithDefaults fills in the omitted fields of a profile's or a source's signature.
func SignatureWithDefaults(s surehook.ProfileSignature) surehook.ProfileSignature {
	s.Content = cmp.Or(s.Content, string(Body))
	s.Value = cmp.Or(s.Value, string(Signature))
	s.Algorithm = cmp.Or(s.Algorithm, "sha256")
	s.Encoding = cmp.Or(s.Encoding, "hex")
	if s.Key == hmacsig.KeyText {
		s.Key = "" // keeps the FormatID of profiles that predate the field
	}
	return s
}

// CheckSignature validates a signature with its defaults, except for the header's name.
// Errors name the fields with the prefix path.
func CheckSignature(path string, s surehook.ProfileSignature) error {
	if strings.ContainsAny(s.Separator, "{}") {
		return surehook.Invalid(path+"separator", "cannot have placeholders or braces")
	}
	if !slices.Contains([]string{"", hmacsig.KeyBase64, hmacsig.KeyHex}, s.Key) {
		return surehook.Invalid(path+"key", "must be text, base64 or hex")
	}
	return cmp.Or(checkText(path+"content", s.Content, Body), checkHeaderTemplate(path+"value", s.Value, Signature),
		credential.CheckText(path+"separator", s.Separator, maxSeparator), hmacsig.CheckHash(path, s.Algorithm, s.Encoding))
}

// checkKeyPrefix ensures that generated secrets decode: their 64 hex digits are also base64.
// Decoding cannot skip the profile's own prefix, which may change while secrets have it.
func checkKeyPrefix(d *surehook.ProfileDefinition) error {
	if DecodesKey(d) && !slices.Contains([]string{"", hmacsig.KeyPrefix}, d.SecretPrefix) {
		return surehook.Invalid("secret_prefix", "must be "+hmacsig.KeyPrefix+" or empty, because a signature decodes its key")
	}
	return nil
}

func checkBodyTimestamp(t *surehook.BodyTimestamp) error {
	switch {
	case t == nil:
		return nil
	case t.Field == "":
		return surehook.Invalid("body_timestamp.field", "is required")
	case !slices.Contains([]Placeholder{Timestamp, TimestampMS, TimestampRFC3339}, Placeholder(t.Value)):
		return surehook.Invalid("body_timestamp.value", "must be {timestamp}, {timestamp_ms} or {timestamp_rfc3339}")
	}
	return credential.CheckText("body_timestamp.field", t.Field, maxField)
}

func checkDisable(rule *surehook.ProfileDisable) error {
	switch {
	case rule == nil:
		return nil
	case rule.Failures < 0 || rule.Failures > maxFailures:
		return surehook.Invalid("disable.failures", fmt.Sprintf("must be 0 to %d", maxFailures))
	case rule.Hours >= 0 && rule.Hours <= maxHours: // false for NaN
		return nil
	}
	return surehook.Invalid("disable.hours", fmt.Sprintf("must be 0 to %d", maxHours))
}
