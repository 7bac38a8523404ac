package wire

import (
	"cmp"
	"slices"
	"strings"

	"github.com/tidwall/gjson"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/wire/hmacsig"
	"github.com/surehook/surehook/internal/core/wire/profiles"
	"github.com/surehook/surehook/profile"
)

// Header is the layout of a header, for documentation and for programs that sign a request themselves.
type Header struct {
	Name      string
	Value     profiles.Template
	Signature *Signature // set if Value has {signature}
}

// Signature is an HMAC of the body between two texts.
type Signature struct {
	Before    profiles.Template
	After     profiles.Template
	Algorithm string
	Encoding  string
	DecodeKey bool   // the key is the bytes that a whsec_ secret encodes, instead of its text
	Key       string // of a custom profile; see hmacsig.Key
}

// Uses reports whether the header's value or signed text has one of the placeholders.
func (h Header) Uses(placeholders ...profiles.Placeholder) bool {
	parts := h.Value
	if s := h.Signature; s != nil {
		parts = slices.Concat(parts, s.Before, s.After)
	}
	return slices.ContainsFunc(parts, func(p profiles.Part) bool { return slices.Contains(placeholders, p.Placeholder) })
}

// Layout returns the profile's headers that the builder sends. The signature of a built-in
// profile is described for a symmetric key.
func (b *Builder) Layout() []Header {
	var layout []Header
	for _, h := range b.templates {
		described := Header{Name: h.name, Value: h.value}
		if s := h.signature; s != nil {
			described.Signature = &Signature{Before: s.before, After: s.after, Algorithm: s.Algorithm, Encoding: s.Encoding, Key: s.Key}
		} else if h.value.Index(profiles.Signature) >= 0 {
			described.Value, described.Signature = builtInSignature(b.profile.Scheme)
		}
		if len(described.Value) > 0 {
			layout = append(layout, described)
		}
	}
	return layout
}

// builtInSignature describes the signatures of package signing.
func builtInSignature(scheme profile.Scheme) (profiles.Template, *Signature) {
	if scheme == profile.PurpleWolfHMAC {
		return profiles.Parse("sha256={signature}"), &Signature{Before: profiles.Parse("{timestamp}."), Algorithm: "sha256", Encoding: "hex"}
	}
	return profiles.Parse("v1,{signature}"), &Signature{Before: profiles.Parse("{id}.{timestamp}."), Algorithm: "sha256", Encoding: "base64", DecodeKey: true}
}

// SecondaryLayout returns the headers of a normalized secondary signature.
func SecondaryLayout(s *surehook.SecondarySignature) []Header {
	format, isPreset := hmacsig.Format(s)
	prefix := profiles.Template{{Text: format.Prefix}}
	if isPreset {
		prefix = profiles.Parse(format.Prefix)
	}
	before, after, _ := strings.Cut(format.Content, string(profiles.Body))
	signature := &Signature{Before: profiles.Parse(before), After: profiles.Parse(after), Algorithm: format.Algorithm, Encoding: format.Encoding}
	layout := []Header{{Name: cmp.Or(s.Header, format.Header), Value: append(prefix, profiles.Part{Placeholder: profiles.Signature}), Signature: signature}}
	if s.TimestampHeader != "" {
		layout = append(layout, Header{Name: s.TimestampHeader, Value: profiles.Parse(string(profiles.Timestamp))})
	}
	return layout
}

// Recipe has what it takes to repeat a request at another time.
type Recipe struct {
	// Headers replace those of the request. Their only placeholders are for the time, the URL,
	// its path, the secret and a signature.
	Headers []Header

	bodyTimestamp *surehook.BodyTimestamp
}

// unrecorded lists the placeholders whose values change or are hidden when a request is repeated.
var unrecorded = []profiles.Placeholder{profiles.Timestamp, profiles.TimestampMS, profiles.TimestampRFC3339, profiles.URL, profiles.Path, profiles.Secret, profiles.Signature}

