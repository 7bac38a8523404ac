package api

import (
	"fmt"
	"reflect"
	"strings"

	"github.com/danielgtaylor/huma/v2"
	"github.com/danielgtaylor/huma/v2/validation"
	"github.com/tidwall/gjson"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/event/accept"
	"github.com/surehook/surehook/internal/core/text/rawjson"
)

// A decoded value can take hundreds of times the size of its text, so values are counted first.
const (
	fewValues       = 2000 // cheap to decode, whatever their type
	maxValues       = 200_000
	maxImportValues = 1_000_000 // of event types, without their schemas and examples
)

// checkValues limits a body that huma will decode in full.
func checkValues(schemas huma.Registry, schema *huma.Schema, body []byte) error {
	count := rawjson.CountValues(body)
	if count <= fewValues {
		return nil
	}
	c := valueCounter{schemas: schemas, limit: maxValues, nestedLists: true, tooLong: validation.MsgExpectedMaxItems}
	if err := c.walk(schema, gjson.ParseBytes(body), "", 0); err != nil {
		return err
	}
	if count > maxValues {
		return c.tooMany()
	}
	return nil
}

// checkImportValues limits a body that will be decoded into a T, which keeps arbitrary JSON as
// text. It leaves the lengths of nested lists to the import, which reports them for each item.
func checkImportValues[T any](schemas huma.Registry, body []byte, limit int) error {
	c := valueCounter{schemas: schemas, limit: limit, tooLong: "must have at most %d entries"}
	return c.walk(schemas.Schema(reflect.TypeFor[T](), true, ""), gjson.ParseBytes(body), "", 0)
}

// valueCounter counts the values that a schema describes, and checks the lengths of lists.
// It accepts invalid JSON and wrong types, which the decoder reports.
type valueCounter struct {
	schemas     huma.Registry
	limit       int
	nestedLists bool   // whether to check more than the body's own fields
	tooLong     string // the format of the message that the route's own check of a list would give
	count       int
}

func (c *valueCounter) tooMany() error {
	return surehook.Invalid("body", fmt.Sprintf("must have at most %d JSON values", c.limit))
}

func (c *valueCounter) walk(schema *huma.Schema, v gjson.Result, path string, depth int) error {
	c.count++
	if c.count > c.limit {
		return c.tooMany()
	}
	if schema != nil && schema.Ref != "" {
		schema = c.schemas.SchemaFromRef(schema.Ref)
	}
	switch {
	case schema == nil:
		return nil
	case v.IsArray() && schema.Type == huma.TypeArray:
		return c.walkItems(schema, v, path, depth)
	case v.IsObject() && schema.Type == huma.TypeObject:
		for name, member := range v.ForEach {
			if err := c.walk(memberSchema(schema, name.Str), member, accept.JoinPath(path, accept.ClipPath(name.Str)), depth+1); err != nil {
				return err
			}
		}
	}
	return nil
}

func (c *valueCounter) walkItems(schema *huma.Schema, v gjson.Result, path string, depth int) error {
	limited := schema.MaxItems != nil && (c.nestedLists || depth == 1)
	i := 0
	for _, item := range v.ForEach {
		if limited && i == *schema.MaxItems {
			return surehook.Invalid(path, fmt.Sprintf(c.tooLong, i))
		}
		if err := c.walk(schema.Items, item, fmt.Sprintf("%s[%d]", path, i), depth+1); err != nil {
			return err
		}
		i++
	}
	return nil
}

// memberSchema ignores letter case, as encoding/json does.
func memberSchema(object *huma.Schema, name string) *huma.Schema {
	if schema, ok := object.Properties[name]; ok {
		return schema
	}
	for known, schema := range object.Properties {
		if strings.EqualFold(known, name) {
			return schema
		}
	}
	schema, _ := object.AdditionalProperties.(*huma.Schema)
	return schema
}
