package profiles

import (
	"errors"
	"fmt"
	"slices"
	"strings"
)

// Placeholder is a value of a request, as a template names it.
type Placeholder string

// The placeholders of custom profiles.
const (
	ID               Placeholder = "{id}"
	Type             Placeholder = "{type}"
	Tenant           Placeholder = "{tenant}"
	Endpoint         Placeholder = "{endpoint}"
	DeliveryID       Placeholder = "{delivery_id}"
	AttemptID        Placeholder = "{attempt_id}"
	Retry            Placeholder = "{retry}"
	URL              Placeholder = "{url}"
	Path             Placeholder = "{path}"
	Method           Placeholder = "{method}"
	Timestamp        Placeholder = "{timestamp}"
	TimestampMS      Placeholder = "{timestamp_ms}"
	TimestampRFC3339 Placeholder = "{timestamp_rfc3339}"

	Secret    Placeholder = "{secret}"    // only in a header
	Body      Placeholder = "{body}"      // only in a signature's content
	Signature Placeholder = "{signature}" // only in a signature's value
)

// common lists the placeholders that every template may have.
var common = []Placeholder{ID, Type, Tenant, Endpoint, DeliveryID, AttemptID, Retry, URL, Path, Method, Timestamp, TimestampMS, TimestampRFC3339}

// Times lists the placeholders for an attempt's time, the most precise first.
var Times = []Placeholder{TimestampMS, Timestamp, TimestampRFC3339}

// Part is a piece of a template: a placeholder, or else literal text.
type Part struct {
	Placeholder Placeholder
	Text        string
}

// Template is a text with placeholders. The values that replace them are never expanded again.
type Template []Part

// Parse splits a template of a normalized definition.
func Parse(text string) Template {
	var t Template
	for text != "" {
		start := strings.IndexByte(text, '{')
		length := strings.IndexByte(text[max(start, 0):], '}') + 1
		if start < 0 || length == 0 {
			return append(t, Part{Text: text})
		}
		if start > 0 {
			t = append(t, Part{Text: text[:start]})
		}
		t = append(t, Part{Placeholder: Placeholder(text[start : start+length])})
		text = text[start+length:]
	}
	return t
}

// Index returns the position of a placeholder's first part, or -1.
func (t Template) Index(p Placeholder) int { return slices.Index(t, Part{Placeholder: p}) }

// checkTemplate refuses stray braces, and any placeholder but the common ones and own.
func checkTemplate(text string, own Placeholder) error {
	for _, part := range Parse(text) {
		switch p := part.Placeholder; {
		case strings.ContainsAny(part.Text, "{}"):
			return errors.New("can have braces only around a placeholder")
		case p == "", p == own, slices.Contains(common, p):
		case p == Secret:
			return errors.New("cannot have {secret}, which is only for headers")
		case p == Body:
			return errors.New("cannot have {body}, which is only for a signature's content")
		case p == Signature:
			return errors.New("cannot have {signature}, which is only for a signature's value")
		default:
			return fmt.Errorf("has the unknown placeholder %.40q; use one of %s", p, append(slices.Clone(common), own))
		}
	}
	return nil
}
