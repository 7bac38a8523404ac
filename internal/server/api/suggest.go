package api

import (
	"maps"
	"slices"
	"strings"

	"github.com/danielgtaylor/huma/v2"

	"github.com/surehook/surehook/internal/core/text/parse"
)

const schemasKey = "schemas" // in an operation's metadata

// attachSchemas makes the document's schemas available to likelyField, because huma's error hook
// gets only the operation.
func attachSchemas(document *huma.OpenAPI, documented *huma.Operation) {
	if documented.Metadata != nil {
		documented.Metadata[schemasKey] = document.Components.Schemas
	}
}

// likelyField returns the field that an unknown one probably means, or "". location is the
// unknown field's place as huma reports it, such as body.match[0].subjct.
func likelyField(documented *huma.Operation, location string) string {
	if documented == nil || documented.RequestBody == nil {
		return ""
	}
	schemas, registered := documented.Metadata[schemasKey].(huma.Registry)
	media := documented.RequestBody.Content["application/json"]
	if !registered || media == nil {
		return ""
	}
	steps := strings.Split(strings.TrimPrefix(location, "body."), ".")
	last := len(steps) - 1
	fields := fieldsOf(schemas, media.Schema)
	for _, step := range steps[:last] {
		name, _, _ := strings.Cut(step, "[")
		fields = fieldsOf(schemas, fields[name])
	}
	return parse.Suggest(steps[last], slices.Sorted(maps.Keys(fields)))
}

// fieldsOf returns the properties of an object, or of the objects in an array.
func fieldsOf(schemas huma.Registry, schema *huma.Schema) map[string]*huma.Schema {
	switch {
	case schema == nil:
		return nil
	case schema.Ref != "":
		return fieldsOf(schemas, schemas.SchemaFromRef(schema.Ref))
	case schema.Items != nil:
		return fieldsOf(schemas, schema.Items)
	}
	return schema.Properties
}

// likelyPath returns the route that an unknown path probably means, or "". The route differs in
// one segment. It keeps its placeholders, so the caller's own text is never repeated.
func (m *routes) likelyPath(path string) string {
	const mostSegments = 16
	given := strings.SplitN(path, "/", mostSegments)
	for i, segment := range given {
		bySegment := map[string]string{}
		for _, pattern := range m.patterns {
			route := pattern[strings.IndexByte(pattern, '/'):]
			if wanted := strings.Split(route, "/"); differsOnlyAt(i, given, wanted) {
				bySegment[wanted[i]] = route
			}
		}
		if likely := parse.Suggest(segment, slices.Sorted(maps.Keys(bySegment))); likely != "" {
			return bySegment[likely]
		}
	}
	return ""
}

// differsOnlyAt reports whether the segment at an index is the only one that does not fit a route.
func differsOnlyAt(index int, given, route []string) bool {
	if len(given) != len(route) {
		return false
	}
	for i, wanted := range route {
		fits := given[i] == wanted || strings.HasPrefix(wanted, "{")
		if fits == (i == index) {
			return false
		}
	}
	return true
}
