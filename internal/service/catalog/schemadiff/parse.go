package schemadiff

import "github.com/surehook/surehook/internal/core/schema/apidoc"

// maxNodes limits the subschemas of one schema, of about 250 bytes each. It is well above the limit for storing one.
const maxNodes = 200_000

type value = apidoc.Node

// parser turns a normalized schema into a graph of nodes.
type parser struct {
	schema *apidoc.Normalized
	nodes  map[*value]*node
	unread []*value
}

// parse returns the root of a schema, or false if it is malformed or exceeds a limit.
func parse(schema []byte) (*node, bool) {
	if isAbsent(schema) {
		return &node{types: anyType}, true
	}
	p := &parser{schema: apidoc.Normalize(schema), nodes: map[*value]*node{}}
	root := p.node(p.schema.Root)
	for len(p.unread) > 0 { // reading one can add more
		if !p.schema.Exact || len(p.nodes) > maxNodes {
			return nil, false
		}
		v := p.unread[0]
		p.unread = p.unread[1:]
		reader{parser: p, n: p.nodes[v], keywords: v}.read()
	}
	aliases := aliases{}
	for _, n := range p.nodes {
		n.replaceChildren(aliases.target)
	}
	return aliases.target(root), true
}

// node returns the node of a subschema, which may still be unread. An absent subschema accepts anything.
func (p *parser) node(v *value) *node {
	if p.nodes[v] == nil {
		p.nodes[v] = &node{types: anyType}
		p.unread = append(p.unread, v)
	}
	return p.nodes[v]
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
