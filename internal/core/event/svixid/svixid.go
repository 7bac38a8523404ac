// Package svixid generates and checks identifiers in Svix's formats.
package svixid

import (
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/segmentio/ksuid"

	"github.com/surehook/surehook"
)

// The prefixes of IDs.
const (
	App          = "app_"
	Endpoint     = "ep_"
	Message      = "msg_"
	Organization = "org_"
)

// MaxName is the length limit of a uid, an event type or a channel.
const MaxName = 256

// New returns prefix followed by a new KSUID.
func New(prefix string) string { return prefix + ksuid.New().String() }

// Valid reports whether id is prefix followed by 27 letters and digits.
func Valid(prefix, id string) bool {
	rest, ok := strings.CutPrefix(id, prefix)
	return ok && len(rest) == 27 && !strings.ContainsFunc(rest, func(r rune) bool { return !alphanumeric(r) })
}

// ValidOrganization reports whether id can name an organization. Svix checks only the prefix.
func ValidOrganization(id string) bool {
	if len(id) > MaxName || !utf8.ValidString(id) {
		return false
	}
	return strings.HasPrefix(id, Organization) && !strings.ContainsFunc(id, unicode.IsControl)
}

// CheckName validates an event type or a channel.
func CheckName(field, name string) error {
	if name == "" || len(name) > MaxName || strings.ContainsFunc(name, func(r rune) bool { return !alphanumeric(r) && r != '_' && r != '.' && r != '-' }) {
		return surehook.Invalid(field, "must be 1 to 256 letters, digits, underscores, dots and hyphens")
	}
	return nil
}

// CheckUID validates the caller's own name for a resource whose IDs start with prefix.
func CheckUID(field, prefix, uid string) error {
	if strings.HasPrefix(uid, prefix) {
		return surehook.Invalid(field, "must not start with "+prefix)
	}
	return CheckName(field, uid)
}

func alphanumeric(r rune) bool {
	return r >= '0' && r <= '9' || r >= 'A' && r <= 'Z' || r >= 'a' && r <= 'z'
}
