package recorded

import (
	"regexp"
	"slices"
	"strings"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/wire/hmacsig"
	"github.com/surehook/surehook/internal/core/wire/profiles"
)

// values holds the text of placeholders.
type values map[profiles.Placeholder]string

const (
	anyText   = `.*?`
	uuidShape = `[0-9a-f]{8}(?:-[0-9a-f]{4}){3}-[0-9a-f]{12}`
)

// shapes are the forms in which Surehook writes placeholders. They also decide where a value
// ends if no literal text does.
var shapes = map[profiles.Placeholder]string{
	profiles.ID:               `[A-Za-z0-9_:-]+`,
	profiles.DeliveryID:       uuidShape,
	profiles.AttemptID:        uuidShape,
	profiles.Retry:            `(?:[1-9][0-9]{0,5})?`,
	profiles.Method:           `[A-Z]+`,
	profiles.Timestamp:        `[1-9][0-9]{8,9}`,
	profiles.TimestampMS:      `[1-9][0-9]{11,12}`,
	profiles.TimestampRFC3339: `[0-9-]{10}T[0-9:]{8}Z`,
}

// pattern reverses the template of one header.
type pattern struct {
	name      string
	text      string // the template
	template  profiles.Template
	signature *surehook.ProfileSignature // nil for another header
	digest    string                     // of an empty key; it has the length of every signature
	fields    []profiles.Placeholder     // in the order of the expressions' groups
	strict    *regexp.Regexp             // accepts the values that Surehook writes
	loose     *regexp.Regexp             // accepts any values between the literal texts
}

func newPattern(name, text string, s *surehook.ProfileSignature) *pattern {
	p := &pattern{name: name, text: text, template: profiles.Parse(text), signature: s}
	if s != nil {
		p.digest = hmacsig.Digest(s.Algorithm, s.Encoding, nil, "", nil, "")
	}
	for _, part := range p.template {
		if part.Placeholder != "" {
			p.fields = append(p.fields, part.Placeholder)
		}
	}
	// A normalized template is UTF-8, so these expressions are valid.
	p.strict = regexp.MustCompile(p.expression(p.shape))
	p.loose = regexp.MustCompile(p.expression(func(profiles.Placeholder) string { return anyText }))
	return p
}

func (p *pattern) has(placeholder profiles.Placeholder) bool {
	return slices.Contains(p.fields, placeholder)
}

// secret reports whether the header has a signature or the secret.
func (p *pattern) secret() bool { return p.signature != nil || p.has(profiles.Secret) }

func (p *pattern) expression(shape func(profiles.Placeholder) string) string {
	var b strings.Builder
	for _, part := range p.template {
		if part.Placeholder != "" {
			b.WriteString("(" + shape(part.Placeholder) + ")")
			continue
		}
		// Spaces next to an empty placeholder are trimmed at either end of a header.
		rest := strings.TrimLeft(part.Text, " ")
		inner := strings.TrimRight(rest, " ")
		if inner == "" {
			b.WriteString("(?:" + part.Text + "|^|$)")
			continue
		}
		b.WriteString("(?:" + strings.TrimSuffix(part.Text, rest) + "|^)" + regexp.QuoteMeta(inner) + "(?:" + rest[len(inner):] + "|$)")
	}
	return "(?s)^" + b.String() + "$"
}

func (p *pattern) shape(placeholder profiles.Placeholder) string {
	if shape, ok := shapes[placeholder]; ok {
		return shape
	}
	switch placeholder {
	case profiles.Signature:
		return p.signatureShape()
	case profiles.Type, profiles.Endpoint, profiles.URL, profiles.Path:
		return `[^ ]+?`
	case profiles.Tenant:
		return `[^ ]*?`
	default:
		return anyText
	}
}

func (p *pattern) signatureShape() string {
	one := strings.Repeat("[0-9a-fA-F]", len(p.digest))
	if p.signature.Encoding == "base64" {
		digits := strings.TrimRight(p.digest, "=")
		one = strings.Repeat("[A-Za-z0-9+/]", len(digits)) + p.digest[len(digits):]
	}
	if p.signature.Separator == "" {
		return one
	}
	return one + "(?:" + regexp.QuoteMeta(p.signature.Separator) + one + ")*"
}

// match returns the text of each of p.fields, or false if the literal texts are not there.
// If a value can be split in several ways, it prefers the one that agrees with known.
func (p *pattern) match(value string, known values) ([]string, bool) {
	groups := p.strict.FindStringSubmatch(value)
	if groups == nil {
		groups = p.loose.FindStringSubmatch(value)
	}
	if groups == nil {
		return nil, false
	}
	if len(p.fields) == 1 || p.agrees(groups[1:], known) {
		return groups[1:], true
	}
	exact, err := regexp.Compile(p.expression(func(placeholder profiles.Placeholder) string {
		if text, ok := known[placeholder]; ok {
			return regexp.QuoteMeta(text)
		}
		return p.shape(placeholder)
	}))
	if err == nil && exact.MatchString(value) { // a known value that is not UTF-8 does not compile
		groups = exact.FindStringSubmatch(value)
	}
	return groups[1:], true
}

func (p *pattern) agrees(texts []string, known values) bool {
	for i, placeholder := range p.fields {
		if text, ok := known[placeholder]; ok && text != texts[i] {
			return false
		}
	}
	return true
}

// signatures returns the signatures in a header's value, or nil if it has another layout.
func (p *pattern) signatures(value string) []string {
	groups := p.strict.FindStringSubmatch(value)
	if groups == nil {
		groups = p.loose.FindStringSubmatch(value) // another placeholder may be the cause
	}
	if groups == nil {
		return nil
	}
	return p.split(groups[1+slices.Index(p.fields, profiles.Signature)])
}

// split returns the signatures in the text of {signature}, or nil if it is not a list of them.
func (p *pattern) split(rest string) (digests []string) {
	for len(rest) >= len(p.digest) {
		digests = append(digests, rest[:len(p.digest)])
		rest = rest[len(p.digest):]
		if rest == "" {
			return digests
		}
		var separated bool
		rest, separated = strings.CutPrefix(rest, p.signature.Separator)
		if !separated || p.signature.Separator == "" {
			break
		}
	}
	return nil
}
