package apidoc

import (
	"errors"
	"fmt"
	"io/fs"
	"net/url"
	"path"
	"path/filepath"
	"strings"
)

// Limits of references, far above those of real documents.
const (
	maxReferenceChain = 64   // references that lead directly to another
	maxURIBytes       = 4096 // of a reference or an $id
)

// anchor is a name inside a schema resource, which is a file or a schema with an $id.
type anchor struct {
	resource *node
	name     string
}

// references is the index that resolves references between documents.
type references struct {
	uris     map[*node]*url.URL // of each resource; a relative $id counts from the root directory
	byURI    map[string][]*node
	resolved map[*node]resolution // by the reference's string
	scanned  bool                 // all files below the root are indexed

	stored           bool               // the documents are indexed as the validator reads them
	dynamic          map[*node][]string // the dynamic anchors of each resource; $recursiveAnchor has the empty name
	ambiguous        bool               // two schemas have the same ID or anchor
	unevaluatedItems bool               // some schema has this keyword
}

type resolution struct {
	target *node
	err    error
}

func newReferences() references {
	return references{uris: map[*node]*url.URL{}, byURI: map[string][]*node{}, resolved: map[*node]resolution{}, dynamic: map[*node][]string{}}
}

func (f *files) indexDocument(doc *document) {
	doc.refs = nil
	doc.ids = map[string]*node{}
	doc.anchors = map[anchor]*node{}
	f.uris[doc.root] = &url.URL{Path: "/" + doc.path}
	if f.stored {
		doc.ids["/schema.json"] = doc.root // the validator's name for it
	}
	f.indexValue(doc, doc.root, doc.root, dialect{draft: draft2020, stored: f.stored})
}

// indexValue records identifiers and references. It visits everything except keywords that
// hold data, because schemas can stand anywhere in an API description.
func (f *files) indexValue(doc *document, n, resource *node, d dialect) {
	if d.changesAt(n) {
		d = d.declared(n.get("$schema").text)
	}
	if id := d.id(n); id != "" {
		resource = f.indexID(doc, n, resource, id)
	}
	f.indexAnchors(doc, n, resource, d)
	f.unevaluatedItems = f.unevaluatedItems || n.has("unevaluatedItems")
	if n.get("$ref").is(kindString) {
		doc.refs = append(doc.refs, n)
	}
	for key, child := range n.all() {
		switch shape := keywords[key]; {
		case !child.isContainer(), shape == anyValue, shape == valueList:
		case shape == schemaMap, shape == definitionMap, key == "schemas":
			for _, schema := range child.all() {
				f.indexValue(doc, schema, resource, d)
			}
		default:
			f.indexValue(doc, child, resource, d)
		}
	}
}

func (r *references) indexAnchors(doc *document, n, resource *node, d dialect) {
	for _, keyword := range []string{"$anchor", "$dynamicAnchor", "$recursiveAnchor"} {
		switch name := n.get(keyword); {
		case name == nil, d.stored && d.ignores(n, keyword):
		case name.isTrue() && n == resource:
			r.dynamic[resource] = append(r.dynamic[resource], "")
		case name.is(kindString):
			r.addAnchor(doc, anchor{resource, name.text}, n)
			if keyword == "$dynamicAnchor" {
				r.dynamic[resource] = append(r.dynamic[resource], name.text)
			}
		}
	}
}

func (r *references) addAnchor(doc *document, a anchor, n *node) {
	r.ambiguous = r.ambiguous || first(doc.anchors[a], n) != n
	doc.anchors[a] = n
}

// indexID returns the resource that n belongs to, which is n if the ID is more than an anchor.
func (f *files) indexID(doc *document, n, resource *node, id string) *node {
	address, name, _ := strings.Cut(id, "#")
	base := f.uris[resource]
	if n == doc.root {
		base = &url.URL{Path: "/"}
	}
	if uri := resolveURI(base, address); uri != nil {
		resource = n
		f.uris[n] = uri
		f.ambiguous = f.ambiguous || first(doc.ids[uri.String()], n) != n
		doc.ids[uri.String()] = n
		f.byURI[uri.String()] = append(f.byURI[uri.String()], n)
	}
	if name != "" && name[0] != '/' { // generators write pointers here, which are not anchors
		f.addAnchor(doc, anchor{resource, unescape(name)}, n)
	}
	return resource
}

// resolveURI returns nil if the address is empty, malformed or too long.
func resolveURI(base *url.URL, address string) *url.URL {
	if address == "" || len(address)+len(base.Path) > maxURIBytes {
		return nil
	}
	relative, err := url.Parse(address)
	if err != nil {
		return nil
	}
	return base.ResolveReference(relative)
}

// resourceOf returns nil for a node that was not parsed.
func (f *files) resourceOf(n *node) *node {
	for n != nil && f.uris[n] == nil {
		n = n.parent
	}
	return n
}

// follow returns the value that n stands for, if it is a reference, and otherwise n.
func (f *files) follow(n *node) (*node, error) {
	return f.followWhile(n, func(n *node) bool { return n.get("$ref").is(kindString) })
}

// followText is follow for a description, which may be in a Markdown file. It returns n, with a
// warning, if the reference is broken.
func (f *files) followText(n *node) *node {
	target, err := f.follow(n)
	if err != nil {
		f.warn(err.Error())
		return n
	}
	return target
}

