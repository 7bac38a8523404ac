// Package validation applies the limits and defaults in the struct tags of a use case's input,
// so that a direct call gets the same checks as a request to the REST API.
package validation

import (
	"cmp"
	"errors"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"sync"

	"github.com/danielgtaylor/huma/v2"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/event/accept"
	"github.com/surehook/surehook/internal/service/apitypes"
	"github.com/surehook/surehook/internal/service/operation"
)

// inputCheck validates a use case's input. It applies the defaults and limits in the
// struct tags, and refuses empty selectors and U+0000, which no store can hold.
type inputCheck struct {
	operation *operation.Spec
	given     []string // the paths of the fields that are set
	collect   bool     // record invalid fields and go on
	invalid   accept.FieldErrors
}

// value checks v, which belongs to field f. It is explicit if even a zero value was
// given on purpose: behind a pointer, in an Optional or in a list.
func (k *inputCheck) value(v reflect.Value, f reflect.StructField, path string, explicit bool) error {
	switch v.Kind() {
	case reflect.Pointer:
		return k.value(v.Elem(), f, path, true) // nil has no kind
	case reflect.Struct:
		return k.fields(v, f, path)
	case reflect.Map:
		for key, item := range v.Seq2() {
			if err := cmp.Or(refuseNUL(path, key.String()), k.value(item, reflect.StructField{}, accept.JoinPath(path, key.String()), false)); err != nil {
				return err
			}
		}
	case reflect.Slice:
		if v.Type().Elem().Kind() == reflect.Uint8 { // raw JSON is kept as it came
			return nil
		}
		err := k.limits(v, make([]any, v.Len()), f, path, explicit)
		for i := 0; err == nil && i < v.Len(); i++ {
			err = k.value(v.Index(i), f, fmt.Sprintf("%s[%d]", path, i), true)
		}
		return err
	case reflect.Bool:
		if v.Bool() {
			k.given = append(k.given, path)
		}
	case reflect.String:
		return cmp.Or(k.limits(v, v.String(), f, path, explicit), refuseNUL(path, v.String()))
	default:
		if v.CanInt() || v.CanUint() || v.CanFloat() {
			return k.limits(v, v.Interface(), f, path, explicit)
		}
	}
	return nil
}

func (k *inputCheck) fields(v reflect.Value, parent reflect.StructField, path string) error {
	if o, ok := v.Interface().(apitypes.AnyOptional); ok {
		if value, ok := o.Given(); ok {
			return k.value(reflect.ValueOf(value), parent, path, true)
		}
		return nil
	}
	for _, f := range inputFieldsOf(v.Type()) {
		field := v.FieldByIndex(f.Index)
		if f.omissible && field.IsZero() {
			continue
		}
		err := k.value(field, f.StructField, accept.JoinPath(path, f.path), false)
		if err == nil {
			continue
		}
		refused, ok := errors.AsType[*surehook.Error](err)
		if !ok || !k.collect {
			return err
		}
		for _, invalid := range refused.Fields {
			k.invalid.Refuse(invalid.Path, invalid.Message)
		}
	}
	return nil
}

// inputField is an exported field of an input.
type inputField struct {
	reflect.StructField
	path      string
	omissible bool // its zero value needs no check and gets no default
}

// inputFields caches inputFieldsOf, because an import checks hundreds of structs in a request.
var inputFields sync.Map

func inputFieldsOf(t reflect.Type) []inputField {
	if cached, ok := inputFields.Load(t); ok {
		return cached.([]inputField)
	}
	var fields []inputField
	for f := range t.Fields() {
		if !f.IsExported() {
			continue
		}
		omitEmpty := strings.Contains(f.Tag.Get("json"), ",omitempty") && f.Type.Kind() != reflect.Struct
		omissible := omitEmpty && f.Tag.Get("default") == "" && f.Tag.Get("required") != "true"
		fields = append(fields, inputField{StructField: f, path: fieldName(f), omissible: omissible})
	}
	inputFields.Store(t, fields)
	return fields
}

