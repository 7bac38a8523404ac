package apidoc

import (
	"cmp"
	"encoding/json"
	"errors"
	"slices"
	"strconv"
	"strings"
)

// entry is an event type as the reader of one format found it. addType does the rest, which is
// the same for all formats.
type entry struct {
	EventType // the fields that need no further work

	at          *node // the place in the document
	key         string
	keyFrom     string
	operationID string
	channel     string

	body        *node // the schema of the whole body
	dialect     dialect
	mainExample *node    // nil: the first of examples
	examples    []member // the key may be empty
	tags        *node    // strings, or objects with a name
	group       *node    // nil: the first tag

	stored   bool  // Surehook wrote the entry, so nothing is guessed or cleaned up
	verbatim bool  // body is a stored schema
	restore  *node // leads from a schema that Write published to the stored one
	internal bool
}

// extensionInternal is the usual mark of what a company leaves out of its public documentation.
const extensionInternal = "x-internal"

func (r *reader) addType(e *entry) (err error) {
	if len(r.types) == maxTypes {
		return r.errorf(e.at, "an import is limited to %d event types", maxTypes)
	}
	e.Source = r.place(e.at)
	if e.Name, e.NameFrom, err = r.name(e); err != nil {
		return err
	}
	if other, taken := r.sources[e.Name]; taken {
		return r.errorf(e.at, "the name %s is also given to %s; rename one, or take the names from another field, such as the channel or /type", quote(e.Name), other)
	}
	r.sources[e.Name] = e.Source
	if r.options.DataPath != nil {
		e.DataPath = normalizePointer(*r.options.DataPath)
	}
	if err := r.setSchema(e); err != nil {
		return err
	}
	r.setDescription(e)
	r.setTags(e)
	r.setExamples(e)
	if r.spent > maxResultBytes {
		return r.errorf(e.at, "the event types, each with a copy of the definitions that it uses, exceed the limit of %d MiB for one import", maxResultBytes>>20)
	}
	r.types = append(r.types, e.EventType)
	return nil
}

func (r *reader) setSchema(e *entry) error {
	schema, err := r.dataSchema(e)
	if err != nil {
		return err
	}
	if schema == nil {
		return nil
	}
	schema, err = r.selfContained(e, schema)
	if errors.Is(err, errSchemaTooLarge) {
		return r.errorf(e.at, "%w", err)
	}
	if err != nil {
		return err
	}
	e.Schema = schema.json()
	if len(e.Schema) > maxSchemaBytes {
		return r.errorf(e.at, "%w", errSchemaTooLarge)
	}
	r.spent += len(e.Schema)
	return nil
}

// dataSchema returns the schema of the event's data, or nil if there is none.
func (r *reader) dataSchema(e *entry) (*node, error) {
	if e.body == nil || e.DataPath == "" {
		if r.options.DataPath == nil && !e.stored && r.isEnvelope(e.body) {
			r.enveloped++
		}
		return e.body, nil
	}
	if _, err := r.follow(e.body); err != nil {
		return nil, err
	}
	in := r.inspect()
	part := in.part(e.body, splitPointer(e.DataPath))
	switch {
	case in.steps > maxInspected:
		return nil, r.errorf(e.body, "finding %s takes more than the limit of %d subschemas", quote(e.DataPath), maxInspected)
	case part == nil:
		r.withoutData++
		r.warnf(e.at, "the body has no field at %s, so the type gets no schema", quote(e.DataPath))
	default:
		r.withData++
	}
	return part, nil
}

func (r *reader) isEnvelope(body *node) bool {
	in := r.inspect()
	return in.child(body, "type") != nil && in.child(body, "data") != nil
}

func (r *reader) selfContained(e *entry, schema *node) (*node, error) {
	if e.verbatim && schema == e.body {
		return schema, nil
	}
	if e.stored && !e.verbatim {
		return r.restoreSchema(e, schema)
	}
	b, work, err := r.bundleSchema(schema, dialectAt(e.body, e.dialect))
	if err != nil {
		return nil, err
	}
	schema = b.assemble()
	r.spent += max(work-schema.size(), 0) // what was read and left out
	return schema, nil
}

// describe chooses between a description and a summary. A summary is usually a heading for the
// description, and is added only where it says more.
func (r *reader) describe(description, summary *node) string {
	description = r.followText(description)
	if description.str() != "" && len(summary.str()) > len(description.str()) {
		return clip(description.text, maxDescription) + "\n\n" + clip(summary.text, maxDescription)
	}
	return cmp.Or(description.str(), summary.str())
}

