package apidoc

import (
	"fmt"
	"path"
	"slices"
	"strings"

	"github.com/surehook/surehook/internal/core/event/accept"
)

// nameFields are the properties in which bodies usually carry the name of their type.
var nameFields = []string{"type", "event", "event_type", "eventType"}

var nameSources = []string{"", "key", "operationId", "channel", "title"}

func checkNameFrom(source string) error {
	if strings.HasPrefix(source, "/") || slices.Contains(nameSources, source) {
		return nil
	}
	return fmt.Errorf("names cannot come from %s; use key, operationId, channel, title or a JSON pointer such as /type", quote(source))
}

// setName gives an entry a name that no other has. from is the field that gave it.
func (r *reader) setName(e *entry, name, from string) error {
	e.Name = r.fullName(name, e.stored)
	e.NameFrom = from
	if !accept.ValidType(e.Name) {
		return r.errorf(e.at, "the name %s, from the %s, %s", quote(r.options.Prefix+clip(name, maxQuoted)), from, accept.TypeRule)
	}
	if other, taken := r.sources[e.Name]; taken {
		return r.errorf(e.at, "the name %s is also given to %s; rename one, or take the names from another field, such as the channel or /type", quote(e.Name), other)
	}
	r.sources[e.Name] = e.Source
	return nil
}

func (r *reader) fullName(written string, stored bool) string {
	return r.options.Prefix + cleanName(clip(written, maxQuoted), stored)
}

func (r *reader) chooseNames(e *entry) (names []string, from string) {
	source := r.options.NameFrom
	if !strings.HasPrefix(source, "/") {
		name, from := r.chooseName(e)
		return []string{name}, from
	}
	names = r.inspect().constants(e.body, splitPointer(source)...)
	// A schema that several webhooks share lists all their names.
	if i := slices.IndexFunc(names, func(name string) bool { return letters(name) == letters(e.key) }); i >= 0 {
		names = names[i : i+1]
	}
	return names, "constant at " + source
}

func (r *reader) chooseName(e *entry) (name, from string) {
	switch source := r.options.NameFrom; source {
	case "operationId":
		return e.operationID, source
	case "channel":
		return e.channel, source
	case "title":
		return r.inspect().annotation(e.body, "title").str(), "schema title"
	case "":
		if spelling, field := r.respell(e.key, e.body); spelling != "" && !e.stored {
			return spelling, "constant at /" + field
		}
	}
	return e.key, e.keyFrom
}

// isNameField reports whether a field of a body is likely to hold the name of its type.
func isNameField(field string) bool {
	return slices.Contains([]string{"type", "event", "eventtype", "eventname", "webhooktype", "topic"},
		strings.NewReplacer("_", "", "-", "").Replace(strings.ToLower(field)))
}

// nameInBody returns the place at which a body lists its type's name, and the spelling there.
func (r *reader) nameInBody(e *entry) (path []string, name string) {
	var paths [][]string
	if strings.HasPrefix(r.options.NameFrom, "/") {
		paths = append(paths, splitPointer(r.options.NameFrom))
	}
	for _, field := range r.inspect().documentedBody(e.body).fields {
		if isNameField(field) {
			paths = append(paths, []string{field})
		}
	}
	for _, path := range paths {
		for _, name := range r.inspect().constants(e.body, path...) {
			if letters(r.fullName(name, false)) == letters(e.Name) {
				return path, name
			}
		}
	}
	return nil, ""
}

// checkNames warns about the types whose bodies give them other names than the document does.
// A value that all bodies have, such as "type": "notification", is no name.
func (r *reader) checkNames() {
	if r.options.NameFrom != "" {
		return
	}
	var fields []string
	differing := map[string][]string{} // by field
	values := map[string][]string{}
	for _, e := range r.described() {
		field, names := r.otherNames(e)
		if field == "" {
			continue
		}
		fields = appendNew(fields, field)
		differing[field] = append(differing[field], fmt.Sprintf("%s (%s)", e.Name, clip(strings.Join(names, " or "), maxQuoted/4)))
		values[field] = append(values[field], names...)
	}
	for _, field := range fields {
		slices.Sort(values[field])
		distinct := slices.Compact(values[field])
		if len(distinct) > 1 || strings.Contains(distinct[0], ".") {
			r.warn(fmt.Sprintf("the body's %s has another name than the type in %s; correct the document, or set --name-from /%s",
				quote(field), sample(differing[field]), printable(field)))
		}
	}
}

