package apidoc

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"regexp"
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
			return p.fromYAML(root, 1)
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

// fromYAML expands aliases. One that contains itself ends at the depth limit.
func (p *parser) fromYAML(y *yaml.Node, depth int) (*node, error) {
	if y.Kind == yaml.AliasNode {
		y = y.Alias
	}
	if err := p.count(len(y.Value), depth); err != nil {
		return nil, yamlFault(y, err)
	}
	n := &node{line: int32(y.Line)} //nolint:gosec // below MaxBytes
	switch y.Kind {
	case yaml.MappingNode:
		n.kind = kindObject
		return n, p.yamlMembers(n, y, depth)
	case yaml.SequenceNode:
		n.kind = kindArray
		n.members = make([]member, 0, len(y.Content))
		for _, item := range y.Content {
			child, err := p.fromYAML(item, depth+1)
			if err != nil {
				return nil, err
			}
			p.attach(n, "", child)
		}
	default:
		n.kind, n.text = yamlScalar(y)
	}
	return n, nil
}

func (p *parser) yamlMembers(n *node, y *yaml.Node, depth int) error {
	n.members = make([]member, 0, len(y.Content)/2)
	var merged []*node
	for i := 0; i < len(y.Content); i += 2 {
		key := y.Content[i]
		if key.Kind == yaml.AliasNode {
			key = key.Alias
		}
		if key.Kind != yaml.ScalarNode {
			return yamlFault(key, errors.New("a key must be a string; put text such as {{name}} in quotes"))
		}
		p.textBytes += len(key.Value)
		child, err := p.fromYAML(y.Content[i+1], depth+1)
		if err != nil {
			return err
		}
		child.line = int32(key.Line) //nolint:gosec // below MaxBytes
		switch {
		case key.Tag != "!!merge":
			p.attach(n, key.Value, child)
		case child.kind == kindArray:
			for _, item := range child.all() {
				merged = append(merged, item)
			}
		default:
			merged = append(merged, child)
		}
	}
	return p.merge(n, y, merged)
}

// merge applies the << key: a mapping's own keys win, and then the earlier source.
func (p *parser) merge(n *node, y *yaml.Node, sources []*node) error {
	for _, source := range sources {
		if source.kind != kindObject {
			return yamlFault(y, errors.New("<< must merge a mapping or a list of mappings"))
		}
		p.values += source.len() // each merge of a merge moves them again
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
	if !strings.Contains("+-.0123456789", s[:1]) {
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
