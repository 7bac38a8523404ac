package forms

import (
	"cmp"
	"encoding/json"
	"math"
	"net/url"
	"strconv"
	"strings"
	"unicode"

	"github.com/surehook/surehook/internal/core/text/parse"
	"github.com/surehook/surehook/internal/service/apitypes"
)

// Choice normalizes a filter with a fixed set of values, which are all in lower case.
// A blank value stays, so that the service refuses it.
func Choice(text string) string { return cmp.Or(strings.ToLower(parse.Trim(text)), text) }

// Set returns an optional input that has a value.
func Set[T any](value T) apitypes.Optional[T] { return apitypes.Optional[T]{Set: true, Value: value} }

// Null returns an optional input that removes a setting.
func Null[T any]() apitypes.Optional[T] { return apitypes.Optional[T]{Set: true, Null: true} }

// NonEmpty returns nil for an empty string.
func NonEmpty(text string) *string {
	if text == "" {
		return nil
	}
	return &text
}

// CompactJSON checks the JSON in a form field and removes its white space.
func CompactJSON(text string) (json.RawMessage, error) {
	if text == "" {
		return nil, nil
	}
	var raw json.RawMessage
	if err := json.Unmarshal([]byte(text), &raw); err != nil {
		return nil, err
	}
	return json.Marshal(raw)
}

// Only returns the named parameters that have a value, without the white space around it.
// A blank value stays, so that it never widens a selection.
func Only(from url.Values, names ...string) url.Values {
	q := url.Values{}
	for _, n := range names {
		if x := from.Get(n); x != "" {
			q.Set(n, cmp.Or(parse.Trim(x), x))
		}
	}
	return q
}

// UnixNewlines undoes the CRLF line endings that browsers submit.
var UnixNewlines = strings.NewReplacer("\r\n", "\n", "\r", "\n")

// Split returns the items of a list that is separated by commas or white space.
func Split(s string) []string {
	return strings.FieldsFunc(s, func(r rune) bool { return r == ',' || unicode.IsSpace(r) })
}

// Number parses a number from a form. It refuses values that JSON cannot hold, such as NaN.
func Number(text string) (float64, bool) {
	n, err := strconv.ParseFloat(text, 64)
	return n, err == nil && !math.IsNaN(n) && !math.IsInf(n, 0)
}

// SetOrRemove returns an optional input that has the value, unless remove is set.
func SetOrRemove[T any](remove bool, value T) apitypes.Optional[T] {
	if remove {
		return Null[T]()
	}
	return Set(value)
}
