package endpointsettings

import (
	"cmp"
	"reflect"
	"slices"

	"github.com/surehook/surehook"
)

func (s Setting) value(e *endpoint) reflect.Value { return reflect.ValueOf(s.field(e)).Elem() }

// isSet treats an empty list or map like a missing one, as the stores do.
func (s Setting) isSet(e *endpoint) bool {
	v := s.value(e)
	if v.Kind() == reflect.Slice || v.Kind() == reflect.Map {
		return v.Len() > 0
	}
	return !v.IsZero()
}

func (s Setting) equal(a, b *endpoint) bool {
	if !s.isSet(a) {
		return !s.isSet(b)
	}
	return reflect.DeepEqual(s.field(a), s.field(b))
}

// Changed returns the names of the settings that differ. It is never nil.
func Changed(before, after *surehook.Endpoint) []string {
	names := []string{}
	for _, s := range table {
		if s.name != "" && !s.equal(before, after) {
			names = append(names, s.name)
		}
	}
	return slices.Compact(names)
}

// MatchesDeclaration reports whether an endpoint has every setting of a declaration.
func MatchesDeclaration(e, declared *surehook.Endpoint) bool {
	for _, s := range table {
		if !s.undeclared && !s.equal(e, declared) {
			return false
		}
	}
	return true
}

// ApplyDeclaration copies a declaration's settings to an endpoint.
func ApplyDeclaration(e, declared *surehook.Endpoint) {
	for _, s := range table {
		if !s.undeclared {
			s.value(e).Set(s.value(declared))
		}
	}
}

// Label returns a setting's name for people. An unknown name is returned as it is.
func Label(name string) string {
	for _, s := range table {
		if s.name == name {
			return cmp.Or(s.label, name)
		}
	}
	return name
}