func (f *files) followWhile(start *node, isReference func(*node) bool) (n *node, err error) {
	n = start
	for range maxReferenceChain {
		if !isReference(n) {
			return n, nil
		}
		if n, err = f.resolve(n.get("$ref")); err != nil {
			return nil, err
		}
	}
	return nil, f.errorf(start, "the references form a loop, or a chain of more than %d", maxReferenceChain)
}

// resolve returns the target of a reference, given as its string in a parsed document.
func (f *files) resolve(ref *node) (*node, error) {
	r, ok := f.resolved[ref]
	if !ok {
		r.target, r.err = f.lookUp(ref)
		f.resolved[ref] = r
	}
	return r.target, r.err
}

func (f *files) lookUp(ref *node) (*node, error) {
	if len(ref.text) > maxURIBytes {
		return nil, f.errorf(ref, "the reference is longer than %d bytes", maxURIBytes)
	}
	address, fragment, _ := strings.Cut(ref.text, "#")
	resource, err := f.findResource(ref, address)
	if err != nil {
		return nil, f.errorf(ref, "cannot follow the reference %s: %w", quote(ref.text), err)
	}
	target := f.findFragment(resource, unescape(fragment))
	if target == nil {
		target = f.findFragment(resource, fragment) // a literal percent sign
	}
	if target == nil && address == "" {
		target = findEnclosing(ref, unescape(fragment))
	}
	if target == nil {
		return nil, f.errorf(ref, "cannot follow the reference %s: there is no such place", quote(ref.text))
	}
	return target, nil
}

func unescape(s string) string {
	if decoded, err := url.PathUnescape(s); err == nil {
		return decoded
	}
	return s
}

func (f *files) findFragment(resource *node, fragment string) *node {
	switch {
	case fragment == "":
		return resource
	case fragment[0] == '/':
		return resource.get(splitPointer(fragment)...)
	}
	return f.documentOf(resource).anchors[anchor{resource, fragment}]
}

// findEnclosing resolves a pointer that counts from another place than the specifications
// say: from a schema that was pasted into a document with its $defs, or from the document
// although a schema in between has an $id.
func findEnclosing(ref *node, pointer string) *node {
	tokens := splitPointer(pointer)
	if len(tokens) < 2 {
		return nil
	}
	for n := ref.parent; n != nil; n = n.parent {
		if n.parent != nil && keywords[tokens[0]] != definitionMap {
			continue
		}
		if target := n.get(tokens...); target != nil {
			return target
		}
	}
	return nil
}

var errExternal = errors.New("it leaves the document, and no file or URL is fetched; bundle the document first")

// findResource returns the file or embedded schema at an address. It tries IDs and paths in
// turn, since real folders use paths from the file, paths from the root, and URLs as IDs.
func (f *files) findResource(ref *node, address string) (*node, error) {
	from := f.resourceOf(ref)
	if address == "" {
		return from, nil
	}
	doc := f.documentOf(from)
	address = strings.ReplaceAll(address, `\`, "/")
	if relative := strings.TrimPrefix(address, "file://"); !strings.HasPrefix(relative, "/") { // a habit of Python's validators
		address = relative
	}
	uri := resolveURI(f.uris[from], address)
	if uri == nil {
		return nil, errors.New("it is not a valid URI")
	}
	if resource := doc.ids[uri.String()]; resource != nil {
		return resource, nil
	}
	if f.root == nil {
		return nil, errExternal
	}
	if known := f.byURI[uri.String()]; len(known) == 1 && uri.IsAbs() {
		return known[0], nil
	}
	missing := errors.New("URLs are never fetched; save the schema below the root directory with this URL as its $id")
	if !strings.Contains(address, ":") {
		resource, err := f.loadRoot(path.Join(path.Dir(doc.path), unescape(address)))
		if !errors.Is(err, fs.ErrNotExist) {
			return resource, err
		}
		missing = err
	}
	return f.findByID(uri, missing)
}

func (f *files) loadRoot(name string) (*node, error) {
	if !filepath.IsLocal(filepath.FromSlash(name)) {
		return nil, fmt.Errorf("the file is outside the root directory %s; set --root to a directory that contains it", f.rootLabel)
	}
	doc, err := f.load(name)
	if err != nil {
		return nil, err
	}
	return doc.root, nil
}

// findByID returns the schema with an ID from any file below the root, or else the error missing.
func (f *files) findByID(uri *url.URL, missing error) (*node, error) {
	if !uri.IsAbs() && uri.Host == "" {
		resource, err := f.loadRoot(strings.TrimPrefix(uri.Path, "/"))
		if !errors.Is(err, fs.ErrNotExist) {
			return resource, err
		}
	}
	if f.byURI[uri.String()] == nil {
		f.scan()
	}
	switch known := f.byURI[uri.String()]; len(known) {
	case 0:
		return nil, missing
	case 1:
		return known[0], nil
	default:
		return nil, fmt.Errorf("both %s and %s have this $id", f.place(known[0]), f.place(known[1]))
	}
}

// scan indexes all files below the root. They may have nothing to do with the import, so it
// ignores their faults.
func (f *files) scan() {
	if f.scanned {
		return
	}
	f.scanned = true
	warnings := f.warnings
	names, _ := f.list(".")
	for _, name := range names {
		_, _ = f.load(name)
	}
	f.warnings = warnings
}
