package service

import (
	"encoding/json"
	"reflect"
	"strconv"
	"time"

	"github.com/danielgtaylor/huma/v2"
)

// layout is how times stand in answers: RFC 3339, UTC, milliseconds.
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

// UnmarshalJSON reads what MarshalJSON wrote.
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

// Optional is an input that distinguishes an absent value from null.
type Optional[T any] struct {
	Set   bool
	Null  bool
	Value T
}

// UnmarshalJSON implements json.Unmarshaler.
func (o *Optional[T]) UnmarshalJSON(data []byte) error {
	o.Set = true
	if string(data) == "null" {
		o.Null = true
		return nil
	}
	return json.Unmarshal(data, &o.Value)
}

// Schema implements huma.SchemaProvider: T's, or null.
func (Optional[T]) Schema(r huma.Registry) *huma.Schema {
	s := *r.Schema(reflect.TypeFor[T](), false, "")
	s.Nullable = true
	return &s
}

func (o Optional[T]) given() (any, bool) { return o.Value, o.Set && !o.Null }

// pointer returns the value, or nil if it is absent or null.
func (o Optional[T]) pointer() *T {
	if !o.Set || o.Null {
		return nil
	}
	return &o.Value
}

// patch gives what to set: nothing, the value, or empty for null.
func (o Optional[T]) patch(empty T) *T {
	switch {
	case !o.Set:
		return nil
	case o.Null:
		return &empty
	}
	return &o.Value
}

// Change implements endpointsettings.Optional. Null gives the zero value.
func (o Optional[T]) Change() any {
	var zero T
	return o.patch(zero)
}

// millis gives a duration in milliseconds, to the microsecond.
func millis(d time.Duration) float64 {
	return float64(d.Microseconds()) / 1000
}

// NoInput is the input of a use case that needs none.
type NoInput struct{}

// Assigned returns the value to store, or nil to keep the stored one. With replace,
// an absent value counts as null.
func (o Optional[T]) Assigned(replace bool) *T {
	if !o.Set && !replace {
		return nil
	}
	return &o.Value
}

// Or merges a field with its older name.
func (o Optional[T]) Or(older Optional[T]) Optional[T] {
	if !o.Set || o.Null && older.Set {
		return older
	}
	return o
}

// AssignTo sets field if the value was given, or if evenIfAbsent is set.
func (o Optional[T]) AssignTo(field *T, evenIfAbsent bool) {
	if o.Set || evenIfAbsent {
		*field = o.Value
	}
}

// mapSlice converts each element. The result is never nil, so an empty one is [] in JSON.
func mapSlice[T, V any](items []T, convert func(T) V) []V {
	out := make([]V, len(items))
	for i, item := range items {
		out[i] = convert(item)
	}
	return out
}

// assign copies a value unless from is nil.
func assign[T any](to, from *T) {
	if from != nil {
		*to = *from
	}
}

// The actions of a plan for endpoints.
const (
	actionCreate = "create"
	actionUpdate = "update"
	actionRemove = "remove"
	actionNone   = "none"
)