// otherNames returns the names that a body allows, if they do not include its type's.
func (r *reader) otherNames(e *entry) (field string, names []string) {
	if e.stored {
		return "", nil
	}
	for _, candidate := range r.inspect().documentedBody(e.body).fields {
		if !isNameField(candidate) {
			continue
		}
		listed := r.inspect().constants(e.body, candidate)
		if slices.ContainsFunc(listed, func(name string) bool { return r.fullName(name, false) == e.Name }) {
			return "", nil
		}
		dotted := slices.ContainsFunc(listed, func(name string) bool { return strings.Contains(name, ".") })
		if candidate == "type" && len(listed) > 1 && !dotted { // the kinds of a resource, such as card and bank
			continue
		}
		if field == "" && len(listed) > 0 {
			field = candidate
			names = listed
		}
	}
	return field, names
}

// respell finds the name that receivers see, where the key is an identifier made from it, such
// as batch_completed or BatchCompletedEvent for batch.completed. A dotted key is a name already.
func (f *files) respell(key string, body *node) (name, field string) {
	if strings.Contains(key, ".") {
		return "", ""
	}
	in := f.inspect()
	for _, schema := range in.conjuncts(body) {
		for field, property := range schema.get("properties").all() {
			if !in.step() {
				return "", ""
			}
			name := in.constant(property)
			if !accept.ValidType(name) || name == key || letters(name) != letters(key) {
				continue
			}
			if strings.Contains(name, ".") || slices.Contains(nameFields, field) {
				return name, field
			}
		}
	}
	return "", ""
}

func letters(name string) string {
	name = strings.Map(func(r rune) rune {
		if isAlphanumeric(r) {
			return r
		}
		return -1
	}, strings.ToLower(clip(name, maxQuoted)))
	for _, noise := range []string{"message", "event", "webhook"} {
		name = strings.TrimPrefix(strings.TrimSuffix(name, noise), noise)
	}
	return name
}

// cleanName removes the slashes around a path, and replaces spaces and punctuation that names
// cannot have. Other scripts stay, so that they are refused and not silently dropped.
func cleanName(name string, stored bool) string {
	if stored {
		return name
	}
	var parts []string
	for part := range strings.SplitSeq(strings.Trim(name, "/"), ".") {
		part = strings.NewReplacer("{", "", "}", "").Replace(part)
		if part = replaceRuns(part, func(r rune) bool { return accept.TypeNameChar(r) || r >= 0x80 }); part != "" {
			parts = append(parts, part)
		}
	}
	return strings.Join(parts, ".")
}

// replaceRuns joins the runs of allowed characters with underscores.
func replaceRuns(s string, allowed func(rune) bool) string {
	return strings.Join(strings.FieldsFunc(s, func(r rune) bool { return !allowed(r) }), "_")
}

func isAlphanumeric(r rune) bool {
	return r >= 'a' && r <= 'z' || r >= 'A' && r <= 'Z' || r >= '0' && r <= '9'
}

// stem removes extensions such as .json and .schema.yaml.
func stem(name string) string {
	if extension := path.Ext(name); slices.Contains(extensions, strings.ToLower(extension)) {
		name = strings.TrimSuffix(name, extension)
	}
	return strings.TrimSuffix(name, ".schema")
}

// standsForFolder reports whether a schema file is named after its folder, as in push/event.json.
func standsForFolder(name string) bool {
	return slices.Contains([]string{"event", "index", "schema"}, stem(path.Base(name)))
}

// pathName turns issues/opened.schema.json into issues.opened.
func pathName(name string) string {
	if dir := path.Dir(name); dir != "." && standsForFolder(name) {
		return strings.ReplaceAll(dir, "/", ".")
	}
	return strings.ReplaceAll(stem(name), "/", ".")
}

// markPrivateNames splits an enum that lists a public type among private ones, so that Redact
// removes their names. The schema accepts the same values as before.
func (r *reader) markPrivateNames(b *bundle, public string) {
	isOwn := func(m member) bool { return r.fullName(m.value.text, false) == public }
	isPrivate := func(m member) bool { return r.privateNames[r.fullName(m.value.text, false)] }
	for _, d := range b.definitions {
		eachSchema(d.schema, func(s *node) {
			values := s.get("enum")
			if values == nil || !slices.ContainsFunc(values.members, isOwn) || !slices.ContainsFunc(values.members, isPrivate) {
				return
			}
			shown := object(member{"enum", s.take("enum")})
			hidden := object(member{"enum", values}, member{extensionInternal, boolean(true)})
			deleteFrom(shown, "enum", isPrivate)
			deleteFrom(hidden, "enum", func(m member) bool { return !isPrivate(m) })
			addAlternatives(s, array(shown, hidden))
		})
	}
}
