package apidoc

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strconv"

	"github.com/surehook/surehook/internal/core/text/rawjson"
)

// Extensions in OpenAPI documents.
const (
	extensionGroup = "x-svix-group-name"
	extensionFlags = "x-svix-feature-flags"
	extensionType  = "x-surehook-type" // of an operation: what OpenAPI has no field for
	extensionName  = "x-surehook-name" // of a component: its name in the stored schemas
)

// maxPublishedDepth leaves room for the document and the envelope around a schema or an example.
const maxPublishedDepth = maxDepth - 32

// Write returns an OpenAPI 3.1 document, in compact JSON, with a webhook for each type.
// Read returns the same types from it, with schemas and examples that are equal as JSON values.
// The exception is a schema or an example that is nested more than 224 levels deep, which is left out.
func Write(types []EventType, d Delivery) ([]byte, error) {
	w := &writer{Delivery: d}
	if err := w.readEnvelope(); err != nil {
		return nil, err
	}
	roots, schemas, err := publishAll(types)
	if err != nil {
		return nil, err
	}
	webhooks := object()
	for i, t := range types {
		operation, err := w.operation(t, roots[i])
		if err != nil {
			return nil, fmt.Errorf("event type %s: %w", t.Name, err)
		}
		// Only the text is kept, so that the trees of one type are in memory at a time.
		webhooks.add(t.Name, object(member{"post", verbatim(string(operation.appendJSON(nil)))}))
	}
	doc := w.document(types, webhooks, schemas)
	const punctuation = 16 // bytes for each webhook and component that size leaves out
	return doc.appendJSON(make([]byte, 0, doc.size()+punctuation*(len(types)+schemas.len())+doc.size()/64)), nil
}

// publishAll returns the component of each type's schema, or nil, and the object components/schemas.
func publishAll(types []EventType) ([]*publishedComponent, *node, error) {
	var set componentSet
	entries := map[int]int{} // by type
	for i, t := range types {
		f, schema, err := parseStored(t.Schema)
		if err != nil {
			return nil, nil, fmt.Errorf("the schema of %s: %w", t.Name, err)
		}
		if schema != nil {
			entries[i] = set.add(t.Name, publish(f, schema))
		}
	}
	byEntry, schemas := set.finish()
	roots := make([]*publishedComponent, len(types))
	for i, entry := range entries {
		roots[i] = byEntry[entry]
	}
	return roots, schemas, nil
}

type writer struct {
	Delivery
	envelope        *node
	envelopeExample *node
	published       *files // the current type's components, as a reader will see them
	components      *node
}

// parseStored returns a nil value for empty input, and for input that is too deep to publish.
func parseStored(data json.RawMessage) (*files, *node, error) {
	if len(data) == 0 || rawjson.ExceedsDepth(data, maxPublishedDepth) {
		return nil, nil, nil
	}
	f := newFiles()
	doc, err := f.add(".json", "", data)
	if err != nil {
		return nil, nil, err
	}
	return f, doc.root, nil
}

func parseComponents(schemas *node) (*files, *node, error) {
	f := newFiles()
	f.unlimited = true
	doc, err := f.add(".json", "", object(member{"components", object(member{"schemas", schemas})}).appendJSON(nil))
	if err != nil {
		return nil, nil, err
	}
	return f, doc.root.get("components", "schemas"), nil
}

func (w *writer) readEnvelope() (err error) {
	if w.DataPath == "" {
		w.TypePath = ""
		return nil
	}
	if _, w.envelope, err = parseStored(w.Envelope); err != nil {
		return fmt.Errorf("the envelope: %w", err)
	}
	if _, w.envelopeExample, err = parseStored(w.EnvelopeExample); err != nil {
		return fmt.Errorf("the envelope's example: %w", err)
	}
	return nil
}

