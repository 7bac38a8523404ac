package source

import (
	"cmp"
	"errors"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/secret/credential"
	"github.com/surehook/surehook/internal/core/text/parse"
	"github.com/surehook/surehook/internal/core/text/yamlfile"
	"github.com/surehook/surehook/internal/core/wire/hmacsig"
	"github.com/surehook/surehook/internal/core/wire/profiles"
	"github.com/surehook/surehook/signing"
)

const (
	maxTolerance = 24 * time.Hour
	maxPrefix    = 64 // bytes
)

// hmacFields are the fields that only the provider hmac has.
var hmacFields = []string{"algorithm", "encoding", "key", "content", "value", "separator", "headers", "timestamp_header", "tolerance"}

// HMAC describes a provider's signature in the terms of a custom profile.
type HMAC struct {
	Signature surehook.ProfileSignature // with its defaults
	Prefix    string                    // precedes the signature's value; unlike a template, it may have braces
	Headers   map[string]string         // the templates of the headers that state signed values
	Tolerance time.Duration             // of a signed time, in both directions
}

// Signs reports whether the signed text has a placeholder.
func (h *HMAC) Signs(p profiles.Placeholder) bool {
	return strings.Contains(h.Signature.Content, string(p))
}

// SignsTime reports whether the signed text has a time.
func (h *HMAC) SignsTime() bool { return h.signedTime() != "" }

// HasTemplate reports whether a template describes a header.
func (h *HMAC) HasTemplate(header string) bool {
	names := append(slices.Collect(maps.Keys(h.Headers)), h.Signature.Header)
	return slices.ContainsFunc(names, func(name string) bool { return strings.EqualFold(name, header) })
}

// UsesURL reports whether verifying needs the public URL. h may be nil.
func (h *HMAC) UsesURL() bool {
	if h == nil {
		return false
	}
	return h.Signs(profiles.URL) || h.states(profiles.URL)
}

// states reports whether a header has a placeholder.
func (h *HMAC) states(p profiles.Placeholder) bool {
	templates := append(slices.Collect(maps.Values(h.Headers)), h.Signature.Value)
	return slices.ContainsFunc(templates, func(text string) bool { return strings.Contains(text, string(p)) })
}

// signedTime returns the most precise time in the signed text, or "" if it has none.
func (h *HMAC) signedTime() profiles.Placeholder {
	if i := slices.IndexFunc(profiles.Times, h.Signs); i >= 0 {
		return profiles.Times[i]
	}
	return ""
}

func readHMAC(v yamlfile.Value, get fields, labels Labels) *HMAC {
	h := &HMAC{Headers: map[string]string{}}
	s := surehook.ProfileSignature{
		Algorithm: strings.ToLower(optional(get("algorithm"))),
		Encoding:  strings.ToLower(optional(get("encoding"))),
		Key:       strings.ToLower(optional(get("key"))),
		Value:     optional(get("value")),
		Content:   get("content").Text(), // spaces count in these two
		Separator: get("separator").Text(),
	}
	s.Header, h.Prefix = headerAndPrefix(v, get)
	if h.Prefix != "" && s.Value != "" {
		get("prefix").Fault("conflicts with value; start the value with this text instead")
	}
	timeHeader := optional(get("timestamp_header"))
	if timeHeader != "" {
		s.Content = cmp.Or(s.Content, "{timestamp}:{body}")
	}
	h.Signature = profiles.SignatureWithDefaults(s)
	h.Tolerance = h.readTolerance(get("tolerance"))
	// Only the first error is reported, because it may cause the later ones.
	report(get, cmp.Or(profiles.CheckSignature("", h.Signature), h.addHeaders(get("headers").Texts()), h.addTimeHeader(timeHeader), h.locateSignedValues(labels)))
	return h
}

// headerAndPrefix reads where a request has its signature or token.
func headerAndPrefix(v yamlfile.Value, get fields) (header, prefix string) {
	header = required(v, get("header"))
	if header != "" && !hmacsig.ValidHeader(header) {
		get("header").Fault(hmacsig.HeaderRule)
	}
	prefix = get("prefix").Text()
	if strings.HasPrefix(prefix, " ") {
		get("prefix").Fault("must not start with a space")
	}
	report(get, credential.CheckText("prefix", prefix, maxPrefix))
	return header, prefix
}

