package typepage

import (
	"fmt"
	"html/template"
	"slices"
	"strconv"
	"strings"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/wire"
	"github.com/surehook/surehook/internal/core/wire/profiles"
	"github.com/surehook/surehook/signing"
)

// The explanation of a custom profile is written in Markdown, for the pages and for the OpenAPI
// document. A profile's own text appears only through literal.

var timePlaceholders = []profiles.Placeholder{profiles.Timestamp, profiles.TimestampMS, profiles.TimestampRFC3339}

// Format is the explanation of a custom profile's requests.
type Format struct {
	Request      template.HTML // the headers and the body
	Verification template.HTML
	Duplicates   template.HTML
}

// Format returns nil for a built-in profile.
func (s Sender) Format() *Format {
	if s.Profile.Definition == nil {
		return nil
	}
	const headingLevel = 3
	return &Format{
		Request:      markdown(s.headerList()+"\n\n"+s.bodyText(), headingLevel),
		Verification: markdown(s.verification(), headingLevel),
		Duplicates:   markdown(s.duplicates(), headingLevel),
	}
}

// Description tells a receiver in Markdown how to handle a request. It leaves out the Headers.
func (s Sender) Description() string {
	p := s.Profile
	if p.Definition == nil {
		return "Verify the `" + p.SignatureHeader + "` header, respond with a 2xx status, and use `" + p.IDHeader + "` to detect duplicates."
	}
	return strings.Join([]string{s.bodyText(), "Respond with " + s.successStatuses() + ". " + s.duplicates(), s.verification()}, "\n\n")
}

// Sample is a request with its exact body, which a reader can verify.
type Sample struct {
	*surehook.SentRequest
	Secret string // empty if the request does not depend on it
}

// Sample returns a request with a small event.
func (s Sender) Sample() (*Sample, error) {
	sent, secret, err := s.ExampleRequest("order.paid", []byte(`{"order":"A-17"}`))
	if !s.UsesSecret() {
		secret = ""
	}
	return &Sample{SentRequest: sent, Secret: secret}, err
}

// Text returns the request as HTTP/1.1 would carry it.
func (s *Sample) Text() string {
	var text strings.Builder
	fmt.Fprintf(&text, "%s %s HTTP/1.1\n", s.Method, target(s.SentRequest))
	for _, h := range s.Headers {
		fmt.Fprintf(&text, "%s: %s\n", h.Name, h.Value)
	}
	return text.String() + "\n" + string(s.Body)
}

// target is the target in an example's request line. An example has a URL only if a header depends on it.
func target(example *surehook.SentRequest) string {
	if example.URL != "" {
		return example.URL
	}
	return "/your/endpoint"
}

func (s Sender) headerList() string {
	intro := "Each event is sent in one " + s.endpoint().Method + " request"
	headers := s.Headers()
	if len(headers) == 0 {
		return intro + "."
	}
	var text strings.Builder
	text.WriteString(intro + ", with these headers:\n")
	for _, h := range headers {
		text.WriteString("\n- " + literal(h.Name) + ": " + h.Description)
		if h.Optional {
			text.WriteString(" The header is not sent if it is empty.")
		}
	}
	return text.String()
}

func (s Sender) bodyText() string {
	body := s.Body()
	var names []string
	for _, m := range body.Members {
		names = append(names, literal(m.Name))
	}
	var text string
	switch {
	case s.Transformed:
		text = "Your endpoint's transform builds the body."
	case len(names) == 0:
		text = "The body is the event's data in JSON, without an envelope."
	case body.OmitsData:
		text = "The body is a JSON object with the fields " + strings.Join(names, ", ") + ". It does not have the event's data."
	default:
		text = "The body is a JSON object with the fields " + strings.Join(names, ", ") + ". The event's data is in " + literal(body.Data) + "."
	}
	t := s.Profile.Definition.BodyTimestamp
	if t == nil {
		return text
	}
	field := " The top-level field "
	if s.Transformed || len(names) == 0 {
		field = " If it is a JSON object, the top-level field "
	}
	return text + field + literal(t.Field) + " has " + lowerFirst(wire.Meaning(profiles.Placeholder(t.Value)))
}

func (s Sender) verification() string {
	if !s.UsesSecret() {
		return "Requests are not signed, and do not carry your endpoint's secret."
	}
	var parts []string
	for _, h := range s.layout() {
		if h.Uses(profiles.Secret) {
			parts = append(parts, literal(h.Name)+" carries your endpoint's secret itself. Reject the request unless the header is "+literal(source(h.Value))+
				", with your secret for `{secret}`. Compare in constant time, and keep the header out of your logs.")
		}
	}
	for _, signature := range s.Profile.Definition.Signatures {
		parts = append(parts, s.signatureSteps(signature))
	}
	if s.Profile.OverlapMax == 0 {
		return strings.Join(append(parts, "A rotation of the secret has no overlap: requests use only the new secret at once."), "\n\n")
	}
	return strings.Join(append(parts, "After a secret is rotated, the old one can keep signing for up to "+spell(s.Profile.OverlapMax)+"."), "\n\n")
}

