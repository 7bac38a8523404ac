package apidoc

import (
	"encoding/json"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
)

// ReadPath reads the event types of a file, or of the JSON and YAML files below a directory.
//
// A type is named after its webhook's key, its message's name or its schema file's path, with
// dots between folders. If that has no dot, and the body fixes a field, such as "type", to the
// same words, the body's spelling is used.
func ReadPath(name string, o Options) (*Result, error) {
	r, err := newReader(o)
	if err != nil {
		return nil, err
	}
	defer r.close()
	doc, dir, err := r.open(name, o.Root)
	switch {
	case err != nil:
	case doc == nil:
		err = r.readFolder(dir)
	case doc.path == "":
		err = r.readDocument(doc, "")
	default:
		err = r.readDocument(doc, fileName(name))
	}
	if err != nil {
		return nil, err
	}
	return r.result(name)
}

// fileName is the name of the type in a schema file that is read alone.
func fileName(name string) string {
	base := filepath.Base(name)
	if !standsForFolder(base) {
		return stem(base)
	}
	if absolute, err := filepath.Abs(name); err == nil {
		name = absolute
	}
	return filepath.Base(filepath.Dir(name))
}

// Read is ReadPath for one document, whose references must stay inside it. A bare JSON Schema
// is named after its title.
func Read(data []byte, o Options) (*Result, error) {
	r, err := newReader(o)
	if err != nil {
		return nil, err
	}
	doc, err := r.add("", "", data)
	if err != nil {
		return nil, err
	}
	if err := r.readDocument(doc, ""); err != nil {
		return nil, err
	}
	return r.result("the document")
}

// ReadSchema reads a JSON Schema from a JSON or YAML file, which may also hold the output of
// `surehook event-types get --json`. A schema that refers to other files below root is bundled,
// and any other is returned as it is. The default root is the file's directory.
func ReadSchema(name, root string) (json.RawMessage, error) {
	f := newFiles()
	defer f.close()
	doc, _, err := f.open(name, root)
	switch {
	case err != nil:
		return nil, err
	case doc == nil:
		return nil, fmt.Errorf("%s is a directory, not a schema file", name)
	case isAPIDescription(doc.root):
		return nil, f.errorf(doc.root, "this is an API description, not a schema; import it instead")
	case isStoredType(doc.root) && doc.root.has("schema"):
		return doc.root.get("schema").json(), nil
	case doc.root.kind != kindObject && doc.root.kind != kindBool:
		return nil, f.errorf(doc.root, "a schema must be an object, not %s", doc.root.kind)
	case !slices.ContainsFunc(doc.refs, f.leavesDocument):
		return doc.root.json(), nil
	}
	b, _, err := f.bundleSchema(doc.root, defaultDialect)
	if errors.Is(err, errSchemaTooLarge) {
		return nil, f.errorf(doc.root, "%w", err)
	}
	if err != nil {
		return nil, err
	}
	return b.assemble().json(), nil
}

// leavesDocument reports whether a schema's reference is broken or leads to another file.
func (f *files) leavesDocument(schema *node) bool {
	ref := schema.get("$ref")
	if isMetaschema(ref.text) {
		return false
	}
	target, err := f.resolve(ref)
	if err != nil {
		return true
	}
	return f.documentOf(target) != f.documentOf(schema)
}

// reader collects the event types of one import.
type reader struct {
	*files
	options Options
	entries []*entry
	sources map[string]string // the place of each name
	spent   int               // bytes of the result

	openAPIs []*node // the documents whose callbacks have not been read

	internalTags map[*node]map[string]bool // by document
	privateNames map[string]bool           // of the internal and the flagged types

	converted map[string]string // descriptions by their original text

	withData    int // types whose body has the part that DataPath selects
	withoutData int
}

func newReader(o Options) (*reader, error) {
	if err := checkNameFrom(o.NameFrom); err != nil {
		return nil, err
	}
	return &reader{files: newFiles(), options: o, sources: map[string]string{}, internalTags: map[*node]map[string]bool{},
		privateNames: map[string]bool{}, converted: map[string]string{}}, nil
}

func isAPIDescription(root *node) bool {
	return slices.ContainsFunc([]string{"openapi", "asyncapi", "swagger"}, func(key string) bool { return root.get(key).str() != "" })
}