// report puts an error of surehook.Invalid on the field that it names. err may be nil.
func report(get fields, err error) {
	invalid, ok := errors.AsType[*surehook.Error](err)
	if !ok {
		return
	}
	name, entry, nested := strings.Cut(invalid.Fields[0].Path, ".")
	v := get(name)
	if nested {
		v = v.Field(entry, v.Node)
	}
	v.Fault("%s", invalid.Fields[0].Message)
}

func (h *HMAC) addHeaders(headers map[string]string) error {
	if err := profiles.CheckHeaders(headers); err != nil {
		return err
	}
	for _, name := range slices.Sorted(maps.Keys(headers)) {
		if strings.Contains(headers[name], string(profiles.Secret)) {
			return surehook.Invalid("headers."+name, "cannot have {secret}; use the provider token for such a header")
		}
		if err := h.addHeader("headers."+name, name, headers[name]); err != nil {
			return err
		}
	}
	return nil
}

// addHeader adds the header that a field names.
func (h *HMAC) addHeader(field, name, template string) error {
	if strings.EqualFold(name, h.Signature.Header) {
		return surehook.Invalid(field, "must differ from the signature's header; describe that header in value, such as t={timestamp},v1={signature}")
	}
	for other, text := range h.Headers {
		if strings.EqualFold(name, other) {
			return surehook.Invalid(field, "names a header that already has the template "+text)
		}
	}
	h.Headers[name] = template
	return nil
}

func (h *HMAC) addTimeHeader(name string) error {
	switch {
	case name == "":
		return nil
	case !hmacsig.ValidHeader(name):
		return surehook.Invalid("timestamp_header", hmacsig.HeaderRule)
	case !h.SignsTime():
		return surehook.Invalid("content", "must contain {timestamp} or another time, because an unsigned timestamp_header does not prevent replays")
	}
	return h.addHeader("timestamp_header", name, string(h.signedTime()))
}

// locateSignedValues ensures that a request states every signed value. The ID and the type
// come from their own headers unless a template has them.
func (h *HMAC) locateSignedValues(labels Labels) error {
	for _, part := range profiles.Parse(h.Signature.Content) {
		p := part.Placeholder
		if h.knows(p) {
			continue
		}
		field, header := labels.headerOf(p)
		if header == "" {
			return surehook.Invalid("content", "has "+string(p)+", which requires "+field+", or that placeholder in value")
		}
		if err := h.addHeader(field, header, string(p)); err != nil {
			return err
		}
	}
	return nil
}

// knows reports whether a placeholder's value follows from a request.
func (h *HMAC) knows(p profiles.Placeholder) bool {
	switch p {
	case "", profiles.Body, profiles.Method, profiles.URL, profiles.Path:
		return true
	case profiles.Timestamp, profiles.TimestampRFC3339:
		return slices.ContainsFunc(profiles.Times, h.states)
	}
	return h.states(p)
}

// headerOf returns the setting that locates a placeholder, and the header if the labels name it.
func (l Labels) headerOf(p profiles.Placeholder) (field, header string) {
	switch p {
	case profiles.ID, profiles.DeliveryID:
		return "id_header", l.IDHeader
	case profiles.Type:
		return "type_header", l.TypeHeader
	case profiles.Timestamp, profiles.TimestampMS, profiles.TimestampRFC3339:
		return "timestamp_header", ""
	}
	return "an entry in headers", ""
}

func (h *HMAC) readTolerance(v yamlfile.Value) time.Duration {
	text := optional(v)
	if text == "" {
		return signing.Tolerance
	}
	d, err := parse.Duration(text)
	switch {
	case !h.SignsTime():
		v.Fault("requires timestamp_header, or a time in content")
	case err != nil:
		v.Fault("%s", err)
	case d < time.Second || d > maxTolerance:
		v.Fault("must be from 1s to %s", parse.FormatDuration(maxTolerance))
	}
	return d
}
