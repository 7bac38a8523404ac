package apidoc

import (
	"fmt"
	"path"
	"slices"
	"strings"
)

// sharedFolders are the usual names of folders with definitions that several types use.
var sharedFolders = []string{"common", "shared", "components", "definitions", "defs", "$defs"}

// readFolder reads the API descriptions below a directory, or else its schemas and stored types.
func (r *reader) readFolder(dir string) error {
	docs, err := r.loadFolder(dir)
	if err != nil {
		return err
	}
	if len(r.options.Include) == 0 {
		docs = r.selectDocuments(dir, docs)
	}
	for _, doc := range docs {
		if err := r.readDocument(doc, pathName(relative(dir, doc.path))); err != nil {
			return err
		}
	}
	if err := r.readCallbacks(); err != nil {
		return err
	}
	if len(r.entries) == 0 && len(r.warnings) > 0 {
		return fmt.Errorf("%s has no event types: %s", r.label(dir), strings.Join(r.warnings, "; "))
	}
	return nil
}

func relative(dir, name string) string { return strings.TrimPrefix(name, dir+"/") }

func (r *reader) loadFolder(dir string) (docs []*document, err error) {
	names, err := r.list(dir)
	if err != nil {
		return nil, err
	}
	for _, pattern := range r.options.Include {
		if _, err := path.Match(pattern, ""); err != nil {
			return nil, fmt.Errorf("the pattern %s is malformed", quote(pattern))
		}
		if !slices.ContainsFunc(names, func(name string) bool { return matches(pattern, relative(dir, name)) }) {
			return nil, fmt.Errorf("no JSON or YAML file in %s matches %s", r.label(dir), quote(pattern))
		}
	}
	for _, name := range names {
		included := slices.ContainsFunc(r.options.Include, func(pattern string) bool { return matches(pattern, relative(dir, name)) })
		if len(r.options.Include) > 0 && !included {
			continue
		}
		doc, err := r.load(name)
		if err != nil {
			return nil, err
		}
		docs = append(docs, doc)
	}
	return docs, nil
}

func matches(pattern, name string) bool {
	pattern = path.Clean(pattern)
	if ok, _ := path.Match(pattern, path.Base(name)); ok {
		return true
	}
	for ; name != "."; name = path.Dir(name) {
		if ok, _ := path.Match(pattern, name); ok {
			return true
		}
	}
	return false
}

// selectDocuments returns the files that describe event types, and warns about the others.
func (r *reader) selectDocuments(dir string, docs []*document) (selected []*document) {
	hasAPI := slices.ContainsFunc(docs, func(doc *document) bool { return describesEvents(doc.root) })
	referenced := r.referencedDocuments(docs)
	var shared, other []string
	for _, doc := range docs {
		name := relative(dir, doc.path)
		if doc.root.has("openapi") && !describesEvents(doc.root) {
			r.openAPIs = append(r.openAPIs, doc.root)
		}
		switch {
		case describesEvents(doc.root), !hasAPI && storedTypes(doc.root) != nil:
			selected = append(selected, doc)
		case hasAPI && referenced[doc] != 0, hasCallbacks(doc.root):
		case hasAPI, isAPIDescription(doc.root), !isSchema(doc.root):
			other = append(other, name)
		case inSharedFolder(name), !describesValue(doc.root), referenced[doc] == asWhole && !r.namesEvent(doc):
			shared = append(shared, name)
		default:
			selected = append(selected, doc)
		}
	}
	if len(shared) > 0 {
		r.warn("read as shared definitions, not as event types, unless --include selects them: " + sample(shared))
	}
	if len(other) > 0 {
		r.warn("left out, because they describe no event types: " + sample(other))
	}
	return selected
}

func describesEvents(root *node) bool {
	return root.get("asyncapi").str() != "" || isAPIDescription(root) && slices.ContainsFunc(webhookSections, root.has)
}

// How other files refer to a file.
const (
	inPart  = 1
	asWhole = 2
)

// referencedDocuments ignores broken references. Those that matter are reported by bundling.
func (r *reader) referencedDocuments(docs []*document) map[*document]int {
	referenced := map[*document]int{}
	for _, doc := range docs {
		for _, schema := range doc.refs {
			target, err := r.resolve(schema.get("$ref"))
			if err != nil {
				continue
			}
			switch other := r.documentOf(target); {
			case other == doc:
			case target == other.root:
				referenced[other] = asWhole
			default:
				referenced[other] = max(referenced[other], inPart)
			}
		}
	}
	return referenced
}

func inSharedFolder(name string) bool {
	folders := strings.Split(path.Dir(name), "/")
	return strings.HasPrefix(path.Base(name), "_") || slices.ContainsFunc(folders, func(folder string) bool {
		return strings.HasPrefix(folder, "_") || slices.Contains(sharedFolders, strings.ToLower(folder))
	})
}

// namesEvent recognizes an event's schema that another event extends: its file has a name such
// as order.created, or its body fixes such a name.
func (r *reader) namesEvent(doc *document) bool {
	if strings.Contains(stem(path.Base(doc.path)), ".") {
		return true
	}
	return slices.ContainsFunc(nameFields, func(field string) bool {
		return strings.Contains(r.inspect().constant(doc.root, field), ".")
	})
}

// isSchema tells schemas from the examples and configuration files that lie beside them.
func isSchema(n *node) bool {
	if strings.Contains(n.get("$schema").str(), "json-schema.org") {
		return true
	}
	if name := n.get("type"); name.is(kindString) {
		return slices.Contains(jsonTypes, name.text) || n.has("$schema") || n.has("required")
	}
	return n.get("type").is(kindArray) || n.get("properties").is(kindObject) || n.get("items").is(kindObject) || n.get("enum").is(kindArray) ||
		slices.ContainsFunc([]string{"$ref", "$defs", "definitions", "allOf", "anyOf", "oneOf"}, n.has)
}

// describesValue reports whether a schema is more than a collection of definitions.
func describesValue(schema *node) bool {
	if !schema.has("$defs") && !schema.has("definitions") {
		return true
	}
	for keyword := range schema.all() {
		if s := keywords[keyword]; s != identifier && s != definitionMap && s != typeNames && !isAnnotation(keyword) {
			return true
		}
	}
	return false
}

func (r *reader) readSchemaFile(root *node, name string) error {
	if !describesValue(root) {
		return r.errorf(root, "the schema has only definitions, and describes no event")
	}
	e := &entry{at: root, key: name, keyFrom: "file name", body: root, dialect: defaultDialect, tags: first(root.get("tags"), root.get("x-tags"))}
	if name == "" {
		e.key = root.get("title").str()
		e.keyFrom = "schema title"
	}
	return r.addType(e)
}