func (s Sender) signatureSteps(signature surehook.ProfileSignature) string {
	encoding := "lowercase hex"
	if signature.Encoding == "base64" {
		encoding = "standard base64, with padding"
	}
	content := profiles.Parse(signature.Content)
	compare := "The header is " + literal(signature.Value) + ", with the result for `{signature}`. Compare in constant time."
	if signature.Value == string(profiles.Signature) {
		compare = "Compare the result with the header in constant time."
	}
	key := "The key is the whole text of your secret, including any prefix. Do not decode it."
	if signature.Key != "" {
		key = "For the key, remove any `whsec_` prefix from your secret, and decode the rest from " + signature.Key + "."
	}
	steps := []string{
		"Read the raw body. Parsing and serializing it again changes the signed bytes.",
		"Build the signed content: " + literal(signature.Content) + ". " + legend(content),
		"Compute its HMAC-" + strings.ToUpper(signature.Algorithm) + ". " + key,
		"Encode the result in " + encoding + ".",
		compare,
	}
	if s.Profile.OverlapMax > 0 {
		steps = append(steps, "During a rotation, the header has a signature for each live secret, newest first, joined by "+literal(signature.Separator)+
			". Accept the request if one matches.")
	}
	signsTime := slices.ContainsFunc(content, func(p profiles.Part) bool { return slices.Contains(timePlaceholders, p.Placeholder) })
	tolerance := " is more than " + spell(signing.Tolerance) + " from the current time. Each attempt has its own time."
	if t := s.Profile.Definition.BodyTimestamp; signsTime {
		steps = append(steps, "Reject the request if the signed time"+tolerance)
	} else if t != nil {
		steps = append(steps, "Reject the request if "+literal(t.Field)+" in the body"+tolerance)
	}
	return "To verify " + literal(signature.Header) + ":\n\n1. " + strings.Join(steps, "\n1. ")
}

func (s Sender) duplicates() string {
	const intro = "An event can arrive more than once, and events can arrive out of order. "
	const use = " is the same on every attempt. Use it to skip duplicates."
	for _, h := range s.layout() {
		if h.Signature == nil && h.Uses(profiles.ID) {
			return intro + "The event's ID in the header " + literal(h.Name) + use
		}
		if h.Signature == nil && h.Uses(profiles.DeliveryID) {
			return intro + "The delivery's ID in the header " + literal(h.Name) + use
		}
	}
	if i := slices.IndexFunc(s.Body().Members, func(m Member) bool { return m.HasID }); i >= 0 && !s.Transformed {
		return intro + "The body's field " + literal(s.Body().Members[i].Name) + use
	}
	return intro + "Use an ID in the event's data to skip duplicates."
}

// successStatuses words the statuses that count as success.
func (s Sender) successStatuses() string {
	choices := []string{"a 2xx status"}
	for _, status := range s.ExtraStatuses() {
		choices = append(choices, strconv.Itoa(status))
	}
	return strings.Join(choices, " or ")
}

// ExtraStatuses returns the statuses that the profile counts as success besides 2xx.
func (s Sender) ExtraStatuses() []int {
	if s.Profile.Definition == nil {
		return nil
	}
	return s.Profile.Definition.SuccessStatuses
}

// source returns the text of a template.
func source(t profiles.Template) string {
	var text strings.Builder
	for _, part := range t {
		text.WriteString(part.Text + string(part.Placeholder))
	}
	return text.String()
}

// legend explains each placeholder of a template once.
func legend(t profiles.Template) string {
	var sentences []string
	for i, part := range t {
		if p := part.Placeholder; p != "" && t.Index(p) == i {
			sentences = append(sentences, literal(string(p))+" is "+lowerFirst(wire.Meaning(p)))
		}
	}
	return strings.Join(sentences, " ")
}

func lowerFirst(sentence string) string { return strings.ToLower(sentence[:1]) + sentence[1:] }

// literal returns a Markdown code span, in which no character has a meaning. A text that a
// reader could not copy exactly, such as one with a line break, is written as a quoted string.
func literal(text string) string {
	var note string
	unprintable := func(r rune) bool { return !strconv.IsPrint(r) }
	if strings.ContainsFunc(text, unprintable) || text != strings.TrimSpace(text) || strings.Contains(text, "  ") {
		text = strings.ReplaceAll(strconv.Quote(text), "  ", ` \x20`)
		text = strings.ReplaceAll(text, `\x20 `, `\x20\x20`)
		note = " (a quoted string)"
	}
	fence := "`"
	for strings.Contains(text, fence) {
		fence += "`"
	}
	if strings.Contains(text, "`") {
		text = " " + text + " " // Markdown removes these spaces
	}
	return fence + text + fence + note
}
