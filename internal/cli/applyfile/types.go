package applyfile

import (
	"cmp"
	"encoding/json"
	"slices"

	"go.yaml.in/yaml/v4"

	"github.com/surehook/surehook/client"
	"github.com/surehook/surehook/internal/core/schema/apidoc"
	"github.com/surehook/surehook/internal/core/text/yamlfile"
)

var (
	// settingFields apply to an inline type, or to every type of an import.
	settingFields = []string{"validate", "requires", "group", "tags", "deprecated", "archived", "feature_flags"}
	inlineFields  = slices.Concat([]string{"name", "description", "schema", "schema_file", "schema_versions", "example", "examples", "example_headers"}, settingFields)
	importFields  = slices.Concat([]string{"import", "root", "prefix", "data_path", "name_from", "include", "received"}, settingFields)

	jsonNull = json.RawMessage("null")
)

// FromDocument converts a type that apidoc has read. Fields that the document lacks are nil.
// A document can restrict or archive a type, but an outdated one must not undo that.
func FromDocument(t *apidoc.EventType) client.ImportedEventType {
	out := client.ImportedEventType{Name: t.Name, Schema: t.Schema, Example: t.Example, Validate: t.Validate}
	out.SchemaVersions = t.SchemaVersions
	out.ExampleHeaders = t.ExampleHeaders
	if t.Description != "" {
		out.Description = &t.Description
	}
	if t.Group != "" {
		out.Group = &t.Group
	}
	if len(t.Tags) > 0 {
		out.Tags = t.Tags
	}
	if len(t.Example)+len(t.Examples) > 0 {
		out.Examples = orEmptyMap(t.Examples)
	}
	if t.Archived {
		out.Archived = &t.Archived
	}
	out.Deprecated = &t.Deprecated
	if t.Requires != nil && *t.Requires != "" {
		out.Requires = t.Requires
	}
	if len(t.FeatureFlags) > 0 {
		out.FeatureFlags = t.FeatureFlags
	}
	return out
}

// readTypes reads the imports first, so that an inline entry can amend an imported type.
func (r *reader) readTypes(section yamlfile.Value) {
	r.file.EventTypes = []client.ImportedEventType{}
	var inline []yamlfile.Value
	for _, entry := range section.List() {
		if !entry.Mapping() {
			continue
		}
		if hasKey(entry.Node, "import") {
			r.readImport(entry)
		} else {
			inline = append(inline, entry)
		}
	}
	amendable := map[string]int{}
	for i, t := range r.file.EventTypes {
		amendable[t.Name] = i
	}
	for _, entry := range inline {
		get := entry.Fields(inlineFields...)
		name := get("name").Required(entry)
		i, imported := amendable[name]
		delete(amendable, name) // a second entry is a duplicate, which the server refuses
		if !imported {
			i = len(r.file.EventTypes)
			r.file.EventTypes = append(r.file.EventTypes, client.ImportedEventType{Name: name})
			r.file.TypePlaces = append(r.file.TypePlaces, r.place(entry))
		}
		r.readContent(get, &r.file.EventTypes[i])
		readSettings(entry, get, &r.file.EventTypes[i])
	}
	for i := range r.file.EventTypes {
		clearOmitted(&r.file.EventTypes[i])
	}
}

func hasKey(mapping *yaml.Node, name string) bool {
	for i := 0; i < len(mapping.Content); i += 2 {
		if mapping.Content[i].Value == name {
			return true
		}
	}
	return false
}

func (r *reader) readImport(entry yamlfile.Value) {
	get := entry.Fields(importFields...)
	path := get("import").Required(entry)
	if path == "" {
		return
	}
	options := apidoc.Options{Prefix: get("prefix").Text(), NameFrom: get("name_from").Text(), Include: texts(get("include")), Received: get("received").Flag(false)}
	if root := get("root").Text(); root != "" {
		options.Root = r.resolve(root)
	}
	if dataPath := get("data_path"); dataPath.Given() {
		options.DataPath = new(dataPath.Text())
	}
	var settings client.ImportedEventType
	readSettings(entry, get, &settings)
	document, err := r.documents.Read(r.resolve(path), options)
	if err != nil {
		get("import").Fault("%s", err)
		return
	}
	r.file.Warnings = append(r.file.Warnings, document.Warnings...)
	for i := range document.Types {
		t := FromDocument(&document.Types[i])
		overlaySettings(&t, &settings)
		r.file.EventTypes = append(r.file.EventTypes, t)
		r.file.TypePlaces = append(r.file.TypePlaces, document.Types[i].Source)
	}
}