// limits checks a string, a number or the length of a list. plain is v as huma
// validates it.
func (k *inputCheck) limits(v reflect.Value, plain any, f reflect.StructField, path string, explicit bool) error {
	schema := tagSchema(reflect.TypeOf(plain), f.Tag)
	switch tag := f.Tag.Get("json"); {
	case explicit || !v.IsZero():
		k.given = append(k.given, path)
		if why := EmptyValueError(k.operation, fieldName(f), plain); why != "" {
			return surehook.Invalid(path, why)
		}
	case schema.Default != nil:
		v.Set(reflect.ValueOf(schema.Default).Convert(v.Type()))
		return nil
	case f.Tag.Get("required") == "true":
		return surehook.Invalid(path, "is required")
	case tag == "" || strings.Contains(tag, ",omitempty"):
		return nil
	}
	var result huma.ValidateResult
	huma.Validate(tagRegistry, schema, huma.NewPathBuffer(nil, 0), huma.ModeWriteToServer, plain, &result)
	if detail, ok := errors.AsType[*huma.ErrorDetail](errors.Join(result.Errors...)); ok {
		return surehook.Invalid(path, detail.Message) // without the value, which may be a secret
	}
	return nil
}

var (
	tagRegistry = huma.NewMapRegistry("", huma.DefaultSchemaNamer) // never written: only structs are registered
	tagSchemas  sync.Map                                           // by type and tag
)

func tagSchema(t reflect.Type, tag reflect.StructTag) *huma.Schema {
	key := [2]any{t, tag}
	schema, ok := tagSchemas.Load(key)
	if !ok {
		schema = huma.SchemaFromField(tagRegistry, reflect.StructField{Type: t, Tag: tag}, "")
		tagSchemas.Store(key, schema)
	}
	return schema.(*huma.Schema)
}

func refuseNUL(path, s string) error {
	if strings.IndexByte(s, 0) >= 0 {
		return surehook.Invalid(path, "must not contain U+0000")
	}
	return nil
}

// fieldName returns the name that callers use for a field. It is empty for a field that only groups others.
func fieldName(f reflect.StructField) string {
	name, _, _ := strings.Cut(f.Tag.Get("json"), ",")
	return cmp.Or(f.Tag.Get("path"), f.Tag.Get("query"), f.Tag.Get("header"), name)
}

// An empty value is usually an unset variable or a query without rows. Treating it
// as absent would widen the operation, so operations that change state refuse empty
// strings and lists in every input that is not listed here.

// mayBeEmpty names the inputs that every operation accepts empty. An operation can add its own.
var mayBeEmpty = []string{
	// Free text.
	"name", "description", "label", "group", "urgency", "username", "password", "prefix",
	// Empty means the start.
	"cursor", "from", "next", "limit", "wait",
	// Empty selects a default that does not change which events are affected.
	"profile", "provider", "secret", "waits_ms", "scopes", "success_statuses",
	// Empty clears the value.
	"featureFlags", "groupName", "sessionIds",
	// Alternatives: the handler requires one of them and has its own error codes.
	"url",
}

// EmptyValueError returns why an operation refuses the value of the named input, or "".
// Null means "none", as it does in responses, unless the operation refuses it.
func EmptyValueError(op *operation.Spec, name string, value any) string {
	const empty = "must not be empty"
	if op.RefusesEmptyText && value == "" {
		return empty
	}
	if slices.Contains(mayBeEmpty, name) || slices.Contains(op.MayBeEmpty, name) {
		return ""
	}
	switch value := value.(type) {
	case nil:
		if op.RefusesNull {
			return "must not be null"
		}
	case string:
		if value == "" {
			return empty
		}
	case []any:
		if len(value) == 0 {
			return empty
		}
	}
	return ""
}

// Check validates the part of an input at path, and fills in its defaults. It returns the first error.
func Check(op *operation.Spec, in any, path string) error {
	check := inputCheck{operation: op}
	return check.value(reflect.ValueOf(in), reflect.StructField{}, path, false)
}

// CheckInput is Check for a whole input. With all set, its error names every invalid field.
// It returns the paths of the fields that are set.
func CheckInput(op *operation.Spec, in any, all bool) (given []string, err error) {
	check := inputCheck{operation: op, collect: all}
	if err := check.value(reflect.ValueOf(in), reflect.StructField{}, "", false); err != nil {
		return nil, err
	}
	return check.given, check.invalid.Err()
}

// CheckIdempotencyKey refuses a key that is too long, for a use case that does not call CheckInput.
func CheckIdempotencyKey(key string) error {
	if len(key) > 255 {
		return surehook.Invalid("Idempotency-Key", "must be at most 255 characters")
	}
	return nil
}
