package apitypes

import (
	"encoding/json"
	"fmt"
	"reflect"
	"slices"
	"strings"

	"github.com/surehook/surehook"
)

// Over returns the struct Value, with the members that the request does not name taken from
// stored. A null member counts as omitted, unless its field has the tag nullable. A Value that
// was not decoded from JSON, such as a form's, names all of its members.
func (o Optional[T]) Over(stored T) T {
	var named map[string]json.RawMessage
	if json.Unmarshal([]byte(o.object), &named) != nil {
		return o.Value
	}
	KeepUnnamed(&o.Value, stored, func(name string, field reflect.StructField) bool {
		raw, ok := named[name]
		return ok && (string(raw) != "null" || field.Tag.Get("nullable") == "true")
	})
	return o.Value
}

// KeepUnnamed copies the fields of the struct stored into given, except those that a request has named.
func KeepUnnamed[T any](given *T, stored T, named func(jsonName string, field reflect.StructField) bool) {
	for field, value := range reflect.ValueOf(stored).Fields() {
		if name, _, _ := strings.Cut(field.Tag.Get("json"), ","); !named(name, field) {
			reflect.ValueOf(given).Elem().FieldByIndex(field.Index).Set(value)
		}
	}
}

// Clear drops the stored value: a given value then replaces all of it, and otherwise it is removed.
func (o *Optional[T]) Clear() {
	o.object = ""
	if !o.Set {
		o.Set, o.Null = true, true
	}
}

// CheckClear validates a request's list of the settings to remove.
func CheckClear(given []string, known ...string) error {
	for i, name := range given {
		if !slices.Contains(known, name) {
			return surehook.Invalid(fmt.Sprintf("clear[%d]", i), "must be one of "+strings.Join(known, ", "))
		}
	}
	return nil
}
