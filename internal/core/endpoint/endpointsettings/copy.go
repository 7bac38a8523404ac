package endpointsettings

import (
	"reflect"
	"slices"
	"sync"
)

// In returns the field that holds the setting in a struct, such as a request or a patch.
// That field has the same Go name as in surehook.Endpoint. holder is a pointer to the
// struct, and the result is the zero Value if it has no such field.
func (s Setting) In(holder any) reflect.Value {
	v := reflect.ValueOf(holder).Elem()
	index, ok := fieldsOf(v.Type())[s.goName]
	if !ok {
		return reflect.Value{}
	}
	return v.FieldByIndex(index)
}

// fieldIndexes caches fieldsOf. FieldByName is too slow for a page of 1,000 endpoints.
var fieldIndexes sync.Map

func fieldsOf(t reflect.Type) map[string][]int {
	if cached, ok := fieldIndexes.Load(t); ok {
		return cached.(map[string][]int)
	}
	fields := map[string][]int{}
	for _, f := range reflect.VisibleFields(t) {
		fields[f.Name] = f.Index
	}
	fieldIndexes.Store(t, fields)
	return fields
}

func withGoNames(settings []Setting) []Setting {
	var e endpoint
	for i, s := range settings {
		settings[i].goName = goName(reflect.ValueOf(&e).Elem(), s.field(&e))
	}
	return settings
}

// goName returns the name of the field, at any depth of a struct, that pointer points to.
func goName(v reflect.Value, pointer any) string {
	for field, value := range v.Fields() {
		if !field.IsExported() {
			continue
		}
		if value.Addr().Interface() == pointer {
			return field.Name
		}
		if value.Kind() != reflect.Struct {
			continue
		}
		if name := goName(value, pointer); name != "" {
			return name
		}
	}
	return ""
}

// Optional is a field of a request that may be absent.
type Optional interface {
	// Change returns a pointer to the new value, which is a nil pointer if the field is absent.
	Change() any
}

// Copy copies settings between two structs, given as pointers, except for the named ones.
// A nil pointer or an absent Optional in from leaves the setting alone, and a pointer in to
// is set to a new value. Lists and maps are shared.
//
// The caller converts the settings that the structs name or represent differently. Copy
// uses reflection, so it must not run for each event.
func Copy(to, from any, except ...string) {
	for _, s := range table {
		target, source := s.In(to), s.In(from)
		if target.IsValid() && source.IsValid() && !slices.Contains(except, s.name) {
			assign(target, source)
		}
	}
}

// CopyNonZero is Copy for only the settings that from does not leave at their zero value.
// An empty list or map that is not nil is copied.
func CopyNonZero(to, from any, except ...string) {
	for _, s := range table {
		target, source := s.In(to), s.In(from)
		if target.IsValid() && source.IsValid() && !source.IsZero() && !slices.Contains(except, s.name) {
			assign(target, source)
		}
	}
}

// Fill copies the named settings that are still zero in to, from a struct of the same type.
func Fill[T any](to, from *T, names []string) {
	for _, s := range table {
		if !slices.Contains(names, s.name) {
			continue
		}
		if target := s.In(to); target.IsValid() && target.IsZero() {
			target.Set(s.In(from))
		}
	}
}

func assign(target, source reflect.Value) {
	if o, ok := source.Interface().(Optional); ok {
		source = reflect.ValueOf(o.Change())
	}
	source = reflect.Indirect(source)
	valueType := target.Type()
	if target.Kind() == reflect.Pointer {
		valueType = valueType.Elem()
	}
	if source.Kind() != valueType.Kind() || !source.CanConvert(valueType) { // a nil pointer has no kind
		return
	}
	if target.Kind() == reflect.Pointer {
		target.Set(reflect.New(valueType))
	}
	reflect.Indirect(target).Set(source.Convert(valueType))
}