func (w *writer) document(types []EventType, webhooks, schemas *node) *node {
	info := object(member{"title", text(cmp.Or(w.Title, "Webhooks"))}, member{"version", text(cmp.Or(w.Version, "1"))})
	info.addText("description", w.Description)
	doc := object(member{"openapi", text("3.1.0")}, member{"info", info})
	doc.add("servers", array(object(member{"url", text(cmp.Or(w.ServerURL, "/"))})))
	doc.add("security", array()) // requests are signed, which OpenAPI cannot describe as a scheme
	tags := array()
	seen := map[string]bool{}
	for _, t := range types {
		for _, tag := range t.Tags {
			if !seen[tag] {
				seen[tag] = true
				tags.add("", object(member{"name", text(tag)}))
			}
		}
	}
	if tags.len() > 0 {
		doc.add("tags", tags)
	}
	doc.add("webhooks", webhooks)
	components := object(member{"schemas", schemas})
	if len(w.Headers) > 0 && len(types) > 0 {
		components.add("parameters", w.parameters())
	}
	doc.add("components", components)
	return doc
}

func (w *writer) parameters() *node {
	parameters := object()
	for _, h := range w.Headers {
		p := object(member{"name", text(h.Name)}, member{"in", text("header")}, member{"required", boolean(h.Required)})
		p.addText("description", h.Description)
		p.add("schema", object(member{"type", text("string")}))
		p.addText("example", h.Example)
		parameters.set(componentName(h.Name), p)
	}
	return parameters
}

// operation describes one type. schema is nil if it has none.
func (w *writer) operation(t EventType, schema *publishedComponent) (_ *node, err error) {
	data := object()
	if schema != nil {
		data.add("$ref", text(componentPrefix+schema.name))
		if w.published, w.components, err = parseComponents(schema.reachable()); err != nil {
			return nil, err
		}
	}
	extension, err := w.extension(t, schema)
	if err != nil {
		return nil, err
	}
	media := object(member{"schema", w.bodySchema(t.Name, data)})
	if err := w.addExamples(t, media, extension); err != nil {
		return nil, err
	}
	if w.OmitsData {
		extension.add(unmergedKey, media)
		media = w.mediaWithoutData(media)
	} else if len(w.Merged) > 0 {
		extension.add(unmergedKey, media)
		if media, err = w.mergedMedia(media); err != nil {
			return nil, err
		}
	}
	operation := object(member{"operationId", text(t.Name)}, member{"summary", text(t.Name)})
	operation.addText("description", t.Description)
	if len(t.Tags) > 0 {
		operation.add("tags", textArray(t.Tags))
	}
	if t.Deprecated {
		operation.add("deprecated", boolean(true))
	}
	if len(w.Headers) > 0 {
		parameters := array()
		for _, h := range w.Headers {
			parameters.add("", object(member{"$ref", text("#/components/parameters/" + componentName(h.Name))}))
		}
		operation.add("parameters", parameters)
	}
	content := object(member{cmp.Or(w.ContentType, "application/json"), media})
	operation.add("requestBody", object(member{"required", boolean(true)}, member{"content", content}))
	operation.add("responses", w.responses())
	if t.Group != operation.get("tags", "0").str() {
		operation.add(extensionGroup, text(t.Group))
	}
	if len(t.FeatureFlags) > 0 {
		operation.add(extensionFlags, textArray(t.FeatureFlags))
	}
	operation.add(extensionType, extension)
	return operation, nil
}

func (w *writer) responses() *node {
	received := object(member{"description", text("The event was received.")})
	failed := object(member{"description", text("The attempt failed.")})
	responses := object(member{"2XX", received}, member{"4XX", failed}, member{"5XX", failed})
	for _, status := range w.SuccessStatuses {
		responses.set(strconv.Itoa(status), received)
	}
	return responses
}

