package apidoc

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
)

// An envelope with Delivery.Merged changes the data, so the stored schema does not describe the
// body. The request body then gets a derived schema and examples. The unchanged ones go into
// the operation's extension, where Read finds them.

const (
	unmergedKey = "unmerged" // in the extension: a Media Type Object
	valueKey    = "value"    // holds data that is not an object

	// maxMergedBranches bounds the subschemas that are copied for one type. Further ones allow anything.
	maxMergedBranches = 200
)

// mergedMedia returns a Media Type Object as it is after the envelope has added its members.
func (w *writer) mergedMedia(media *node) (*node, error) {
	path := append([]string{"schema"}, schemaPath(w.envelope, w.DataPath)...)
	merged := media.with(path, w.mergedSchema(media.get(path...)))
	for name := range media.get("examples").all() {
		path := append([]string{"examples", name, "value"}, splitPointer(w.DataPath)...)
		data := media.get(path...)
		if !data.is(kindObject) && w.OnlyObjects {
			continue
		}
		if !data.is(kindObject) {
			data = object(member{valueKey, data})
		}
		for _, m := range w.Merged {
			_, example, err := parseStored(m.Example)
			if err != nil {
				return nil, fmt.Errorf("the example of %s: %w", quote(m.Name), err)
			}
			data = data.with([]string{m.Name}, first(example, text("")))
		}
		merged = merged.with(path, data)
	}
	return merged, nil
}

// mediaWithoutData returns a Media Type Object for an envelope that omits the data.
func (w *writer) mediaWithoutData(media *node) *node {
	thin := media.with(append([]string{"schema"}, schemaPath(w.envelope, w.DataPath)...), nil)
	for name := range media.get("examples").all() {
		thin = thin.with(append([]string{"examples", name, "value"}, splitPointer(w.DataPath)...), nil)
	}
	return thin
}

// mergedSchema has an alternative for an object, for another value, and for omitted data.
func (w *writer) mergedSchema(data *node) *node {
	if w.OnlyObjects {
		return w.withMerged(data, new(maxMergedBranches))
	}
	declared := first(w.component(data), data).get("type").str()
	forms := array()
	if declared == "" || declared == "object" {
		branches := maxMergedBranches
		forms.add("", w.withMerged(data, &branches))
	}
	if declared != "object" {
		wrapped := w.onlyMerged().with([]string{"properties", valueKey}, data)
		wrapped.get("required").add("", text(valueKey))
		forms.add("", wrapped)
	}
	forms.add("", w.onlyMerged())
	return object(member{"anyOf", forms})
}

func (w *writer) onlyMerged() *node {
	required := array()
	for _, m := range w.Merged {
		required.add("", text(m.Name))
	}
	return w.addMergedProperties(object(member{"type", text("object")}, member{"required", required}, member{"additionalProperties", boolean(false)}))
}

func (w *writer) addMergedProperties(schema *node) *node {
	for _, m := range w.Merged {
		schema = schema.with([]string{"properties", m.Name}, object(member{"type", text(cmp.Or(m.Type, "string"))}, member{"description", text(m.Description)}))
	}
	return schema
}

// component returns the target of a schema's reference, or nil.
func (w *writer) component(schema *node) *node {
	name, ok := strings.CutPrefix(schema.get("$ref").str(), componentPrefix)
	if !ok {
		return nil
	}
	return w.components.get(splitPointer("/" + name)...)
}

// withMerged copies the subschemas that apply to the object itself, and admits the members in each.
func (w *writer) withMerged(schema *node, branches *int) *node {
	if !schema.is(kindObject) {
		return schema
	}
	if *branches == 0 {
		return object()
	}
	*branches--
	target := w.component(schema)
	if target != nil && schema.len() == 1 {
		return w.withMerged(target, branches)
	}
	out := schema.clone()
	if schema.len() == 0 { // type generators would allow only the added members
		out.add("additionalProperties", boolean(true))
	}
	// These keywords see all members of the object, or choose a subschema that is not copied.
	wholeObject := []string{"$ref", "const", "enum", "examples", "maxProperties", "propertyNames", "if", "then", "else", "dependentSchemas"}
	out.members = slices.DeleteFunc(out.members, func(m member) bool { return slices.Contains(wholeObject, m.key) })
	for _, keyword := range []string{"allOf", "anyOf", "oneOf"} {
		list := array()
		for _, branch := range out.take(keyword).all() {
			list.add("", w.withMerged(branch, branches))
		}
		if keyword == "allOf" && target != nil {
			list.add("", w.withMerged(target, branches))
		}
		if list.len() == 0 {
			continue
		}
		if keyword == "oneOf" { // a replaced member may have been all that told the branches apart
			keyword = "anyOf"
		}
		out.set(keyword, list)
	}
	if schema.has("if") {
		out.take("unevaluatedProperties")
	}
	return w.addMergedProperties(out)
}
