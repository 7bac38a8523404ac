package apidoc

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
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
	origin
	name    string
	dialect dialect // of the source
	schema  *node   // converted
	links   []link
}

// origin is everything that decides the result of converting a schema.
type origin struct {
	source *node
	scope  *scope

	sharedFields bool // of a parent, without its subtypes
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
	byOrigin map[origin]*definition
	names    names
	current  *definition
	scope    *scope              // of the schema that is being converted
	scopes   map[entrance]*scope // after each entrance
	work     int                 // roughly the bytes of source that were converted

	normalized *Normalized // nil unless Normalize is running
}

func newBundler(f *files, target dialect) *bundler {
	return &bundler{files: f, bundle: bundle{dialect: target}, byOrigin: map[origin]*definition{}, names: names{}, scopes: map[entrance]*scope{}}
}

var (
	errMixedDrafts    = errors.New("the schema uses several drafts")
	errSchemaTooLarge = fmt.Errorf("the schema with its references is larger than the limit of %d MiB", maxSchemaBytes>>20)
)

// bundleSchema keeps the schema's draft. If the schema reaches several drafts, or is written for
// OpenAPI 3.0, the result is in 2020-12. work is a measure of the cost, in bytes.
func (f *files) bundleSchema(schema *node, inherited dialect) (_ *bundle, work int, err error) {
	inherited = dialectAt(schema, inherited)
	aliased, err := f.followWhile(schema, isAlias)
	if err != nil {
		return nil, 0, err
	}
	if target := dialectAt(aliased, inherited); target.draft != openAPI30 {
		b := newBundler(f, target)
		if err := b.run(schema, inherited); !errors.Is(err, errMixedDrafts) {
			return b.result(), b.work, err
		}
	}
	b := newBundler(f, defaultDialect)
	err = b.run(schema, inherited)
	return b.result(), b.work, err
}

// result does not keep the bundler in memory.
func (b *bundler) result() *bundle { return new(b.bundle) }

func (b *bundler) run(schema *node, inherited dialect) error {
	schema, err := b.followAliases(schema, b.enter)
	if err != nil {
		return err
	}
	root := &definition{origin: origin{source: schema, scope: b.scope}, dialect: dialectAt(schema, inherited)}
	b.definitions = []*definition{root}
	b.byOrigin[root.origin] = root
	for done := 0; done != len(b.definitions); done++ { // converting appends to the list
		b.current = b.definitions[done]
		b.scope = b.current.scope
		if b.current.schema, err = b.convert(b.current.source, b.current.dialect); err != nil {
			return err
		}
	}
	return nil
}

// followAliases visits a chain of aliases, and returns its end. For Normalize, a reference to
// another document is an end too.
func (b *bundler) followAliases(schema *node, visit func(*node)) (end *node, err error) {
	_, err = b.followWhile(schema, func(n *node) bool {
		visit(n)
		end = n
		return isAlias(n)
	})
	if errors.Is(err, errExternal) && b.normalized != nil {
		return end, nil
	}
	return end, err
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
	resolved, err := b.resolve(ref)
	if err != nil {
		return nil, err
	}
	target := origin{source: b.dynamicTarget(keyword, ref, resolved), scope: b.scope}
	if !d.stored {
		if parent := b.inspect().inheritedParent(ref.parent); parent != nil {
			target.source = parent
			target.sharedFields = true
		}
	}
	to := b.byOrigin[target]
	if to == nil {
		if _, err := b.followAliases(target.source, func(*node) {}); err != nil {
			return nil, err
		}
		to = &definition{origin: target, name: b.names.unique(b.definitionName(target.source)), dialect: dialectAt(target.source, d)}
		b.byOrigin[target] = to
		b.definitions = append(b.definitions, to)
	}
	l := link{text: text(""), to: to}
	b.current.links = append(b.current.links, l)
	return l.text, nil
}

// scope maps the names of dynamic anchors to the outermost schemas that have them, on one path
// from the root. A schema is converted once for each scope, which makes its references static.
type scope struct{ anchors map[string]*node }

// entrance is a step from one scope into a resource.
type entrance struct {
	from      *scope
	resource  *node
	recursion *node // the target of $recursiveRef; nil for the resource itself
}

// enter adds the dynamic anchors of a schema's resource to the current scope.
func (b *bundler) enter(schema *node) {
	if len(b.dynamic) == 0 {
		return
	}
	outer := cmp.Or(b.scope, &scope{}).anchors
	e := entrance{from: b.scope, resource: b.resourceOf(schema)}
	if b.stored && outer[""] == nil && e.resource.has("$recursiveAnchor") {
		e.recursion = schema // the validator recurses to where it entered the resource
	}
	if known, ok := b.scopes[e]; ok {
		b.scope = known
		return
	}
	anchors := map[string]*node{}
	for _, name := range b.dynamic[e.resource] {
		anchors[name] = b.findFragment(e.resource, name)
	}
	if anchors[""] != nil {
		anchors[""] = first(e.recursion, e.resource)
	}
	maps.Copy(anchors, outer)
	b.work += len(anchors)
	if len(anchors) > len(outer) {
		b.scope = &scope{anchors}
	}
	b.scopes[e] = b.scope
}

// dynamicTarget returns the target of a reference in the current scope.
func (b *bundler) dynamicTarget(keyword string, ref, target *node) *node {
	name := target.get("$dynamicAnchor").str()
	switch {
	case b.scope == nil:
	case keyword == "$dynamicRef" && name != "" && strings.HasSuffix(ref.text, "#"+name):
		return first(b.scope.anchors[name], target)
	case keyword == "$recursiveRef" && target.get("$recursiveAnchor").isTrue():
		return first(b.scope.anchors[""], target)
	}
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
