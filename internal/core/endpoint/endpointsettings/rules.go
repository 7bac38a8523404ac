package endpointsettings

import (
	"slices"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/secret/credential"
)

// Names returns the name of every setting, as the API spells it.
func Names() []string { return namesOf(func(s Setting) bool { return s.name != "" }) }

// NativeOnly returns the names of the delivery settings that the Svix API does not carry.
func NativeOnly() []string { return namesOf(func(s Setting) bool { return s.nativeOnly }) }

// NamesIn returns the names of the settings that belong to the portal features.
func NamesIn(features ...string) []string {
	return namesOf(func(s Setting) bool { return slices.Contains(features, s.feature) })
}

func namesOf(wanted func(Setting) bool) (names []string) {
	for _, s := range table {
		if wanted(s) {
			names = append(names, s.name)
		}
	}
	return slices.Compact(names)
}

// Of returns the settings that belong to a portal feature.
func Of(feature string) []Setting {
	return slices.DeleteFunc(slices.Clone(table), func(s Setting) bool { return s.feature != feature })
}

// Uses reports whether a struct has a non-zero setting of a portal feature. See Setting.In.
func Uses(holder any, feature string) bool {
	return slices.ContainsFunc(table, func(s Setting) bool { return s.feature == feature && s.givenIn(holder) })
}

// Redirects reports whether a patch, whose fields are pointers, names a setting that can send
// more events, more of their data, or send them elsewhere. Such a patch needs the permissions
// of the endpoint's event types, as does enabling the endpoint.
func Redirects(patch any) bool {
	return slices.ContainsFunc(table, func(s Setting) bool { return s.redirects && s.givenIn(patch) })
}

func (s Setting) givenIn(holder any) bool {
	field := s.In(holder)
	return field.IsValid() && !field.IsZero()
}

// Conceal returns a copy of an endpoint with a placeholder for each text that only callers who
// manage endpoints may read. It does not mask the URL, the headers or the credentials.
func Conceal(e *surehook.Endpoint) *surehook.Endpoint {
	concealed := *e
	for _, s := range table {
		if s.concealed && s.isSet(e) {
			s.value(&concealed).SetString(credential.Hidden)
		}
	}
	return &concealed
}

// ShapingRequests returns the name of a setting that changes the form of an endpoint's
// requests, or "" if it has none.
func ShapingRequests(e *surehook.Endpoint) string {
	for _, s := range table {
		if s.shapesRequest && s.isSet(e) {
			return s.name
		}
	}
	return ""
}

// CheckExclusions rejects an endpoint with two settings that cannot be combined.
func CheckExclusions(e *surehook.Endpoint) error {
	for _, s := range table {
		for _, x := range s.excludes {
			excluded := func(other Setting) bool { return other.name == x.name && other.isSet(e) }
			if s.isSet(e) && slices.ContainsFunc(table, excluded) {
				return surehook.Invalid(s.name, "cannot be combined with "+x.name+", because "+x.because)
			}
		}
	}
	return nil
}
