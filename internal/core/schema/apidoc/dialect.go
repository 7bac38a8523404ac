package apidoc

import "strings"

// draft is a version of JSON Schema. Later versions compare as greater.
type draft int

const (
	unknownDraft draft = iota
	openAPI30          // an extended subset of draft 4, which is always converted to 2020-12
	draft4
	draft6
	draft7
	draft2019
	draft2020
)

const draft7URI = "http://json-schema.org/draft-07/schema#"

// draftOf identifies the value of $schema.
func draftOf(uri string) draft {
	_, address, _ := strings.Cut(strings.TrimSuffix(uri, "#"), "://")
	switch address {
	case "json-schema.org/draft-04/schema":
		return draft4
	case "json-schema.org/draft-06/schema":
		return draft6
	case "json-schema.org/draft-07/schema":
		return draft7
	case "json-schema.org/draft/2019-09/schema":
		return draft2019
	case "json-schema.org/draft/2020-12/schema", "json-schema.org/schema":
		return draft2020
	}
	return unknownDraft
}

// definitionsKeyword is the keyword under which a draft keeps definitions.
func (d draft) definitionsKeyword() string {
	if d <= draft7 {
		return "definitions"
	}
	return "$defs"
}

// dialect says how to interpret a schema.
type dialect struct {
	draft draft
	uri   string // for $schema; empty for the default, which is 2020-12

	// inAPI is set for schemas of API descriptions. They use OpenAPI 3.0's nullable and
	// example in every version.
	inAPI bool

	// stored is set for a stored schema, which means what the validator makes of it. Other
	// schemas are read as their authors meant them.
	stored bool
}

var defaultDialect = dialect{draft: draft2020}

// declared returns the dialect with the draft that a $schema names, if it is known.
func (d dialect) declared(uri string) dialect {
	if known := draftOf(uri); known != unknownDraft {
		d.draft = known
		d.uri = uri
	}
	return d
}

// dialectAt returns the dialect of the nearest $schema at or above n, or else inherited.
func dialectAt(n *node, inherited dialect) dialect {
	for ; n != nil; n = n.parent {
		if inherited.changesAt(n) {
			return inherited.declared(n.get("$schema").text)
		}
	}
	return inherited
}

// changesAt reports whether n has a $schema that counts. The validator ignores it in a
// subschema without an ID.
func (d dialect) changesAt(n *node) bool {
	uri := n.get("$schema").str()
	if draftOf(uri) == unknownDraft {
		return false
	}
	address, _, _ := strings.Cut(d.declared(uri).id(n), "#")
	return !d.stored || n.parent == nil || address != ""
}

// id returns the ID of a schema, or "".
func (d dialect) id(n *node) string {
	id := n.get("$id")
	switch {
	case d.draft <= draft7 && n.parent != nil && n.has("$ref"):
		return ""
	case d.draft == draft4 && (d.stored || n.has("id")):
		id = n.get("id")
	}
	if !id.is(kindString) {
		return ""
	}
	return id.text
}

// firstDraft has the keywords that the validator ignores in older drafts.
var firstDraft = map[string]draft{
	"const": draft6, "contains": draft6, "propertyNames": draft6, "if": draft7, "then": draft7, "else": draft7,
	"dependentRequired": draft2019, "dependentSchemas": draft2019, "unevaluatedItems": draft2019, "unevaluatedProperties": draft2019,
	"minContains": draft2019, "maxContains": draft2019, "$recursiveRef": draft2019, "$recursiveAnchor": draft2019, "$anchor": draft2019,
	"$dynamicRef": draft2020, "$dynamicAnchor": draft2020, "prefixItems": draft2020,
}

// ignores reports whether a keyword of a schema has no effect, although it has one in 2020-12.
func (d dialect) ignores(schema *node, keyword string) bool {
	switch {
	case d.stored && d.draft < firstDraft[keyword]:
		return true
	case d.draft > draft7, keyword == "$ref", isAnnotation(keyword):
		return false
	case d.stored && keyword == "const": // the validator checks it before it follows a $ref
		return false
	}
	return schema.has("$ref")
}

// shape is what a keyword's value must be.
type shape uint8

const (
	unknownKeyword shape = iota
	oneSchema
	schemaList
	schemaMap
	definitionMap // schemas that matter only as targets of references
	identifier    // has no meaning once references are resolved
	reference
	anyValue
	valueList
	nameList
	nameListMap
	typeNames
	stringValue
	numberValue
	booleanValue
)

// keywords has the keywords of all drafts.
var keywords = keywordsByShape(map[shape]string{
	oneSchema: "items additionalItems unevaluatedItems contains additionalProperties unevaluatedProperties propertyNames " +
		"not if then else contentSchema",
	schemaList:    "allOf anyOf oneOf prefixItems",
	schemaMap:     "properties patternProperties dependentSchemas dependencies",
	definitionMap: "$defs definitions",
	identifier:    "$schema $id $anchor $dynamicAnchor $recursiveAnchor $vocabulary",
	reference:     "$ref $dynamicRef $recursiveRef",
	anyValue:      "const default example",
	valueList:     "enum examples",
	nameList:      "required",
	nameListMap:   "dependentRequired",
	typeNames:     "type",
	stringValue:   "title description $comment format pattern contentEncoding contentMediaType",
	numberValue: "multipleOf minimum maximum exclusiveMinimum exclusiveMaximum minLength maxLength " +
		"minItems maxItems minContains maxContains minProperties maxProperties",
	booleanValue: "uniqueItems deprecated readOnly writeOnly",
})

func keywordsByShape(lists map[shape]string) map[string]shape {
	shapes := map[string]shape{}
	for s, list := range lists {
		for keyword := range strings.FieldsSeq(list) {
			shapes[keyword] = s
		}
	}
	return shapes
}

// isAnnotation reports whether a keyword has no effect on validation.
func isAnnotation(keyword string) bool {
	switch keyword {
	case "title", "description", "$comment", "default", "example", "examples", "deprecated", "readOnly", "writeOnly":
		return true
	}
	return keywords[keyword] == unknownKeyword
}

var jsonTypes = []string{"null", "boolean", "integer", "number", "string", "array", "object"}

// eachSchema visits the subschemas of a converted schema and then the schema itself, without
// following references. visit may modify the members of the schema that it is given.
func eachSchema(schema *node, visit func(*node)) {
	if schema.is(kindArray) { // a tuple's items, before draft 2020-12
		for _, item := range schema.all() {
			eachSchema(item, visit)
		}
	}
	if !schema.is(kindObject) {
		return
	}
	for keyword, value := range schema.all() {
		switch keywords[keyword] {
		case oneSchema:
			eachSchema(value, visit)
		case schemaList, schemaMap:
			for _, child := range value.all() {
				eachSchema(child, visit)
			}
		default:
		}
	}
	visit(schema)
}
