package typecheck

import (
	"bytes"
	"context"
	"errors"
	"strings"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/event/accept"
	"github.com/surehook/surehook/internal/core/schema/validator"
	"github.com/surehook/surehook/internal/core/text/rawjson"
)

// Data returns the error that a publisher gets for data that a schema refuses.
func Data(ctx context.Context, schema *validator.Schema, data []byte, budget *validator.Budget) error {
	switch {
	case schema == nil:
		return surehook.Errorf(surehook.Internal, "cannot compile the schema of this event type")
	case HugeNumber(data):
		return surehook.Invalid("data", "contains a number that is too large to validate")
	}
	violations, err := schema.Validate(ctx, data, budget)
	switch {
	case err != nil && rawjson.ExceedsDepth(data, rawjson.MaxDepth):
		return surehook.Invalid("data", rawjson.DepthRule)
	case errors.Is(err, validator.ErrNotJSON):
		return surehook.Invalid("data", "must be one JSON value")
	case errors.Is(err, validator.ErrTooCostly):
		return surehook.Invalid("data", "exceeds the work limit of schema validation: send less data in one request, or simplify the event type's schema")
	case errors.Is(err, validator.ErrBusy):
		return surehook.Errorf(surehook.Unavailable, "the server is too busy to validate the event, and has stored nothing; try again").WithCause(err)
	case err != nil:
		return err
	}
	return Refusal(violations)
}

// Refusal returns an error that names the invalid fields, but never their values.
func Refusal(violations []validator.Violation) error {
	var d accept.FieldErrors
	for _, v := range violations {
		message := "does not match the event type's schema"
		if v.Keyword == "required" {
			message = "is required by the event type's schema"
		} else if v.Keyword != "" {
			message += " (" + v.Keyword + ")"
		}
		d.Refuse(dataPath(v.Path), message)
	}
	return d.Err()
}

// dataPath formats a JSON pointer's tokens as a field path, such as data.items[0].
func dataPath(tokens []string) string {
	var path strings.Builder
	path.WriteString("data")
	for _, t := range tokens {
		if t != "" && strings.Trim(t, "0123456789") == "" {
			path.WriteString("[" + t + "]")
		} else {
			path.WriteString("." + t)
		}
	}
	return path.String()
}

// Validation computes with exact fractions: 1e999999999 would be a number with a
// billion digits.
const (
	maxDigits   = 1000
	maxExponent = 3 // digits
)

// HugeNumber reports whether JSON text has a number that is too costly to validate.
func HugeNumber(data []byte) bool {
	for i := 0; i < len(data); {
		switch c := data[i]; {
		case c == '"':
			i, _ = rawjson.StringEnd(data, i)
		case c >= '0' && c <= '9':
			end := i
			for end < len(data) && bytes.IndexByte([]byte("0123456789.eE+-"), data[end]) >= 0 {
				end++
			}
			number := data[i:end]
			e := bytes.IndexAny(number, "eE")
			if len(number) > maxDigits || (e >= 0 && len(bytes.TrimLeft(number[e+1:], "+-0")) > maxExponent) {
				return true
			}
			i = end
		default:
			i++
		}
	}
	return false
}
