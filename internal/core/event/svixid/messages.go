package svixid

import (
	"strings"

	"github.com/oklog/ulid/v2"
	"github.com/segmentio/ksuid"

	"github.com/surehook/surehook"
)

// The prefixes of IDs that are derived from native ones.
const (
	Attempt = "atmpt_"
	Task    = "qtask_"
)

// FromNative converts a generated ID such as dlv_<ULID>. The KSUID's payload is the ULID,
// so IDs also ascend within a second, which keeps index inserts sequential.
func FromNative(prefix, id string) string {
	u, _ := ulid.Parse(id[strings.IndexByte(id, '_')+1:]) // generated IDs are valid
	k, _ := ksuid.FromParts(ulid.Time(u.Time()), u[:])    // the payload has the right length
	return prefix + k.String()
}

// ToULID is the inverse of FromNative.
func ToULID(prefix, id string) (ulid.ULID, bool) {
	if !Valid(prefix, id) {
		return ulid.ULID{}, false
	}
	k, err := ksuid.Parse(id[len(prefix):])
	u := ulid.ULID(k.Payload())
	return u, err == nil && FromNative(prefix, u.String()) == id
}

const typeEscape = "svix:"

// StoredType escapes the type names that Surehook reserves, so that a message cannot
// pass for one of its own events.
func StoredType(name string) string {
	if name == surehook.TypeTest || name == surehook.TypeDisabled || surehook.IsOperational(name) {
		return typeEscape + name
	}
	return name
}

// TypeName is the inverse of StoredType.
func TypeName(stored string) string {
	if name := strings.TrimPrefix(stored, typeEscape); StoredType(name) == stored {
		return name
	}
	return stored
}
