package kit

import (
	"errors"
	"slices"
	"strings"

	"github.com/spf13/pflag"

	"github.com/surehook/surehook/client"
)

// Stored calls get for the current values, if any of the flags was omitted. It returns the zero
// value if the resource does not exist yet.
func Stored[T any](f *pflag.FlagSet, flags []string, get func() (T, error)) (T, error) {
	var none T
	if !slices.ContainsFunc(flags, func(name string) bool { return !f.Changed(name) }) {
		return none, nil
	}
	v, err := get()
	p, ok := errors.AsType[*client.Problem](err)
	switch {
	case ok && p.Status == 404:
		return none, nil
	case ok && p.Status == 403 && p.Details.Required != "":
		return none, Fail(ExitRefused, "use a key that also has the read permission, or set all of --"+strings.Join(flags, ", --"),
			"cannot read the current values of omitted flags: %s", p.Error())
	}
	return v, err
}

// Keep copies the stored value to *to if the flag was omitted. The API replaces a whole
// resource, so an omitted field would otherwise be cleared.
func Keep[T any](f *pflag.FlagSet, flag string, to *T, stored T) {
	if !f.Changed(flag) {
		*to = stored
	}
}
