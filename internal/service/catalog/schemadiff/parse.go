package schemadiff

import (
	"net/url"
	"strings"

	"github.com/tidwall/gjson"

	"github.com/surehook/surehook/internal/core/rawjson"
)

// Limits of one schema. They are well above the limits for storing one.
const (
	maxDepth = 256     // levels of JSON; each level scans its content once
	maxNodes = 200_000 // subschemas, of about 250 bytes each
	maxURL   = 2048    // bytes of an $id, which every relative reference copies
)

// The drafts, in an order that can be compared.
const (
	draft4    = 4
	draft6    = 6
	draft7    = 7
	draft2019 = 2019
	draft2020 = 2020
)

var draftsByURL = map[string]int{"/draft-04/": draft4, "/draft-06/": draft6, "/draft-07/": draft7, "/2019-09/": draft2019}

// resource is a document, or a subschema with its own $id.
type resource struct {
	url     *url.URL
	draft   int
	value   gjson.Result
	anchors map[string]*node
}

// reference is a $ref, $dynamicRef or $recursiveRef that is not resolved yet.
type reference struct {
	from    *node
	in      *resource
	target  string
	dynamic bool
}

// parser turns a document into a graph of nodes. Values are identified by their offset in the document.
type parser struct {
	nodes          map[int]*node
	members        map[int]map[string]gjson.Result // of the values that pointers pass through
	resources      map[string]*resource
	dynamicAnchors map[string][]*node // $recursiveAnchor has the empty name
	references     []reference
	failed         bool
}

// parse returns the root of a schema, or false if it is malformed or exceeds a limit.
func parse(schema []byte) (*node, bool) {
	if isAbsent(schema) {
		return &node{types: anyType}, true
	}
	if !rawjson.Valid(schema, maxDepth) {
		return nil, false
	}
	p := parser{nodes: map[int]*node{}, members: map[int]map[string]gjson.Result{}, dynamicAnchors: map[string][]*node{}}
	document := &resource{url: &url.URL{Scheme: "file", Path: "/schema.json"}, value: gjson.Parse(strings.TrimSpace(string(schema))), anchors: map[string]*node{}}
	document.draft = draftOf(members(document.value), draft2020)
	p.resources = map[string]*resource{document.url.String(): document}
	root := p.node(document.value, document)
	for len(p.references) > 0 { // resolving one can add more
		ref := p.references[0]
		p.references = p.references[1:]
		p.resolve(ref)
	}
	if p.failed {
		return nil, false
	}
	aliases := aliases{}
	for _, n := range p.nodes {
		n.replaceChildren(aliases.target)
	}
	return aliases.target(root), true
}

// aliases maps the nodes that only refer to another node to the end of their chain.
type aliases map[*node]*node

func (a aliases) target(n *node) *node {
	if len(n.all) != 1 || len(n.unions) > 0 || n.hasOwnKeywords() {
		return n
	}
	if a[n] == nil {
		a[n] = n // ends a cycle
		a[n] = a.target(n.all[0])
	}
	return a[n]
}

func draftOf(keywords map[string]gjson.Result, inherited int) int {
	declared := keywords["$schema"].Str
	if declared == "" {
		return inherited
	}
	for part, draft := range draftsByURL {
		if strings.Contains(declared, part) {
			return draft
		}
	}
	return draft2020
}

func (p *parser) node(v gjson.Result, in *resource) *node {
	if n := p.nodes[v.Index]; n != nil {
		return n
	}
	n := &node{types: anyType}
	if len(p.nodes) >= maxNodes {
		p.failed = true
		return n
	}
	p.nodes[v.Index] = n
	switch {
	case v.IsObject():
		p.object(n, v, in)
	case v.Type == gjson.False:
		n.types = 0
	case v.Type != gjson.True:
		p.failed = true
	}
	return n
}

func (p *parser) object(n *node, v gjson.Result, in *resource) {
	keywords := make(map[string]gjson.Result, 8)
	for key, value := range v.ForEach {
		keywords[key.Str] = value
	}
	ref, hasRef := keywords["$ref"]
	onlyRef := hasRef && in.draft < draft2019 // older drafts ignore the keywords beside $ref
	if !onlyRef {
		in = p.identify(n, v, keywords, in)
	}
	if hasRef {
		p.references = append(p.references, reference{from: n, in: in, target: ref.Str})
	}
	r := reader{parser: p, in: in, n: n}
	for _, name := range []string{"$defs", "definitions"} {
		if definitions := keywords[name]; definitions.IsObject() {
			r.definitions(definitions)
		}
	}
	if !onlyRef {
		r.read(keywords)
	}
}

// identify records the $id and anchors of a subschema, and returns the resource that it belongs to.
func (p *parser) identify(n *node, v gjson.Result, keywords map[string]gjson.Result, in *resource) *resource {
	draft := draftOf(keywords, in.draft)
	id := keywords["$id"].Str
	if draft == draft4 {
		id = keywords["id"].Str
	}
	address, anchor, _ := strings.Cut(id, "#")
	if address != "" {
		base, err := in.url.Parse(address)
		if err != nil {
			p.failed = true
			return in
		}
		if len(base.String()) > maxURL {
			p.failed = true
			return in
		}
		in = &resource{url: base, draft: draft, value: v, anchors: map[string]*node{}}
		p.resources[base.String()] = in
	}
	for _, name := range []string{anchor, keywords["$anchor"].Str, keywords["$dynamicAnchor"].Str} {
		if name != "" {
			in.anchors[name] = n
		}
	}
	if name := keywords["$dynamicAnchor"].Str; name != "" || keywords["$recursiveAnchor"].Bool() {
		p.dynamicAnchors[name] = append(p.dynamicAnchors[name], n)
	}
	return in
}

func (p *parser) resolve(ref reference) {
	address, fragment, _ := strings.Cut(ref.target, "#")
	target := p.find(ref.in, address, fragment)
	if target == nil {
		ref.from.opaque = append(ref.from.opaque, &opaque{role: references, text: ref.target})
		return
	}
	candidates := p.dynamicAnchors[fragment]
	if !ref.dynamic || len(candidates) < 2 {
		ref.from.all = append(ref.from.all, target)
		return
	}
	// The target depends on the path by which validation gets here.
	const maxCandidates = 32
	if len(candidates) > maxCandidates {
		p.failed = true
		return
	}
	ref.from.opaque = append(ref.from.opaque, &opaque{role: references, text: "dynamic", subs: append([]*node{target}, candidates...)})
}

var unescapeToken = strings.NewReplacer("~1", "/", "~0", "~")

// find returns the target of a reference, or nil if it is not in the document.
func (p *parser) find(in *resource, address, fragment string) *node {
	if address != "" {
		absolute, err := in.url.Parse(address)
		if err != nil {
			return nil
		}
		in = p.resources[absolute.String()]
	}
	if in == nil {
		return nil
	}
	fragment, err := url.PathUnescape(fragment)
	if err != nil {
		return nil
	}
	tokens := strings.Split(fragment, "/")
	if tokens[0] != "" {
		return in.anchors[fragment]
	}
	v := in.value
	for _, token := range tokens[1:] {
		if p.members[v.Index] == nil {
			p.members[v.Index] = members(v)
		}
		v = p.members[v.Index][unescapeToken.Replace(token)]
		if !v.Exists() {
			return nil
		}
	}
	return p.node(v, in)
}