// readDocument reads a document of any kind. schemaName names the type if it is a JSON Schema.
func (r *reader) readDocument(doc *document, schemaName string) error {
	root := doc.root
	switch {
	case root.get("asyncapi").str() != "":
		return r.readAsyncAPI(root)
	case isAPIDescription(root), slices.ContainsFunc(webhookSections, root.has):
		return r.readOpenAPI(root)
	case storedTypes(root) != nil:
		return r.readStored(storedTypes(root))
	case isSchema(root):
		return r.readSchemaFile(root, schemaName)
	}
	return r.errorf(root, `not OpenAPI, AsyncAPI, a JSON Schema or a list of event types: it has no "openapi", "asyncapi", "$schema", "type" or "properties"`)
}

func (r *reader) result(label string) (*Result, error) {
	if err := r.readCallbacks(); err != nil {
		return nil, err
	}
	if len(r.entries) == 0 && len(r.warnings) > 0 {
		return nil, fmt.Errorf("%s describes no event types: %s", label, sample(r.warnings))
	}
	if len(r.entries) == 0 {
		return nil, fmt.Errorf("%s describes no event types; they are read from OpenAPI's webhooks, x-webhooks or callbacks, AsyncAPI's messages, and JSON Schemas", label)
	}
	r.checkNames()
	result := &Result{}
	var err error
	if result.Disagreement, err = r.compareWithServer(); err != nil {
		return nil, err
	}
	for _, e := range r.entries {
		if err := r.complete(e); err != nil {
			return nil, err
		}
		result.Types = append(result.Types, e.EventType)
	}
	if r.withData == 0 && r.withoutData > 0 {
		return nil, fmt.Errorf("%s: no body has a field at the data path %s", label, quote(r.entries[0].DataPath))
	}
	result.Warnings = r.warnings
	return result, nil
}

var storedFields = strings.Fields("name description full_description group tags deprecated archived schema example examples example_headers requires " +
	"feature_flags schema_versions managed warnings created_at updated_at")

// isStoredType recognizes an event type as the CLI prints it, or as /v1 does, which leaves out
// "validate" if it is false.
func isStoredType(n *node) bool {
	switch {
	case !n.get("name").is(kindString):
		return false
	case n.get("validate").is(kindBool):
		return true
	}
	return !slices.ContainsFunc(n.members, func(m member) bool { return !slices.Contains(storedFields, m.key) })
}

// storedTypes returns the list of types in the output of `event-types get` or `list`, or nil.
func storedTypes(root *node) *node {
	if isStoredType(root) && slices.ContainsFunc([]string{"validate", "schema", "created_at"}, root.has) {
		return array(root)
	}
	list := first(root.get("items"), root)
	if list.is(kindArray) && isStoredType(list.get("0")) {
		return list
	}
	return nil
}

func (r *reader) readStored(list *node) error {
	for _, t := range list.all() {
		e := &entry{at: t, key: t.get("name").str(), keyFrom: "name", stored: true, verbatim: true, dialect: defaultDialect}
		e.Description = first(t.get("full_description"), t.get("description")).str()
		e.Deprecated = t.get("deprecated").isTrue()
		e.Archived = t.get("archived").isTrue()
		e.Validate = new(t.get("validate").isTrue())
		e.Requires = new(t.get("requires").str())
		e.group = first(t.get("group"), text(""))
		e.tags = t.get("tags")
		if schema := t.get("schema"); !schema.is(kindNull) {
			e.body = schema
		}
		e.mainExample = t.get("example")
		if examples := t.get("examples"); examples.is(kindObject) {
			e.examples = examples.members
		}
		e.ExampleHeaders = textMembers(t.get("example_headers"))
		e.SchemaVersions = rawMembers(t.get("schema_versions"))
		var err error
		if e.FeatureFlags, err = r.featureFlags([]*node{t}, "feature_flags"); err != nil {
			return err
		}
		if err := r.addType(e); err != nil {
			return err
		}
	}
	return nil
}

func rawMembers(n *node) map[string]json.RawMessage {
	if !n.is(kindObject) {
		return nil
	}
	members := map[string]json.RawMessage{}
	for key, value := range n.all() {
		members[key] = value.json()
	}
	return members
}

func textMembers(n *node) map[string]string {
	if !n.is(kindObject) {
		return nil
	}
	members := map[string]string{}
	for key, value := range n.all() {
		members[key] = value.text
	}
	return members
}

// normalizePointer accepts "data" for "/data", and "/" for the whole body.
func normalizePointer(pointer string) string {
	if pointer = strings.Trim(pointer, "#/"); pointer == "" {
		return ""
	}
	return "/" + pointer
}
