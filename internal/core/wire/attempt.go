package wire

import (
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/oklog/ulid/v2"
	"github.com/tidwall/gjson"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/text/rawjson"
	"github.com/surehook/surehook/internal/core/wire/profiles"
)

// AttemptUUID returns a custom profile's {attempt_id}: the bytes of the attempt's ULID, marked
// as a version 4 UUID, which every validator accepts. Built-in profiles send the ULID itself.
func AttemptUUID(attemptID string) string {
	id, _ := ulid.Parse(strings.TrimPrefix(attemptID, "dlv_")) // the engine made it
	return formatUUID(id)
}

// deliveryUUID returns {delivery_id}. Receivers skip duplicates by it, so the derivation must
// never change. It uses no key of the store, because migrate-store need not keep those.
func deliveryUUID(endpointID, tenant, eventID string) string {
	sum := sha256.Sum256([]byte("surehook delivery\x00" + endpointID + "\x00" + tenant + "\x00" + eventID))
	return formatUUID([16]byte(sum[:16]))
}

func formatUUID(id [16]byte) string {
	id[6] = id[6]&0x0f | 0x40
	id[8] = id[8]&0x3f | 0x80
	digits := hex.EncodeToString(id[:])
	return digits[:8] + "-" + digits[8:12] + "-" + digits[12:16] + "-" + digits[16:20] + "-" + digits[20:]
}

// RequestPath returns {path}: the path and query of a URL, as the request line has them.
// The URL may lack its scheme and host.
func RequestPath(url string) string {
	if !strings.HasPrefix(url, "/") {
		_, url, _ = strings.Cut(url, "://")
	}
	start := strings.IndexAny(url, "/?")
	if start < 0 {
		return "/"
	}
	path := []byte("/")
	for _, c := range []byte(strings.TrimPrefix(url[start:], "/")) {
		if c < utf8.RuneSelf {
			path = append(path, c)
		} else {
			path = fmt.Appendf(path, "%%%02X", c)
		}
	}
	return string(path)
}

// formatTime returns the value of one of the three placeholders for an attempt's time.
func formatTime(p profiles.Placeholder, at time.Time) string {
	switch p {
	case profiles.TimestampRFC3339:
		return at.UTC().Format(time.RFC3339)
	case profiles.TimestampMS:
		return strconv.FormatInt(at.UnixMilli(), 10)
	default:
		return strconv.FormatInt(at.Unix(), 10)
	}
}

// StampBody returns a body with the profile's time field set to an attempt's time. All other
// bytes are kept, and body itself is not changed. A body that is no JSON object has no such field.
func StampBody(p *profiles.Profile, body []byte, at time.Time) []byte {
	if p.Definition == nil || p.Definition.BodyTimestamp == nil {
		return body
	}
	return setMember(body, p.Definition.BodyTimestamp, at)
}

// setMember replaces every top-level member of the name, because parsers disagree about which
// duplicate counts. If there is none, it adds one after the last member.
func setMember(body []byte, t *surehook.BodyTimestamp, at time.Time) []byte {
	object := gjson.ParseBytes(body)
	if !object.IsObject() || !gjson.ValidBytes(body) { // a transform can produce any text
		return body
	}
	value := formatTime(profiles.Placeholder(t.Value), at)
	if t.Value == string(profiles.TimestampRFC3339) {
		value = `"` + value + `"`
	}
	var stamped []byte
	copied := 0
	end := object.Index + len("{") // of the last member
	separator := ""
	object.ForEach(func(name, member gjson.Result) bool {
		end = member.Index + len(member.Raw)
		separator = ","
		if name.Str == t.Field {
			stamped = append(append(stamped, body[copied:member.Index]...), value...)
			copied = end
		}
		return true
	})
	if stamped != nil {
		return append(stamped, body[copied:]...)
	}
	member := append(rawjson.AppendString([]byte(separator), t.Field), ":"+value...)
	return slices.Concat(body[:end], member, body[end:])
}
