package apidoc

import (
	"fmt"
	"path"
	"slices"
	"strings"

	"github.com/surehook/surehook/internal/core/accept"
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

// name returns the name of a type, and the field that gave it.
func (r *reader) name(e *entry) (name, from string, err error) {
	name, from = r.chooseName(e)
	if name == "" {
		return "", "", r.errorf(e.at, "the event type cannot be named, because it has no %s", from)
	}
	written := clip(name, maxQuoted)
	name = r.options.Prefix + cleanName(written, e.stored)
	if !accept.ValidType(name) {
		return "", "", r.errorf(e.at, "the name %s, from the %s, %s", quote(r.options.Prefix+written), from, accept.TypeRule)
	}
	return name, from, nil
}

func (r *reader) chooseName(e *entry) (name, from string) {
	switch source := r.options.NameFrom; source {
	case "":
		if spelling, field := r.respell(e.key, e.body); spelling != "" && !e.stored {
			return spelling, "constant at /" + field
		}
		return e.key, e.keyFrom
	case "key":
		return e.key, e.keyFrom
	case "operationId":
		return e.operationID, source
	case "channel":
		return e.channel, source
	case "title":
		return r.inspect().annotation(e.body, "title").str(), "schema title"
	default:
		return r.inspect().constant(e.body, splitPointer(source)...), "constant at " + source
	}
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
