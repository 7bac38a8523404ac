package typecheck

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"regexp/syntax"
	"slices"
	"strconv"
	"strings"

	"github.com/santhosh-tekuri/jsonschema/v6"
	"github.com/santhosh-tekuri/jsonschema/v6/kind"

	"github.com/surehook/surehook/internal/core/event/accept"
	"github.com/surehook/surehook/internal/core/schema/validator"
)

// CheckSchema returns an error unless schema is a JSON Schema that can validate events.
func CheckSchema(ctx context.Context, schema []byte) error {
	_, err := compileSchema(schema, func(doc any) (*validator.Schema, error) { return nil, validator.Check(ctx, doc) })
	return err
}

// Compile returns the validator of a JSON Schema.
func Compile(schema []byte) (*validator.Schema, error) {
	return compileSchema(schema, validator.Compile)
}

// compileSchema parses a JSON Schema. Its error locates the problem with a JSON pointer.
func compileSchema(raw []byte, compile func(doc any) (*validator.Schema, error)) (*validator.Schema, error) {
	doc, err := jsonschema.UnmarshalJSON(bytes.NewReader(raw))
	if err != nil {
		return nil, errors.New("invalid JSON")
	}
	if HugeNumber(raw) {
		at, _ := search(doc, nil, func(_ string, v any) bool {
			n, ok := v.(json.Number)
			return ok && HugeNumber([]byte(n))
		})
		return nil, fault(at, "is a number that is too large")
	}
	schema, err := compile(doc)
	if errors.Is(err, validator.ErrSchemaLimit) {
		return nil, err
	}
	if err != nil {
		return nil, explainSchema(doc, err)
	}
	return schema, nil
}

// explainSchema rewrites a compiler error, whose absolute references would reveal the working directory.
func explainSchema(doc any, err error) error {
	switch e := err.(type) { //nolint:errorlint // the compiler gives these as they are
	case *jsonschema.SchemaValidationError:
		if v, ok := errors.AsType[*jsonschema.ValidationError](e.Err); ok {
			return misfits(v)
		}
	case *jsonschema.LoadURLError:
		return fault(findReference(doc, e.URL), "refers to an external document, which is not supported; include it under $defs")
	case *jsonschema.JSONPointerNotFoundError:
		return fault(findReference(doc, e.URL), "refers to a location that is not in this schema")
	case *jsonschema.AnchorNotFoundError:
		return fault(findReference(doc, e.Reference), "refers to an anchor that is not in this schema")
	case *jsonschema.InvalidRegexError:
		_, at, _ := strings.Cut(e.URL, "#")
		return fmt.Errorf("%s %s", accept.ClipPath(cmp.Or(at, "/")), badPattern(e.Err))
	case *jsonschema.UnsupportedDraftError, *jsonschema.UnsupportedVocabularyError, *jsonschema.InvalidMetaSchemaURLError,
		*jsonschema.MetaSchemaCycleError, *jsonschema.MetaSchemaMismatchError:
		return fault([]string{"$schema"}, "is not a supported draft; use 4, 6, 7, 2019-09 or 2020-12")
	case *jsonschema.ParseIDError, *jsonschema.DuplicateIDError:
		return errors.New("an $id is malformed or duplicated")
	case *jsonschema.ParseAnchorError, *jsonschema.DuplicateAnchorError:
		return errors.New("an $anchor is malformed or duplicated")
	}
	return errors.New("it cannot be compiled")
}

func fault(at []string, what string) error { return fmt.Errorf("%s %s", pointer(at), what) }

const maxMisfits = 5 // a document that is not a schema can have one in every field

// misfits lists a schema's violations of its metaschema, sorted by location.
func misfits(top *jsonschema.ValidationError) error {
	var places []string
	reasons := make(map[string][]string)
	var walk func(v *jsonschema.ValidationError)
	walk = func(v *jsonschema.ValidationError) {
		for _, c := range v.Causes {
			walk(c)
		}
		if len(v.Causes) > 0 {
			return
		}
		at, why := pointer(v.InstanceLocation), misfit(v.ErrorKind)
		if reasons[at] == nil {
			places = append(places, at)
		}
		if !slices.Contains(reasons[at], why) {
			reasons[at] = append(reasons[at], why)
		}
	}
	walk(top)
	slices.Sort(places) // the compiler ranges over maps
	lines := make([]string, 0, maxMisfits)
	for _, at := range places[:min(len(places), maxMisfits)] {
		slices.Sort(reasons[at])
		lines = append(lines, at+" "+strings.Join(reasons[at], ", or "))
	}
	return errors.New(strings.Join(lines, "; "))
}

// misfit describes one violation without quoting the value.
func misfit(k jsonschema.ErrorKind) string {
	switch k := k.(type) {
	case *kind.Type:
		return "must be of type " + strings.Join(k.Want, " or ") + ", not " + k.Got
	case *kind.Enum:
		words := make([]string, len(k.Want))
		for i, w := range k.Want {
			words[i] = fmt.Sprint(w)
		}
		return "must be one of " + strings.Join(words, ", ")
	case *kind.Format:
		if k.Want == "regex" {
			return badPattern(k.Err)
		}
		return "must be a " + k.Want
	case *kind.Required:
		return "is missing " + strings.Join(k.Missing, ", ")
	case *kind.Minimum, *kind.ExclusiveMinimum:
		return "is too small"
	case *kind.MinItems, *kind.MinProperties:
		return "must not be empty"
	case *kind.UniqueItems:
		return "contains a duplicate value"
	}
	return "is invalid (" + strings.Join(k.KeywordPath(), "/") + ")"
}

func badPattern(err error) string {
	if e, ok := errors.AsType[*syntax.Error](err); ok {
		return "is not a valid RE2 regular expression: " + e.Code.String() + "; nor is it valid in ECMA-262"
	}
	return "is not a valid RE2 regular expression, nor is it valid in ECMA-262"
}

// findReference returns the location of the reference that resolved to url.
func findReference(doc any, url string) []string {
	at, _ := search(doc, nil, func(key string, v any) bool {
		s, ok := v.(string)
		return ok && s != "" && strings.HasSuffix(url, s) && slices.Contains([]string{"$ref", "$dynamicRef", "$recursiveRef", "$schema"}, key)
	})
	return at
}

// search returns the first location whose key and value are wanted. It visits keys in sorted order.
func search(v any, at []string, wanted func(key string, v any) bool) ([]string, bool) {
	key := ""
	if len(at) > 0 {
		key = at[len(at)-1]
	}
	if wanted(key, v) {
		return at, true
	}
	below := func(key string, v any) ([]string, bool) { return search(v, append(at, key), wanted) }
	switch v := v.(type) {
	case map[string]any:
		for _, key := range slices.Sorted(maps.Keys(v)) {
			if found, ok := below(key, v[key]); ok {
				return found, true
			}
		}
	case []any:
		for i, item := range v {
			if found, ok := below(strconv.Itoa(i), item); ok {
				return found, true
			}
		}
	}
	return nil, false
}

var escapeToken = strings.NewReplacer("~", "~0", "/", "~1")

// pointer formats a JSON pointer for an error message. The root is /.
func pointer(tokens []string) string {
	if len(tokens) == 0 {
		return "/"
	}
	var b strings.Builder
	for _, t := range tokens {
		b.WriteString("/" + escapeToken.Replace(t))
	}
	return accept.ClipPath(b.String())
}
