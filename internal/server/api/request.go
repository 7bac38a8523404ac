package api

import (
	"bytes"
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/danielgtaylor/huma/v2"

	"github.com/surehook/surehook/internal/core/event/accept"
	"github.com/surehook/surehook/internal/core/text/parse"
	"github.com/surehook/surehook/internal/service/operation"
	"github.com/surehook/surehook/internal/service/validation"
)

// requestDecoder inspects a request before huma decodes it into a struct, where
// absent and empty values look the same. It refuses empty values and rewrites times,
// durations and choices into the forms of the OpenAPI document. All other errors are
// left to huma.
type requestDecoder struct {
	accept.FieldErrors
	op        *huma.Operation
	schemas   huma.Registry
	rewritten bool // the body must be encoded again
}

// query returns the normalized query string.
func (d *requestDecoder) query(raw string) string {
	pairs := strings.Split(raw, "&")
	for i, pair := range pairs {
		key, escaped, _ := strings.Cut(pair, "=")
		name, _ := url.QueryUnescape(key) // a malformed name matches no parameter
		at := slices.IndexFunc(d.op.Parameters, func(p *huma.Param) bool { return p.In == "query" && p.Name == name })
		if at < 0 {
			continue
		}
		value, err := url.QueryUnescape(escaped)
		if err != nil {
			d.Refuse(name, "has invalid percent-encoding")
		} else if why := validation.EmptyValueError(routeOf(d.op).spec, name, value); why != "" && changesState(d.op) {
			d.Refuse(name, why)
		} else if value != "" {
			pairs[i] = name + "=" + url.QueryEscape(d.parameter(d.op.Parameters[at], value))
		}
	}
	return strings.Join(pairs, "&")
}

// unescapedOffset matches a zone offset whose plus sign was decoded as a space.
var unescapedOffset = regexp.MustCompile(`(\dT[\d:.]+) (\d\d(?::?\d\d)?)$`)

func (d *requestDecoder) parameter(p *huma.Param, value string) string {
	for _, choice := range p.Schema.Enum {
		if s, ok := choice.(string); ok && strings.EqualFold(s, parse.Trim(value)) {
			return s
		}
	}
	if p.Schema.Type == huma.TypeBoolean {
		if b, err := parse.Bool(value); err == nil {
			return strconv.FormatBool(b)
		}
	}
	if p.Schema.Format == "date-time" {
		value = unescapedOffset.ReplaceAllString(value, "$1+$2")
	}
	return fmt.Sprint(d.typed(p.Schema, p.Name, p.Name, value))
}

// body returns the normalized body and its top-level fields.
func (d *requestDecoder) body(raw []byte) ([]byte, map[string]any) {
	var fields map[string]any
	dec := json.NewDecoder(bytes.NewReader(raw))
	dec.UseNumber()
	if format.Unmarshal(raw, new(json.RawMessage)) != nil || dec.Decode(&fields) != nil {
		return raw, nil
	}
	d.value(d.op.RequestBody.Content["application/json"].Schema, "", "", fields)
	if !d.rewritten {
		return raw, fields
	}
	var out bytes.Buffer
	if err := format.Marshal(&out, fields); err != nil {
		return raw, fields
	}
	return out.Bytes(), fields
}

// value checks and normalizes one value of the body. A list item has its list's name.
func (d *requestDecoder) value(schema *huma.Schema, path, name string, v any) any {
	if schema != nil && schema.Ref != "" {
		schema = d.schemas.SchemaFromRef(schema.Ref)
	}
	if schema == nil || schema.Type == "" { // an unknown field, or arbitrary JSON
		return v
	}
	if why := validation.EmptyValueError(routeOf(d.op).spec, name, v); why != "" {
		d.Refuse(path, why)
		return v
	}
	switch v := v.(type) {
	case map[string]any:
		for _, key := range slices.Sorted(maps.Keys(v)) {
			v[key] = d.value(schema.Properties[key], accept.JoinPath(path, key), key, v[key])
		}
	case []any:
		for i := range v {
			v[i] = d.value(schema.Items, fmt.Sprintf("%s[%d]", path, i), name, v[i])
		}
	case string:
		typed := d.typed(schema, path, name, v)
		d.rewritten = d.rewritten || typed != v
		return typed
	}
	return v
}

// typed converts a time to RFC 3339, and a duration to a number in the input's unit.
func (d *requestDecoder) typed(schema *huma.Schema, path, name, text string) any {
	if schema.Format == "date-time" {
		if _, err := time.Parse(time.RFC3339, text); err == nil {
			return text
		}
		t, err := parse.Time(text)
		if err != nil {
			d.Refuse(path, err.Error())
		}
		return t.Format(time.RFC3339Nano)
	}
	if unit := durationUnit(name); unit != 0 {
		if length, err := parse.Duration(text); err == nil {
			return json.Number(strconv.FormatFloat(float64(length)/float64(unit), 'f', -1, 64))
		}
	}
	return text
}

// durationUnit returns the unit of a numeric input, or 0 if it is not a duration.
func durationUnit(name string) time.Duration {
	switch {
	case strings.HasSuffix(name, "_ms"):
		return time.Millisecond
	case strings.HasSuffix(name, "_s"), name == "wait", name == "expires_in":
		return time.Second
	case strings.HasSuffix(name, "_hours"):
		return time.Hour
	case strings.HasSuffix(name, "_days"):
		return 24 * time.Hour
	}
	return 0
}

// changesState includes pulling a session, which opens it and acknowledges events.
func changesState(op *huma.Operation) bool {
	return op.Method != http.MethodGet || routeOf(op).spec == operation.PullSession
}
