package apidoc

import (
	"cmp"
	"errors"
	"slices"
	"strings"
)

// entry is an event type as the reader of one format found it. addType and complete do the rest,
// which is the same for all formats.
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
	edited   bool  // Write described an envelope that changes the data, which body does not show
	internal bool
}

// addType names an entry. It adds a copy for each name, if the body's field that gives the names has several.
func (r *reader) addType(found *entry) error {
	found.Source = r.place(found.at)
	if r.options.DataPath != nil {
		found.DataPath = normalizePointer(*r.options.DataPath)
	}
	names, from := r.chooseNames(found)
	if len(names) == 0 || names[0] == "" {
		return r.errorf(found.at, "the event type cannot be named, because it has no %s", from)
	}
	for _, name := range names {
		if len(r.entries) == maxTypes {
			return r.errorf(found.at, "an import is limited to %d event types", maxTypes)
		}
		e := *found
		if err := r.setName(&e, name, from); err != nil {
			return err
		}
		r.entries = append(r.entries, &e)
		if e.internal || len(e.FeatureFlags) > 0 || r.isInternal(e.body) {
			r.privateNames[e.Name] = true
		}
	}
	return nil
}

// complete fills in the fields of an entry's type, once all names and the data path are known.
func (r *reader) complete(e *entry) error {
	if err := r.setSchema(e); err != nil {
		return err
	}
	r.setDescription(e)
	r.setTags(e)
	exampleReader{r}.set(e)
	if r.spent > maxResultBytes {
		return r.errorf(e.at, "the event types, each with a copy of the definitions that it uses, exceed the limit of %d MiB for one import", maxResultBytes>>20)
	}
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
	if e.dialect.inAPI {
		excuseWriteOnly(b)
	}
	r.convertDescriptions(b)
	if !r.privateNames[e.Name] && len(r.privateNames) > 0 {
		r.markPrivateNames(b, e.Name)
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
		e.Description = cmp.Or(e.Description, in.annotation(e.body, "description").str(), in.annotation(e.body, "title").str())
		e.Description = strings.TrimSpace(r.markdown(e.Description))
		e.Deprecated = e.Deprecated || in.annotation(e.body, "deprecated").isTrue()
		e.internal = e.internal || r.isInternal(e.body) || Redact(e.Schema).Private
	}
	if e.internal {
		e.Archived = true
		r.warnf(e.at, "is marked %s, so the type is archived: it can be published, but no catalog lists it", extensionInternal)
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
