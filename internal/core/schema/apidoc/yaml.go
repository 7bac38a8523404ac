package apidoc

import (
	"errors"
	"fmt"
	"regexp"
	"runtime"
	"slices"
	"strconv"
	"strings"

	"go.yaml.in/yaml/v4"

	"github.com/surehook/surehook/internal/core/text/yamlfile"
)

func (p *parser) parseYAML(data []byte) (*node, error) {
	root, bad := yamlfile.DecodeYAML(data, yamlfile.Large)
	if bad != nil {
		return nil, bad
	}
	if root == nil {
		return nil, errEmpty
	}
	c := yamlConverter{parser: p}
	return c.convert(root, false)
}

func yamlFault(y *yaml.Node, err error) error {
	return fmt.Errorf("line %d, column %d: %w", y.Line, y.Column, err)
}

func unalias(y *yaml.Node) *yaml.Node {
	if y.Kind == yaml.AliasNode {
		return y.Alias
	}
	return y
}

// collectEvery is the number of converted values after which the library's nodes are collected.
// Waiting for the collector's own schedule would let both trees of a large document be resident.
const collectEvery = 200_000

// yamlConverter expands aliases, and releases the library's nodes as it goes.
type yamlConverter struct {
	*parser
	converted int
}

// convert keeps the children of y if it is anchored, or lies inside an anchored node.
func (c *yamlConverter) convert(y *yaml.Node, anchored bool) (n *node, err error) {
	y = unalias(y)
	anchored = anchored || y.Anchor != ""
	if err := c.count(len(y.Value)); err != nil {
		return nil, yamlFault(y, err)
	}
	c.converted++
	if c.converted%collectEvery == 0 {
		runtime.GC()
	}
	n = &node{line: int32(y.Line)}
	switch y.Kind {
	case yaml.MappingNode:
		n.kind = kindObject
		err = c.members(n, y, anchored)
	case yaml.SequenceNode:
		n.kind = kindArray
		err = c.items(n, y, anchored)
	default:
		n.kind, n.text = yamlScalar(y)
	}
	return n, err
}

func (c *yamlConverter) items(n *node, y *yaml.Node, anchored bool) error {
	n.members = make([]member, 0, len(y.Content))
	for i, item := range y.Content {
		child, err := c.convert(item, anchored)
		if err != nil {
			return err
		}
		c.attach(n, "", child)
		if !anchored {
			y.Content[i] = nil
		}
	}
	return nil
}

func (c *yamlConverter) members(n *node, y *yaml.Node, anchored bool) error {
	n.members = make([]member, 0, len(y.Content)/2)
	var merged []*node
	for pair := range slices.Chunk(y.Content, 2) {
		key := unalias(pair[0])
		if key.Kind != yaml.ScalarNode {
			return yamlFault(key, errors.New("a key must be a string; put text such as {{name}} in quotes"))
		}
		c.textBytes += len(key.Value)
		child, err := c.convert(pair[1], anchored)
		if err != nil {
			return err
		}
		child.line = int32(key.Line)
		switch {
		case key.Tag != "!!merge":
			c.attach(n, key.Value, child)
		case child.kind == kindArray:
			for _, item := range child.all() {
				merged = append(merged, item)
			}
		default:
			merged = append(merged, child)
		}
		if !anchored {
			clear(pair)
		}
	}
	return c.merge(n, y, merged)
}

// merge applies the << key: a mapping's own keys win, and then the earlier source.
func (p *parser) merge(n *node, y *yaml.Node, sources []*node) error {
	for _, source := range sources {
		if source.kind != kindObject {
			return yamlFault(y, errors.New("<< must merge a mapping or a list of mappings"))
		}
		p.values += source.len() // each merge of a merge moves them again
		if err := p.count(0); err != nil {
			return yamlFault(y, err)
		}
		for key, value := range source.all() {
			if !n.has(key) {
				p.attach(n, key, value)
			}
		}
	}
	return nil
}

var yamlNumber = regexp.MustCompile(`^\+?(-?)(0|[1-9][0-9]*)?(?:\.([0-9]*))?([eE][-+]?[0-9]+)?$`)

// yamlScalar follows YAML 1.2, as OpenAPI and AsyncAPI do: dates, "yes" and "no" are strings.
// So are digits with a leading zero, such as a postal code, and numbers that JSON lacks.
func yamlScalar(y *yaml.Node) (kind, string) {
	tagged := y.Style&yaml.TaggedStyle != 0
	switch {
	case tagged && y.Tag == "!!str", !tagged && y.Style != 0:
		return kindString, y.Value
	}
	switch y.Value {
	case "", "~", "null", "Null", "NULL":
		return kindNull, ""
	case "true", "True", "TRUE", "false", "False", "FALSE":
		return kindBool, strings.ToLower(y.Value)
	}
	if number, ok := jsonNumber(y.Value); ok {
		return kindNumber, number
	}
	return kindString, y.Value
}

func jsonNumber(s string) (string, bool) {
	if !strings.ContainsAny(s[:1], "+-.0123456789") {
		return "", false
	}
	if strings.HasPrefix(s, "0x") || strings.HasPrefix(s, "0o") {
		n, err := strconv.ParseUint(s, 0, 64)
		return strconv.FormatUint(n, 10), err == nil
	}
	parts := yamlNumber.FindStringSubmatch(s)
	if parts == nil {
		return "", false
	}
	sign, whole, fraction, exponent := parts[1], parts[2], parts[3], parts[4]
	if whole+fraction == "" {
		return "", false
	}
	if whole == "" {
		whole = "0"
	}
	if fraction != "" {
		fraction = "." + fraction
	}
	return sign + whole + fraction + exponent, true
}
