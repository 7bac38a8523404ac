package inbound

import (
	"crypto/rand"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/surehook/surehook/internal/core/event/accept"
)

// defaultType is the type of a message that names none.
const defaultType = "event"

// signedKeyPrefix starts the key of a message whose signed ID is sufficient.
const signedKeyPrefix = "id "

// message is an authentic message, before it becomes an event.
type message struct {
	data     []byte // JSON
	kind     string // the provider's type, in any form
	subjects []string

	// At most one of these identifies the message across retries. With neither, every
	// request is a new event, because equal bodies can describe distinct events.
	signedID string   // sufficient by itself, even if a retry's body differs
	identity []string // values that identify the message only together with its type and data

	// objectID means that signedID may name an object instead of an event, so messages
	// with other types or other data can have it too.
	objectID bool

	members map[string]json.RawMessage // of data, parsed on first use
}

// key identifies retries, so its derivation must never change. An ID from an unsigned
// header is bound to the data. Otherwise, anyone who captured one request could send it
// under the ID of another message, which would then be dropped as a duplicate.
func (m *message) key() string {
	switch {
	case m.sharesID():
		return fmt.Sprintf("typed %x %s", m.kind, m.signedID)
	case m.signedID != "":
		return signedKeyPrefix + m.signedID
	case m.identity != nil:
		return fmt.Sprintf("data %x %x %x", sha256.Sum256(m.data), m.kind, m.identity)
	}
	return "random " + rand.Text()
}

// withQuery binds a key to the query that a transform has read, because callbacks for two orders
// may differ in nothing else. A signed event ID stays sufficient, so that an unsigned query cannot
// repeat that event. The result identifies retries, so its derivation must never change.
func withQuery(key string, query map[string]string) string {
	if key == "" || len(query) == 0 {
		return key
	}
	if strings.HasPrefix(key, signedKeyPrefix) {
		return key
	}
	digest := sha256.New()
	for _, name := range slices.Sorted(maps.Keys(query)) {
		fmt.Fprintf(digest, "%x=%x&", name, query[name])
	}
	return fmt.Sprintf("query %x %s", digest.Sum(nil), key)
}

// sharesID reports whether another message can have this message's key.
func (m *message) sharesID() bool { return m.signedID != "" && m.objectID }

// distinctIdentity replaces a key that messages with other data can have too. It identifies
// retries, so the derivation must never change.
func distinctIdentity(key string, data []byte) string {
	return fmt.Sprintf("distinct %x %s", sha256.Sum256(data), key)
}

// position names a refused message, by its signed content.
func (m *message) position() string {
	if m.signedID != "" && accept.Printable(m.signedID) {
		return m.signedID
	}
	sum := sha256.Sum256(m.data)
	return fmt.Sprintf("sha256:%x", sum[:12])
}

// rawField returns the JSON value at a dotted path in the data, or nil if there is none.
func (m *message) rawField(path string) json.RawMessage {
	if m.members == nil {
		m.members = members(m.data)
	}
	names := strings.Split(path, ".")
	value := m.members[names[0]]
	for _, name := range names[1:] {
		value = members(value)[name]
	}
	return value
}

// field returns the string or number at a dotted path in the data, or "" if there is none.
func (m *message) field(path string) string {
	value := m.rawField(path)
	var text string
	if json.Unmarshal(value, &text) == nil {
		return text
	}
	var number json.Number
	if json.Unmarshal(value, &number) == nil {
		return number.String()
	}
	return ""
}

// members returns an empty map for anything but a JSON object.
func members(value []byte) map[string]json.RawMessage {
	object := map[string]json.RawMessage{}
	if json.Unmarshal(value, &object) != nil {
		clear(object)
	}
	return object
}

// dotted appends an optional detail, such as an action, to a type.
func dotted(kind, detail string) string {
	if kind == "" || detail == "" {
		return kind + detail
	}
	return kind + "." + detail
}

// eventType returns a valid type for any text that a provider sends. Spaces become
// underscores. If that is not enough, a digest keeps different types apart.
func eventType(sourceName, kind string) string {
	if kind == "" {
		kind = defaultType
	}
	full := sourceName + "." + strings.ReplaceAll(kind, " ", "_")
	if accept.ValidType(full) && !accept.ReservedType(full) {
		return full
	}
	names := strings.FieldsFunc(full, func(c rune) bool { return c == '.' })
	readable := strings.Map(func(c rune) rune {
		if c == '.' || accept.TypeNameChar(c) {
			return c
		}
		return '_'
	}, strings.Join(names, "."))
	if len(names) == 1 {
		readable += "."
	}
	sum := sha256.Sum256([]byte(kind))
	suffix := fmt.Sprintf("_%x", sum[:4])
	return readable[:min(len(readable), accept.MaxTypeLength-len(suffix))] + suffix
}
