package apitypes

import (
	"encoding/json"
	"reflect"
	"strings"
)

// Over returns the struct Value, with the members that the request does not name taken from
// stored. A null member counts as omitted, unless its field has the tag nullable. A Value that
// was not decoded from JSON, such as a form's, names all of its members.
func (o Optional[T]) Over(stored T) T {
	var named map[string]json.RawMessage
	if json.Unmarshal([]byte(o.object), &named) != nil {
		return o.Value
	}
	merged := reflect.ValueOf(&stored).Elem()
	for field, value := range reflect.ValueOf(o.Value).Fields() {
		name, _, _ := strings.Cut(field.Tag.Get("json"), ",")
		if raw, ok := named[name]; ok && (string(raw) != "null" || field.Tag.Get("nullable") == "true") {
			merged.FieldByIndex(field.Index).Set(value)
		}
	}
	return stored
}

// Clear drops the stored value: a given value then replaces all of it, and otherwise it is removed.
func (o *Optional[T]) Clear() {
	o.object = ""
	if !o.Set {
		o.Set, o.Null = true, true
	}
}