func (r *reader) setDescription(e *entry) {
	if !e.stored {
		in := r.inspect()
		e.Description = strings.TrimSpace(cmp.Or(e.Description, in.annotation(e.body, "description").str(), in.annotation(e.body, "title").str()))
		e.Deprecated = e.Deprecated || in.annotation(e.body, "deprecated").isTrue()
		e.internal = e.internal || in.annotation(e.body, extensionInternal).isTrue()
	}
	if e.internal {
		e.Archived = true
		r.warnf(e.at, "is marked %s, so the type is archived: it can be published, but no catalog shows it to customers", extensionInternal)
	}
	e.Description = r.limit(e, "description", e.Description, maxDescription)
}

// limit shortens a text. The result does not keep the document in memory.
func (r *reader) limit(e *entry, what, s string, characters int) string {
	short := clip(s, characters)
	if short != s {
		r.warnf(e.at, "the %s is cut to %d characters", what, characters)
	}
	r.spent += len(short)
	return strings.Clone(short)
}

func (r *reader) setTags(e *entry) {
	tags := e.tags
	if tags.is(kindString) {
		tags = array(tags)
	}
	if tags.len() > maxTags {
		r.warnf(e.at, "only the first %d tags are kept", maxTags)
	}
	for i := range min(tags.len(), maxTags) {
		tag, err := r.follow(tags.members[i].value)
		if err != nil {
			r.warn(err.Error() + "; the tag is left out")
		}
		name := r.limit(e, "tag", first(tag.get("name"), tag).str(), maxLabel)
		if e.stored || name != "" && !slices.Contains(e.Tags, name) {
			e.Tags = append(e.Tags, name)
		}
	}
	if e.group != nil {
		e.Group = r.limit(e, "group", e.group.str(), maxLabel)
	} else if len(e.Tags) > 0 {
		e.Group = e.Tags[0]
	}
}

func (r *reader) setExamples(e *entry) {
	examples := e.examples
	if e.mainExample == nil && len(examples) == 0 && !e.stored {
		examples = r.schemaExamples(e.body)
	}
	e.Example = r.example(e, e.mainExample)
	used := names{}
	for i, m := range examples {
		if len(e.Examples) == maxExamples || i > 2*maxExamples {
			r.warnf(e.at, "only the first %d examples are kept", maxExamples+1)
			break
		}
		switch value := r.example(e, m.value); {
		case value == nil:
		case e.Example == nil && !e.stored:
			e.Example = value
		default:
			if e.Examples == nil {
				e.Examples = map[string]json.RawMessage{}
			}
			name := r.limit(e, "name of an example", cmp.Or(m.key, "example-"+strconv.Itoa(i+1)), maxLabel)
			e.Examples[used.unique(name)] = value
		}
	}
}

func (r *reader) schemaExamples(body *node) []member {
	if list := r.inspect().annotation(body, "examples"); list.is(kindArray) {
		return list.members
	}
	if example := r.inspect().annotation(body, "example"); example != nil {
		return []member{{value: example}}
	}
	return nil
}

// example returns the event's data in an example of the body, or nil if it has none.
func (r *reader) example(e *entry, source *node) json.RawMessage {
	if source == nil || r.spent > maxResultBytes {
		return nil
	}
	body := source
	if !e.stored {
		body = r.exampleBody(e, source)
	}
	data := body.get(splitPointer(e.DataPath)...)
	switch {
	case body == nil:
		r.warnf(source, "the example is %s, but the body is not, so it is left out", source.kind)
	case data == nil:
		r.warnf(source, "the example has nothing at %s, so it is left out", quote(e.DataPath))
	}
	value := data.json()
	r.spent += len(value)
	return value
}

// exampleBody accepts two habits that the specifications do not allow: JSON in a string, and
// a reference to a file. It returns nil for another scalar in place of an object.
func (r *reader) exampleBody(e *entry, source *node) *node {
	if ref := source.get("$ref"); source.len() == 1 && ref.is(kindString) && !strings.HasPrefix(ref.text, "#") {
		target, _ := r.resolve(ref) // otherwise it is data
		return first(target, source)
	}
	if source.isContainer() || !r.inspect().wantsContainer(e.body) {
		return source
	}
	r.spent += len(source.text)
	if parsed, _ := new(parser).parse(".json", []byte(source.text)); parsed.isContainer() {
		return parsed
	}
	return nil
}
