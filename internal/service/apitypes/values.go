package apitypes

import (
	"encoding/json"
	"strconv"
	"time"

	"github.com/danielgtaylor/huma/v2"
)

// layout is the format of times in responses: RFC 3339 in UTC, with milliseconds.
const layout = "2006-01-02T15:04:05.000Z"

// Timestamp is a time in a result. The zero time is null in JSON.
type Timestamp time.Time

// The first and the last time that the layout can hold.
var (
	firstStamp = time.Date(0, 1, 1, 0, 0, 0, 0, time.UTC)
	lastStamp  = time.Date(9999, 12, 31, 23, 59, 59, 999e6, time.UTC)
)

// IsZero reports whether there is no time.
func (t Timestamp) IsZero() bool { return time.Time(t).IsZero() }

// Time returns the time as callers see it: in UTC, to the millisecond, and within the
// years of RFC 3339, which a time that was given in another zone may exceed.
func (t Timestamp) Time() time.Time {
	at := time.Time(t).UTC()
	switch {
	case at.Before(firstStamp):
		return firstStamp
	case at.After(lastStamp):
		return lastStamp
	}
	return at.Truncate(time.Millisecond)
}

// MarshalJSON implements json.Marshaler.
func (t Timestamp) MarshalJSON() ([]byte, error) {
	if t.IsZero() {
		return []byte("null"), nil
	}
	return []byte(t.Time().Format(`"` + layout + `"`)), nil
}

// UnmarshalJSON implements json.Unmarshaler.
func (t *Timestamp) UnmarshalJSON(data []byte) error {
	return (*time.Time)(t).UnmarshalJSON(data)
}

// Schema implements huma.SchemaProvider.
func (Timestamp) Schema(huma.Registry) *huma.Schema {
	return &huma.Schema{Type: "string", Format: "date-time", Nullable: true}
}

// NullString is a string that is null in JSON when empty.
type NullString string

// MarshalJSON implements json.Marshaler.
func (t NullString) MarshalJSON() ([]byte, error) {
	if t == "" {
		return []byte("null"), nil
	}
	return json.Marshal(string(t))
}

// Schema implements huma.SchemaProvider.
func (NullString) Schema(huma.Registry) *huma.Schema {
	return &huma.Schema{Type: "string", Nullable: true}
}

// NullInt is a number that is null in JSON when 0.
type NullInt int64

// MarshalJSON implements json.Marshaler.
func (p NullInt) MarshalJSON() ([]byte, error) {
	if p == 0 {
		return []byte("null"), nil
	}
	return strconv.AppendInt(nil, int64(p), 10), nil
}

// Schema implements huma.SchemaProvider.
func (NullInt) Schema(huma.Registry) *huma.Schema {
	return &huma.Schema{Type: "integer", Format: "int64", Nullable: true}
}
