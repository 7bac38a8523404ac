package eventjson

import (
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"strings"
	"unicode"

	"github.com/surehook/surehook/internal/core/event/accept"
	"github.com/surehook/surehook/internal/service/publish"
)

// A CloudEvent's id, type and subject may be any string. A value that an event cannot
// have gets an alias, and the original stays among the stored attributes. Aliases
// identify repeats and appear in filters, so their derivation must never change.

// MaxAttributeBytes is the size limit of a CloudEvent's id, type and subject.
const MaxAttributeBytes = 4096

func (c *cloud) applyAliases() {
	for _, a := range [...]struct{ name, value string }{{"id", c.ev.ID}, {"type", c.ev.Type}, {"subject", c.out.Subject}} {
		if len(a.value) > MaxAttributeBytes {
			c.Refuse(a.name, fmt.Sprintf("must be at most %d bytes", MaxAttributeBytes))
		} else if a.name != "subject" && strings.ContainsFunc(a.value, unicode.IsControl) {
			c.Refuse(a.name, "must not contain control characters")
		}
	}
	if !accept.EventID(c.ev.ID) {
		c.extend("id", c.ev.ID)
		c.ev.ID = publish.CloudEventAlias(c.out.Source, c.ev.ID)
	}
	if !accept.ValidType(c.ev.Type) {
		c.extend("type", c.ev.Type)
		c.ev.Type = typeAlias(c.ev.Type)
	}
}

// typeAlias keeps as much of the type as it can, so that wildcards still match.
func typeAlias(typ string) string {
	previous := '.'
	readable := strings.Map(func(c rune) rune {
		if !accept.TypeNameChar(c) && (c != '.' || previous == '.') {
			c = '_'
		}
		previous = c
		return c
	}, typ)
	return withDigest(readable, typ, accept.MaxTypeLength)
}

func subjectAlias(subject string) string {
	if len(subject) <= accept.MaxSubject {
		return subject
	}
	return withDigest(subject, subject, accept.MaxSubject)
}

// withDigest appends a digest of original to as much of prefix as fits in limit bytes.
func withDigest(prefix, original string, limit int) string {
	sum := sha256.Sum256([]byte(original))
	suffix := "-" + hex.EncodeToString(sum[:8])
	return strings.ToValidUTF8(prefix[:min(len(prefix), limit-len(suffix))], "") + suffix
}
