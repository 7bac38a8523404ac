package apidoc

import (
	"cmp"
	"errors"
	"fmt"
	"path"
	"strconv"
	"strings"
)

// bundle is a schema with the definitions that it can reach, all in one draft.
type bundle struct {
	dialect     dialect
	definitions []*definition // the first is the schema itself
}

type definition struct {
	name    string
	source  *node
	dialect dialect // of the source
	schema  *node   // converted
	links   []link
}

// link is a reference in a converted schema. Its text is set once all names are known.
type link struct {
	text *node
	to   *definition
}

// assemble returns the bundle as one schema.
func (b *bundle) assemble() *node {
	root := b.definitions[0]
	keyword := b.dialect.draft.definitionsKeyword()
	definitions := object()
	for _, d := range b.definitions {
		for _, l := range d.links {
			l.text.text = "#"
			if l.to != root {
				l.text.text = "#/" + keyword + "/" + l.to.name
			}
		}
		if d != root {
			definitions.add(d.name, d.schema)
		}
	}
	if root.schema.kind != kindObject {
		return root.schema
	}
	out := object()
	out.addText("$schema", b.dialect.uri)
	out.members = append(out.members, root.schema.members...)
	if definitions.len() > 0 {
		out.add(keyword, definitions)
	}
	return out
}

// bundler builds one bundle.
type bundler struct {
	*files
	bundle
	bySource map[*node]*definition
	names    names
	current  *definition
	work     int // roughly the bytes of source that were converted
}

var (
	errMixedDrafts    = errors.New("the schema uses several drafts")
	errSchemaTooLarge = fmt.Errorf("the schema with its references is larger than the limit of %d MiB", maxSchemaBytes>>20)
)

// bundleSchema keeps the schema's draft. If the schema reaches several drafts, or is written for
// OpenAPI 3.0, the result is in 2020-12. work is a measure of the cost, in bytes.
func (f *files) bundleSchema(schema *node, inherited dialect) (b *bundle, work int, err error) {
	inherited = dialectAt(schema, inherited)
	if schema, err = f.followWhile(schema, isAlias); err != nil {
		return nil, 0, err
	}
	if target := dialectAt(schema, inherited); target.draft != openAPI30 {
		b, work, err = f.bundleAs(schema, inherited, target)
		if !errors.Is(err, errMixedDrafts) {
			return b, work, err
		}
	}
	return f.bundleAs(schema, inherited, defaultDialect)
}

func (f *files) bundleAs(schema *node, inherited, target dialect) (*bundle, int, error) {
	b := &bundler{files: f, bundle: bundle{dialect: target}, bySource: map[*node]*definition{}, names: names{}}
	b.definitions = []*definition{{source: schema, dialect: dialectAt(schema, inherited)}}
	b.bySource[schema] = b.definitions[0]
	for done := 0; done != len(b.definitions); done++ { // converting appends to the list
		b.current = b.definitions[done]
		var err error
		if b.current.schema, err = b.convert(b.current.source, b.current.dialect); err != nil {
			return nil, 0, err
		}
	}
	return &b.bundle, b.work, nil
}

// isAlias reports whether a schema is only a reference to another.
func isAlias(schema *node) bool {
	ref := schema.get("$ref")
	if !ref.is(kindString) || isMetaschema(ref.text) {
		return false
	}
	for keyword := range schema.all() {
		if s := keywords[keyword]; keyword != "$ref" && s != identifier && s != definitionMap {
			return false
		}
	}
	return true
}

// isMetaschema reports whether a reference leads to a schema that validators have built in.
func isMetaschema(ref string) bool {
	address, _, _ := strings.Cut(ref, "#")
	return draftOf(address) != unknownDraft
}

// link returns the new value of a reference, and queues its target.
func (b *bundler) link(keyword string, ref *node, d dialect) (*node, error) {
	target, err := b.resolve(ref)
	if err != nil {
		return nil, err
	}
	target = b.dynamicTarget(keyword, ref, target)
	to := b.bySource[target]
	if to == nil {
		if _, err := b.followWhile(target, isAlias); err != nil {
			return nil, err
		}
		to = &definition{name: b.names.unique(b.definitionName(target)), source: target, dialect: dialectAt(target, d)}
		b.bySource[target] = to
		b.definitions = append(b.definitions, to)
	}
	l := link{text: text(""), to: to}
	b.current.links = append(b.current.links, l)
	return l.text, nil
}

// dynamicTarget makes a dynamic reference static. That is exact if the outermost resource has
// the anchor, since it is in the scope of every value.
func (b *bundler) dynamicTarget(keyword string, ref, target *node) *node {
	name := target.get("$dynamicAnchor").str()
	dynamic := keyword == "$dynamicRef" && name != "" && strings.HasSuffix(ref.text, "#"+name)
	recursive := keyword == "$recursiveRef" && target.get("$recursiveAnchor").isTrue()
	if !dynamic && !recursive {
		return target
	}
	root := b.definitions[0].source
	if doc := b.documentOf(root); doc != nil {
		outermost := b.resourceOf(root)
		if outer := doc.anchors[anchor{outermost, name}]; dynamic && outer.has("$dynamicAnchor") {
			return outer
		}
		if recursive && outermost.get("$recursiveAnchor").isTrue() {
			return outermost
		}
	}
	b.warnf(ref, "the dynamic reference is read as a plain $ref")
	return target
}

// definitionName uses only characters that need no escaping and that OpenAPI allows in components.
func (f *files) definitionName(target *node) string {
	name := cmp.Or(target.get(extensionName).str(), target.key())
	if target.parent == nil {
		name = stem(path.Base(f.documentOf(target).path))
	}
	return componentName(name)
}

func componentName(name string) string {
	const maxName = 100 // characters
	return cmp.Or(replaceRuns(clip(name, maxName), func(r rune) bool { return isAlphanumeric(r) || strings.ContainsRune("._-", r) }), "schema")
}

// names hands out names that are unique, and remembers the last suffix of each.
type names map[string]int

func (used names) unique(name string) string {
	candidate := name
	for used[candidate] > 0 {
		used[name]++
		candidate = name + "_" + strconv.Itoa(used[name])
	}
	used[candidate] = 1
	return candidate
}
