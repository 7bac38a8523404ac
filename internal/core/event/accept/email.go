package accept

import (
	"fmt"
	"net/mail"
	"slices"
	"strings"

	"github.com/surehook/surehook"
)

// MaxContactEmails limits a tenant's addresses.
const MaxContactEmails = 5

const maxEmailBytes = 254

// EmailRule completes an error about a value for which Email is false.
const EmailRule = "must be an email address such as ops@example.com, without a name, in at most 254 ASCII characters"

// Email reports whether s is a bare address that every SMTP server can carry.
func Email(s string) bool {
	if len(s) > maxEmailBytes || strings.ContainsFunc(s, func(r rune) bool { return r <= ' ' || r > '~' }) {
		return false
	}
	parsed, err := mail.ParseAddress(s)
	return err == nil && parsed.Address == s
}

// ContactEmails checks a tenant's addresses.
func ContactEmails(addresses []string) error {
	if len(addresses) > MaxContactEmails {
		return surehook.Invalid("contact_emails", fmt.Sprintf("must have at most %d addresses", MaxContactEmails))
	}
	for i, address := range addresses {
		path := fmt.Sprintf("contact_emails[%d]", i)
		if !Email(address) {
			return surehook.Invalid(path, EmailRule)
		}
		if slices.ContainsFunc(addresses[:i], func(earlier string) bool { return strings.EqualFold(earlier, address) }) {
			return surehook.Invalid(path, "is listed twice")
		}
	}
	return nil
}

// Contacts returns the addresses that get a tenant's email: its own, and up to five valid
// ones from the metadata key svix.email, separated by commas or semicolons.
func Contacts(t *surehook.Tenant) []string {
	var addresses []string
	if t.ContactEmails != nil {
		addresses = slices.Clone(*t.ContactEmails)
	}
	if t.Metadata == nil {
		return addresses
	}
	limit := len(addresses) + MaxContactEmails
	for address := range strings.FieldsFuncSeq((*t.Metadata)["svix.email"], func(r rune) bool { return r == ',' || r == ';' }) {
		if named, err := mail.ParseAddress(address); err == nil {
			address = named.Address
		}
		if !Email(address) || len(addresses) == limit {
			continue
		}
		if !slices.ContainsFunc(addresses, func(known string) bool { return strings.EqualFold(known, address) }) {
			addresses = append(addresses, address)
		}
	}
	return addresses
}
