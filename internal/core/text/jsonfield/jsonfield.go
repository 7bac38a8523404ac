// Package jsonfield names the field that encoding/json could not decode.
package jsonfield

import (
	"cmp"
	"encoding/json"
	"encoding/json/jsontext"
	"errors"
	"reflect"
	"strings"
)

// Path returns the names of the struct fields that lead to the mistyped value, such as
// "limits.waits_ms", after decoding into v has failed. The error's own path also has array
// indexes and map keys, and spells each name as the input does.
func Path(v any, err *json.UnmarshalTypeError) string {
	var names []string
	t := reflect.TypeOf(v)
	for segment := range strings.SplitSeq(err.Field, ".") {
		t = decodedAs(t)
		if kind := t.Kind(); kind == reflect.Slice || kind == reflect.Array || kind == reflect.Map {
			t = t.Elem()
		} else if name, fieldType := field(t, segment); fieldType != nil {
			names, t = append(names, name), fieldType
		}
		// Any other segment is the rest of a map key with a dot.
	}
	return strings.Join(names, ".")
}

// decodedAs looks through pointers, and through wrappers that decode into their field Value.
func decodedAs(t reflect.Type) reflect.Type {
	if t.Kind() == reflect.Pointer {
		return decodedAs(t.Elem())
	}
	if t.Kind() == reflect.Struct && reflect.PointerTo(t).Implements(reflect.TypeFor[json.Unmarshaler]()) {
		if value, ok := t.FieldByName("Value"); ok {
			return decodedAs(value.Type)
		}
	}
	return t
}

// field returns the JSON name and the type of the field that a member is decoded into, if any.
func field(t reflect.Type, member string) (string, reflect.Type) {
	if t.Kind() != reflect.Struct {
		return "", nil
	}
	for _, f := range reflect.VisibleFields(t) {
		tag, _, _ := strings.Cut(f.Tag.Get("json"), ",")
		if name := cmp.Or(tag, f.Name); f.IsExported() && (tag != "" || !f.Anonymous) && strings.EqualFold(name, member) {
			return name, f.Type
		}
	}
	return "", nil
}

// Unmarshal passes the decoder's next value to u, and adds that value's path to a type error.
// encoding/json does not add it to the errors of an UnmarshalJSON method.
func Unmarshal(d *jsontext.Decoder, u json.Unmarshaler) error {
	value, err := d.ReadValue()
	if err != nil {
		return err
	}
	err = u.UnmarshalJSON(value)
	if mistyped, ok := errors.AsType[*json.UnmarshalTypeError](err); ok {
		mistyped.Field = strings.Trim(strings.ReplaceAll(string(d.StackPointer()), "/", ".")+"."+mistyped.Field, ".")
	}
	return err
}
