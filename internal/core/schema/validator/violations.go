package validator

import (
	"slices"
	"strings"

	"github.com/santhosh-tekuri/jsonschema/v6"
	"github.com/santhosh-tekuri/jsonschema/v6/kind"
)

const maxViolations = 20

// summary is the error kind that replaces a tree of the library's errors.
type summary struct {
	kind.Group
	violations []Violation
}

// errUnexplained is a failure whose details are not needed or were already reported.
var errUnexplained = &jsonschema.ValidationError{ErrorKind: &summary{}}

// appendViolations adds the distinct leaves of an error tree, up to maxViolations.
func appendViolations(out []Violation, err *jsonschema.ValidationError) []Violation {
	add := func(v Violation) {
		same := func(w Violation) bool { return v.Keyword == w.Keyword && slices.Equal(v.Path, w.Path) }
		if len(out) < maxViolations && !slices.ContainsFunc(out, same) {
			out = append(out, v)
		}
	}
	for _, cause := range err.Causes {
		out = appendViolations(out, cause)
	}
	if len(err.Causes) > 0 {
		return out
	}
	switch k := err.ErrorKind.(type) {
	case nil: // the library gives no details under "not" and "if"
	case *summary:
		for _, v := range k.violations {
			add(v)
		}
	case *kind.Required:
		for _, name := range k.Missing[:min(len(k.Missing), maxViolations)] {
			add(Violation{Path: append(slices.Clip(err.InstanceLocation), name), Keyword: "required"})
		}
	default:
		add(Violation{Path: err.InstanceLocation, Keyword: strings.Join(k.KeywordPath(), "/")})
	}
	return out
}