// Recipe returns the recipe of a request. It includes the headers with the request's ID, because
// a part of a batch is repeated under another ID.
func (b *Builder) Recipe(r *Request) *Recipe {
	v := values{Request: *r, builder: b}
	recipe := &Recipe{}
	if d := b.profile.Definition; d != nil {
		recipe.bodyTimestamp = d.BodyTimestamp
	}
	for _, h := range b.Layout() {
		if !h.Uses(unrecorded...) && !h.Uses(profiles.ID) {
			continue
		}
		h.Value = v.fill(h.Value)
		if s := h.Signature; s != nil {
			s.Before = v.fill(s.Before)
			s.After = v.fill(s.After)
		}
		recipe.Headers = append(recipe.Headers, h)
	}
	return recipe
}

// fill replaces the placeholders whose values are recorded, and joins adjacent texts.
func (v *values) fill(t profiles.Template) profiles.Template {
	var filled profiles.Template
	for _, part := range t {
		if part.Placeholder != "" && !slices.Contains(unrecorded, part.Placeholder) {
			part = profiles.Part{Text: v.of(part.Placeholder)}
		}
		if last := len(filled) - 1; part.Placeholder == "" && last >= 0 && filled[last].Placeholder == "" {
			filled[last].Text += part.Text
		} else {
			filled = append(filled, part)
		}
	}
	return filled
}

// Body returns a body that was sent, with a placeholder for the time that StampBody put into it.
func (r *Recipe) Body(body string) profiles.Template {
	t := r.bodyTimestamp
	if t == nil || !gjson.Parse(body).IsObject() {
		return profiles.Template{{Text: body}}
	}
	quotes := 0
	if t.Value == string(profiles.TimestampRFC3339) {
		quotes = len(`"`)
	}
	var parts profiles.Template
	copied := 0
	gjson.Parse(body).ForEach(func(name, member gjson.Result) bool {
		if name.Str == t.Field {
			parts = append(parts, profiles.Part{Text: body[copied : member.Index+quotes]}, profiles.Part{Placeholder: profiles.Placeholder(t.Value)})
			copied = member.Index + len(member.Raw) - quotes
		}
		return true
	})
	return append(parts, profiles.Part{Text: body[copied:]})
}

// Meaning describes the value of a placeholder to a receiver, as a sentence.
func Meaning(p profiles.Placeholder) string { return meanings[p] }

var meanings = map[profiles.Placeholder]string{
	profiles.ID:               "The event's ID, which is the same on every attempt.",
	profiles.Type:             "The event type's name.",
	profiles.Tenant:           "The account that the event belongs to, if it has one.",
	profiles.Endpoint:         "The UID of your endpoint, or its ID if it has none.",
	profiles.DeliveryID:       "A UUID for this event at your endpoint, which is the same on every attempt.",
	profiles.AttemptID:        "The ID of this attempt.",
	profiles.Retry:            "The number of the retry, starting at 1. It is empty on the first attempt.",
	profiles.URL:              "The URL of the request, exactly as it was entered for your endpoint.",
	profiles.Path:             "The path of the request with any query, as in the request line.",
	profiles.Method:           "The HTTP method, such as POST.",
	profiles.Timestamp:        "The time of this attempt, in Unix seconds.",
	profiles.TimestampMS:      "The time of this attempt, in Unix milliseconds.",
	profiles.TimestampRFC3339: "The time of this attempt, in RFC 3339 format, in UTC and whole seconds.",
	profiles.Secret:           "Your endpoint's secret.",
	profiles.Body:             "The raw body of the request.",
	profiles.Signature:        "The signature of the request.",
	attemptNumber:             "The attempt's number, starting at 1.",
	occurredAt:                "When the event occurred, in RFC 3339 format.",
	sequence:                  "The event's position among its owner's events, if it has one.",
	endpointID:                "The ID of your endpoint.",
	schema:                    "The name and version of the envelope.",
}

// Optional reports whether the header's value can be empty, in which case it is not sent.
func (h Header) Optional() bool {
	for _, part := range h.Value {
		switch part.Placeholder {
		case profiles.Retry, profiles.Tenant, sequence:
		case "":
			if strings.Trim(part.Text, " ") != "" {
				return false
			}
		default:
			return false
		}
	}
	return true
}