func (w *writer) extension(t EventType, schema *publishedComponent) (*node, error) {
	extension := object(member{"data_path", text(w.DataPath)})
	if t.Validate != nil {
		extension.add("validate", boolean(*t.Validate))
	}
	if t.Archived {
		extension.add("archived", boolean(true))
	}
	if t.Requires != nil {
		extension.add("requires", text(*t.Requires))
	}
	if len(t.ExampleHeaders) > 0 {
		headers := object()
		for _, name := range slices.Sorted(maps.Keys(t.ExampleHeaders)) {
			headers.add(name, text(t.ExampleHeaders[name]))
		}
		extension.add("example_headers", headers)
	}
	if len(t.SchemaVersions) > 0 {
		versions := object()
		for _, version := range slices.Sorted(maps.Keys(t.SchemaVersions)) {
			versions.add(version, text(string(t.SchemaVersions[version]))) // a string, so that no tool follows its references
		}
		extension.add("schema_versions", versions)
	}
	if schema == nil {
		extension.add("schema", boolean(false))
		return extension, nil
	}
	_, stored, err := parseStored(t.Schema) // again, so that only one tree is in memory at a time
	if err != nil {
		return nil, err
	}
	extension.add("schema", w.published.restoration(w.components.get(schema.name), stored))
	return extension, nil
}

func (w *writer) bodySchema(name string, data *node) *node {
	body := w.envelope.with(schemaPath(w.envelope, w.DataPath), data)
	if w.TypePath == "" {
		return body
	}
	return body.with(append(schemaPath(w.envelope, w.TypePath), "const"), text(name))
}

// schemaPath returns the place in a schema that describes a place in a value.
func schemaPath(schema *node, pointer string) (path []string) {
	for _, token := range splitPointer(pointer) {
		step := []string{"properties", token}
		if schema.has("items") {
			step = []string{"items"}
		}
		schema = schema.get(step...)
		path = append(path, step...)
	}
	return path
}

func (w *writer) addExamples(t EventType, media, extension *node) error {
	order := slices.Sorted(maps.Keys(t.Examples))
	values := map[string]json.RawMessage{}
	maps.Copy(values, t.Examples)
	if len(t.Example) > 0 {
		used := names{}
		for _, name := range order {
			used[name] = 1
		}
		main := used.unique("default")
		order = slices.Insert(order, 0, main)
		values[main] = t.Example
		extension.add("example", text(main))
	}
	examples := object()
	for _, name := range order {
		_, data, err := parseStored(values[name])
		if err != nil {
			return fmt.Errorf("the example %s: %w", quote(name), err)
		}
		if data == nil {
			continue
		}
		body := w.envelopeExample.with(splitPointer(w.DataPath), data)
		if w.TypePath != "" {
			body = body.with(splitPointer(w.TypePath), text(t.Name))
		}
		examples.add(name, object(member{"value", body}))
	}
	if examples.len() > 0 {
		media.add("examples", examples)
	}
	return nil
}

// readExtension completes the entry of a webhook that Write wrote.
func readExtension(e *entry, operation, extension *node) {
	e.stored = true
	e.Description = operation.get("description").str()
	e.DataPath = extension.get("data_path").str()
	if validate := extension.get("validate"); validate != nil {
		e.Validate = new(validate.isTrue())
	}
	if requires := extension.get("requires"); requires != nil {
		e.Requires = new(requires.text)
	}
	e.ExampleHeaders = textMembers(extension.get("example_headers"))
	e.Archived = extension.get("archived").isTrue()
	if versions := extension.get("schema_versions"); versions.is(kindObject) {
		e.SchemaVersions = map[string]json.RawMessage{}
		for version, schema := range versions.all() {
			e.SchemaVersions[version] = json.RawMessage(schema.text)
		}
	}
	e.restore = extension.get("schema")
	if e.restore.is(kindBool) && isUnconstrained(e) {
		e.body = nil
	}
	if main := extension.get("example"); main != nil {
		if i := slices.IndexFunc(e.examples, func(m member) bool { return m.key == main.text }); i >= 0 {
			e.mainExample = e.examples[i].value
			e.examples = slices.Delete(e.examples, i, i+1)
		}
	}
}

// isUnconstrained reports whether nobody has added a schema to a type that was published without one.
func isUnconstrained(e *entry) bool {
	data := e.body.get(schemaPath(e.body, e.DataPath)...)
	return data.is(kindObject) && data.len() == 0
}
