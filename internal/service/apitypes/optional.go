package apitypes

import (
	"encoding/json"
	"encoding/json/jsontext"
	"reflect"

	"github.com/danielgtaylor/huma/v2"

	"github.com/surehook/surehook/internal/core/text/jsonfield"
)

// Optional is an input that distinguishes an absent value from null.
type Optional[T any] struct {
	Set   bool
	Null  bool
	Value T

	object string // the JSON of a struct Value, which shows the members that a request names
}

// UnmarshalJSON implements json.Unmarshaler.
func (o *Optional[T]) UnmarshalJSON(data []byte) error {
	o.Set = true
	if string(data) == "null" {
		o.Null = true
		return nil
	}
	if reflect.TypeFor[T]().Kind() == reflect.Struct {
		o.object = string(data)
	}
	return json.Unmarshal(data, &o.Value)
}

// UnmarshalJSONFrom calls UnmarshalJSON, and keeps the field's path in its error.
func (o *Optional[T]) UnmarshalJSONFrom(d *jsontext.Decoder) error { return jsonfield.Unmarshal(d, o) }

// Schema implements huma.SchemaProvider: T's, or null.
func (Optional[T]) Schema(r huma.Registry) *huma.Schema {
	s := *r.Schema(reflect.TypeFor[T](), false, "")
	s.Nullable = true
	return &s
}

// AnyOptional is implemented by every Optional.
type AnyOptional interface{ Given() (value any, ok bool) }

var _ AnyOptional = Optional[string]{}

// Given returns the value, and whether it is present and not null.
func (o Optional[T]) Given() (any, bool) { return o.Value, o.Set && !o.Null }

// Pointer returns the value, or nil if it is absent or null.
func (o Optional[T]) Pointer() *T {
	if !o.Set || o.Null {
		return nil
	}
	return &o.Value
}

// Patch returns the value to set: nil if it is absent, and empty if it is null.
func (o Optional[T]) Patch(empty T) *T {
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
	return o.Patch(zero)
}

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
