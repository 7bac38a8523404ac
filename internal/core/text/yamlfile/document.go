// Package yamlfile is the only reader of YAML, and refuses input past its limits before it
// builds it. For configuration files in YAML or JSON, it collects every problem with its
// line, and its messages quote no values.
package yamlfile

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"go.yaml.in/yaml/v3"

	"github.com/surehook/surehook/internal/core/text/usertext"
)

// Problem is one fault of a file.
type Problem struct {
	Line    int    // 0: of the file as a whole
	Path    string // subscribers[0].retry.max_attempts
	Message string // never a value that may be secret
}

func (p Problem) Error() string {
	text := p.Message
	if p.Path != "" {
		text = p.Path + ": " + text
	}
	if p.Line > 0 {
		text = fmt.Sprintf("line %d: %s", p.Line, text)
	}
	return text
}

// Problems is everything that is wrong with a file.
type Problems struct {
	File string
	List []Problem

	Files []string // read before the problems were found
}

func (p *Problems) Error() string {
	var b strings.Builder
	fmt.Fprintf(&b, "%s is invalid:", p.File)
	for _, x := range p.List {
		b.WriteString("\n  " + x.Error())
	}
	return b.String()
}

// SortByLine orders problems as they appear in the file.
func SortByLine(list []Problem) {
	slices.SortStableFunc(list, func(a, b Problem) int { return cmp.Compare(a.Line, b.Line) })
}

// Parse returns the root of a document, which is not given if the document is empty.
// A path that ends in .json requires JSON. The error is *Problems.
func Parse(path string, text []byte) (Value, error) { return ParseWithin(path, text, Small) }

// ParseWithin is Parse with other limits.
func ParseWithin(path string, text []byte, limits Limits) (Value, error) {
	root, bad := parseDocument(path, text, limits)
	if bad != nil {
		return Value{}, &Problems{File: path, List: []Problem{*bad}}
	}
	return place(&decoder{}, root, ""), nil
}

// DecodeYAML returns the root of a text's only document that has content, or nil. It is for
// callers that give the nodes their own meaning, and may follow aliases without a limit.
func DecodeYAML(text []byte, limits Limits) (*yaml.Node, *Problem) {
	return decode(text, limits, parseYAML)
}

// parseDocument reads a document into nodes that know their lines. JSON has its own
// reader: YAML's trips over tabs.
func parseDocument(path string, text []byte, limits Limits) (*yaml.Node, *Problem) {
	return decode(text, limits, func(text []byte) (*yaml.Node, *Problem) {
		if strings.EqualFold(filepath.Ext(path), ".json") || json.Valid(text) {
			return parseJSON(text)
		}
		return parseYAML(text)
	})
}

func decode(text []byte, limits Limits, parse func([]byte) (*yaml.Node, *Problem)) (*yaml.Node, *Problem) {
	if bad := measure(bytes.NewReader(text), limits); bad != nil {
		return nil, bad
	}
	text, err := usertext.Decode(text)
	if err != nil {
		return nil, &Problem{Message: err.Error()}
	}
	if usertext.EncodingOf(text).Wide() { // the library would decode text that was not measured
		return nil, &Problem{Message: "mixes encodings; save it as UTF-8"}
	}
	root, bad := parse(text)
	if root == nil {
		return nil, bad
	}
	if n := below(root, limits.Depth); n != nil {
		return nil, &Problem{Line: n.Line, Message: limits.tooDeep()}
	}
	return root, nil
}

func parseYAML(text []byte) (root *yaml.Node, bad *Problem) {
	for d := yaml.NewDecoder(bytes.NewReader(text)); ; {
		var doc yaml.Node
		switch err := d.Decode(&doc); {
		case errors.Is(err, io.EOF):
			return root, nil
		case err != nil:
			return nil, syntax(err)
		case len(doc.Content) == 0, doc.Content[0].Tag == "!!null":
		case root != nil:
			return nil, &Problem{Line: doc.Line, Message: secondDocument}
		default:
			root = doc.Content[0]
		}
	}
}

