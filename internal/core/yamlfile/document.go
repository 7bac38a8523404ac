// Package yamlfile reads configuration files in YAML or JSON. It collects every problem
// with its line, and its messages quote no values.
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

	"github.com/surehook/surehook/internal/core/usertext"
)

// Problem is one fault of a file.
type Problem struct {
	Line    int    // 0: of the file as a whole
	Path    string // subscribers[0].retry.max_attempts
	Message string // never a value that may be secret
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
		b.WriteString("\n  ")
		if x.Line > 0 {
			fmt.Fprintf(&b, "line %d: ", x.Line)
		}
		if x.Path != "" {
			b.WriteString(x.Path + ": ")
		}
		b.WriteString(x.Message)
	}
	return b.String()
}

// Limits bound a document.
type Limits struct {
	Values int // aliases are counted each time
	Depth  int
}

var defaultLimits = Limits{Values: 500_000, Depth: 64}

// SortByLine orders problems as they appear in the file.
func SortByLine(list []Problem) {
	slices.SortStableFunc(list, func(a, b Problem) int { return cmp.Compare(a.Line, b.Line) })
}

// Parse returns the root of a document, which is not given if the document is empty.
// A path that ends in .json requires JSON. The error is *Problems.
func Parse(path string, text []byte) (Value, error) { return ParseWithin(path, text, defaultLimits) }

// ParseWithin is Parse with other limits.
func ParseWithin(path string, text []byte, limits Limits) (Value, error) {
	root, bad := parseDocument(path, text, limits)
	if bad != nil {
		return Value{}, &Problems{File: path, List: []Problem{*bad}}
	}
	return place(&decoder{}, root, ""), nil
}

// parseDocument reads a document into nodes that know their lines. JSON has its own
// reader: YAML's trips over tabs.
func parseDocument(path string, text []byte, limits Limits) (*yaml.Node, *Problem) {
	text, err := usertext.Decode(text)
	if err != nil {
		return nil, &Problem{Message: err.Error()}
	}
	if strings.EqualFold(filepath.Ext(path), ".json") || json.Valid(text) {
		return parseJSON(text, limits)
	}
	var doc yaml.Node
	d := yaml.NewDecoder(bytes.NewReader(text))
	switch err := d.Decode(&doc); {
	case errors.Is(err, io.EOF):
		return nil, nil
	case err != nil:
		return nil, syntax(err)
	}
	if !atEnd(d) {
		return nil, &Problem{Message: "contains more than one document, or invalid text after the first"}
	}
	if len(doc.Content) == 0 {
		return nil, nil
	}
	root := doc.Content[0]
	if n := limits.Values; !bounded(root, &n, limits.Depth) {
		return nil, &Problem{Message: fmt.Sprintf("is too large or nests too deeply (%d values, %d levels)", limits.Values, limits.Depth)}
	}
	return root, nil
}

// atEnd reports whether only empty documents remain, as after a closing --- line.
func atEnd(d *yaml.Decoder) bool {
	for {
		var doc yaml.Node
		if err := d.Decode(&doc); err != nil || len(doc.Content) > 0 && doc.Content[0].Tag != "!!null" {
			return errors.Is(err, io.EOF)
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

// bounded tells whether a document stays in bounds however often its aliases
// repeat parts of it.
func bounded(n *yaml.Node, left *int, depth int) bool {
	if *left--; *left < 0 || depth == 0 {
		return false
	}
	if n.Kind == yaml.AliasNode {
		return bounded(n.Alias, left, depth-1)
	}
	return !slices.ContainsFunc(n.Content, func(c *yaml.Node) bool { return !bounded(c, left, depth-1) })
}

var errorLine = regexp.MustCompile(`^yaml: line (\d+): `)

// syntax keeps the library's words, which name no values but anchors and tags.
func syntax(err error) *Problem {
	text := err.Error()
	if m := errorLine.FindStringSubmatch(text); m != nil {
		line, _ := strconv.Atoi(m[1])
		return &Problem{Line: line, Message: "is not valid YAML: " + text[len(m[0]):]}
	}
	return &Problem{Message: "is not valid YAML: " + strings.TrimPrefix(text, "yaml: ")}
}

// parseJSON makes the same nodes of a JSON document.
func parseJSON(text []byte, limits Limits) (*yaml.Node, *Problem) {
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
	left := limits.Values
	n, err := jsonNode(token, d.More, &left, limits.Depth)
	if err != nil {
		return nil, &Problem{Line: line(d.InputOffset()), Message: "is not a valid document: " + err.Error()}
	}
	return n, nil
}

func jsonNode(token func() (json.Token, int, error), more func() bool, left *int, depth int) (*yaml.Node, error) {
	t, line, err := token()
	if err != nil {
		return nil, err
	}
	if *left--; *left < 0 || depth == 0 {
		return nil, errors.New("it is too large or nests too deeply")
	}
	n := &yaml.Node{Kind: yaml.ScalarNode, Line: line}
	switch v := t.(type) {
	case json.Delim:
		n.Kind, n.Tag = yaml.SequenceNode, "!!seq"
		if v == '{' {
			n.Kind, n.Tag = yaml.MappingNode, "!!map"
		}
		for more() {
			c, err := jsonNode(token, more, left, depth-1)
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