// overlaySettings turns validation on only for the types that have a schema.
func overlaySettings(t, settings *client.ImportedEventType) {
	if len(t.Schema) > 0 {
		t.Validate = cmp.Or(settings.Validate, t.Validate)
	}
	t.Requires = cmp.Or(settings.Requires, t.Requires)
	t.Group = cmp.Or(settings.Group, t.Group)
	t.Deprecated = cmp.Or(settings.Deprecated, t.Deprecated)
	t.Archived = cmp.Or(settings.Archived, t.Archived)
	if settings.Tags != nil {
		t.Tags = settings.Tags
	}
	if settings.FeatureFlags != nil {
		t.FeatureFlags = settings.FeatureFlags
	}
}

func (r *reader) readContent(get func(string) yamlfile.Value, t *client.ImportedEventType) {
	setText(&t.Description, get("description"))
	if example := get("example"); example.Given() {
		t.Example = example.JSON()
	}
	if examples := get("examples"); examples.Mapping() {
		t.Examples = jsonMembers(examples)
	}
	if headers := get("example_headers"); headers.Mapping() {
		t.ExampleHeaders = map[string]string{}
		for name, value := range headers.Pairs() {
			t.ExampleHeaders[name.Value] = headers.Field(name.Value, value).Text()
		}
	}
	if versions := get("schema_versions"); versions.Mapping() {
		t.SchemaVersions = jsonMembers(versions)
	}
	schema, file := get("schema"), get("schema_file")
	switch {
	case schema.Given() && file.Given():
		file.Fault("conflicts with schema; set only one of them")
	case schema.Given():
		t.Schema = readSchema(schema)
	case file.Given():
		var err error
		if t.Schema, err = apidoc.ReadSchema(r.resolve(file.Text()), r.resolve(".")); err != nil {
			file.Fault("%s", err)
		}
	}
}

func jsonMembers(mapping yamlfile.Value) map[string]json.RawMessage {
	members := map[string]json.RawMessage{}
	for name, value := range mapping.Pairs() {
		members[name.Value] = mapping.Field(name.Value, value).JSON()
	}
	return members
}

// readSchema also accepts a string of JSON, which is much cheaper to parse than as much YAML.
func readSchema(v yamlfile.Value) json.RawMessage {
	if v.Node.Tag != "!!str" {
		return v.JSON()
	}
	if !json.Valid([]byte(v.Node.Value)) {
		v.Fault("must be a mapping or JSON text; for a path, use schema_file")
	}
	return json.RawMessage(v.Node.Value)
}

func readSettings(entry yamlfile.Value, get func(string) yamlfile.Value, t *client.ImportedEventType) {
	refuseNulls(entry, "give one, or remove the field")
	setFlag(&t.Validate, get("validate"))
	setFlag(&t.Deprecated, get("deprecated"))
	setFlag(&t.Archived, get("archived"))
	setText(&t.Requires, get("requires"))
	setText(&t.Group, get("group"))
	if tags := get("tags"); tags.Given() {
		t.Tags = texts(tags)
	}
	if flags := get("feature_flags"); flags.Given() {
		t.FeatureFlags = texts(flags)
	}
}

func setFlag(to **bool, v yamlfile.Value) {
	if v.Given() {
		*to = new(v.Flag(false))
	}
}

func setText(to **string, v yamlfile.Value) {
	if v.Given() {
		*to = new(v.Text())
	}
}

func texts(list yamlfile.Value) []string {
	out := []string{}
	for _, item := range list.List() {
		out = append(out, item.Text())
	}
	return out
}

// clearOmitted makes the server match the file. The API keeps the fields that a request omits.
// The schema versions and example headers stay, because older files cannot list them. So do the
// required permission, the feature flags, archiving and validation, which keep something from customers.
func clearOmitted(t *client.ImportedEventType) {
	t.Description = cmp.Or(t.Description, new(""))
	t.Group = cmp.Or(t.Group, new(""))
	t.Deprecated = cmp.Or(t.Deprecated, new(false))
	t.Tags = append([]string{}, t.Tags...)
	t.Examples = orEmptyMap(t.Examples)
	if len(t.Schema) == 0 {
		t.Schema = jsonNull // a breaking change if the type has one
		t.Validate = cmp.Or(t.Validate, new(false))
	}
	if len(t.Example) == 0 {
		t.Example = jsonNull
	}
}

func orEmptyMap(m map[string]json.RawMessage) map[string]json.RawMessage {
	if m == nil {
		return map[string]json.RawMessage{}
	}
	return m
}