// CommentedValues warns about fields whose value looks cut short by an unquoted #.
func CommentedValues(n *yaml.Node) (warnings []Problem) {
	for i, child := range n.Content {
		warnings = append(warnings, CommentedValues(child)...)
		if n.Kind != yaml.MappingNode || i%2 == 0 || child.Kind != yaml.ScalarNode || child.Style != 0 {
			continue
		}
		key := n.Content[i-1]
		if comment := key.LineComment + child.LineComment; comment != "" && (child.Value == "" || !strings.HasPrefix(comment, "# ")) {
			warnings = append(warnings, Problem{Line: key.Line, Path: key.Value, Message: "ends at #, which starts a YAML comment; if that is part of the value, put the value in quotes"})
		}
	}
	return warnings
}

// below returns a node inside more than depth collections, or nil. It finds the levels that
// the meter does not count, such as the mapping in [a: b].
func below(n *yaml.Node, depth int) *yaml.Node {
	if depth < 0 {
		return n
	}
	for _, child := range cmp.Or(n.Alias, n).Content {
		if deep := below(child, depth-1); deep != nil {
			return deep
		}
	}
	return nil
}

const maxSyntaxError = 200 // bytes

var errorLine = regexp.MustCompile(`^yaml: line (\d+): `)

// syntax keeps the library's words, which name no values but anchors and tags.
func syntax(err error) *Problem {
	text := err.Error()
	text = strings.ToValidUTF8(text[:min(len(text), maxSyntaxError)], "")
	line := 0
	if m := errorLine.FindStringSubmatch(text); m != nil {
		line, _ = strconv.Atoi(m[1])
		text = text[len(m[0]):]
	}
	text = strings.TrimPrefix(text, "yaml: ")
	if advice := syntaxAdvice(text); advice != "" {
		text += "; " + advice
		line = max(line, 1) // the library omits the number of the first line
	}
	return &Problem{Line: line, Message: "is not valid YAML: " + text}
}

// syntaxAdvice returns the usual causes of the library's least helpful messages.
func syntaxAdvice(message string) string {
	switch message {
	case "found character that cannot start any token":
		return "indent with spaces instead of tabs, and remove any ``` lines"
	case "mapping values are not allowed in this context":
		return `check the indentation, put a plain space after each field's colon, and quote a value that contains ": "`
	}
	return ""
}

// parseJSON makes the same nodes of a JSON document.
func parseJSON(text []byte) (*yaml.Node, *Problem) {
	counted, lines := 0, 1
	line := func(offset int64) int { // offsets only grow
		end := max(counted, min(int(offset), len(text)))
		lines += bytes.Count(text[counted:end], []byte("\n"))
		counted = end
		return lines
	}
	var whole json.RawMessage
	if err := json.Unmarshal(text, &whole); err != nil {
		at := int64(len(text))
		if e, ok := errors.AsType[*json.SyntaxError](err); ok {
			at = e.Offset
		}
		return nil, &Problem{Line: line(at), Message: "is not valid JSON: " + err.Error()}
	}
	d := json.NewDecoder(bytes.NewReader(text))
	d.UseNumber()
	token := func() (json.Token, int, error) {
		t, err := d.Token()
		return t, line(d.InputOffset()), err
	}
	n, err := jsonNode(token, d.More)
	if err != nil {
		return nil, &Problem{Line: line(d.InputOffset()), Message: "is not a valid document: " + err.Error()}
	}
	return n, nil
}

func jsonNode(token func() (json.Token, int, error), more func() bool) (*yaml.Node, error) {
	t, line, err := token()
	if err != nil {
		return nil, err
	}
	n := &yaml.Node{Kind: yaml.ScalarNode, Line: line}
	switch v := t.(type) {
	case json.Delim:
		n.Kind, n.Tag = yaml.SequenceNode, "!!seq"
		if v == '{' {
			n.Kind, n.Tag = yaml.MappingNode, "!!map"
		}
		for more() {
			c, err := jsonNode(token, more)
			if err != nil {
				return nil, err
			}
			n.Content = append(n.Content, c)
		}
		_, _, err = token()
		return n, err
	case string:
		n.Tag, n.Value = "!!str", v
	case json.Number:
		n.Tag, n.Value = "!!float", v.String()
		if _, err := v.Int64(); err == nil {
			n.Tag = "!!int"
		}
	case bool:
		n.Tag, n.Value = "!!bool", strconv.FormatBool(v)
	default:
		n.Tag = "!!null"
	}
	return n, nil
}
