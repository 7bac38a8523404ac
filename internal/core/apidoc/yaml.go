package apidoc

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"regexp"
	"runtime"
	"slices"
	"strconv"
	"strings"

	"go.yaml.in/yaml/v3"
)

// maxYAMLNodes bounds the memory of the YAML library, which builds the whole document, with
// about 170 bytes for each key and value, before it returns any of it.
const maxYAMLNodes = 2_000_000

var errYAMLSize = fmt.Errorf("the document exceeds the limit of about %d keys and values for YAML; convert it to JSON", maxYAMLNodes)

func (p *parser) parseYAML(data []byte) (*node, error) {
	if estimateYAMLNodes(data) > maxYAMLNodes {
		return nil, errYAMLSize
	}
	var root *yaml.Node
	decoder := yaml.NewDecoder(bytes.NewReader(data))
	for {
		var document yaml.Node
		err := decoder.Decode(&document)
		switch {
		case errors.Is(err, io.EOF) && root == nil:
			return nil, errEmpty
		case errors.Is(err, io.EOF):
			return p.convertYAML(root)
		case err != nil:
			return nil, yamlError(err)
		case len(document.Content) == 0, document.Content[0].Tag == "!!null":
		case root != nil:
			return nil, fmt.Errorf("line %d: a second YAML document starts here; use one file for each", document.Line)
		default:
			root = document.Content[0]
		}
	}
}

// estimateYAMLNodes counts the indicators that can introduce nodes, also inside strings.
func estimateYAMLNodes(data []byte) (nodes int) {
	keyless := false // no colon since the start of a flow entry, which may still be a key and a null
	for i, c := range data {
		endsToken := i+1 == len(data) || data[i+1] <= ' ' || data[i+1] >= 0x80
		switch {
		case c == ',', c == '[', c == '{':
			nodes += 2
			keyless = true
		case c == ':' && keyless:
			nodes++ // in a list, the pair is a mapping of its own
			keyless = false
		case c == ':' && endsToken, c == '?' && endsToken:
			nodes += 2
		case c == '-' && endsToken:
			nodes++
		}
	}
	return nodes
}

var yamlErrorText = regexp.MustCompile(`(?s)^(?:yaml: )?(line \d+: )?(.*)$`)

func yamlError(err error) error {
	parts := yamlErrorText.FindStringSubmatch(err.Error())
	if strings.Contains(parts[2], "exceeded max depth") {
		return errTooDeep
	}
	return fmt.Errorf("%sinvalid YAML: %s", parts[1], clip(parts[2], maxQuoted))
}

func yamlFault(y *yaml.Node, err error) error {
	return fmt.Errorf("line %d, column %d: %w", y.Line, y.Column, err)
}

func (p *parser) convertYAML(root *yaml.Node) (*node, error) {
	if err := p.measureYAML(root, 1); err != nil {
		return nil, err
	}
	c := yamlConverter{parser: p}
	return c.convert(root, false)
}

// measureYAML applies the limits before aliases take any memory. An alias that contains itself
// ends at the depth limit.
func (p *parser) measureYAML(y *yaml.Node, depth int) error {
	y = unalias(y)
	if err := p.count(len(y.Value), depth); err != nil {
		return yamlFault(y, err)
	}
	for i, child := range y.Content {
		if y.Kind == yaml.MappingNode && i%2 == 0 {
			p.textBytes += len(unalias(child).Value)
		} else if err := p.measureYAML(child, depth+1); err != nil {
			return err
		}
	}
	return nil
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
		if err := p.count(0, 0); err != nil {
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
