// Package yamlfile is the only reader of YAML, and refuses input past its limits.
// For configuration files in YAML or JSON, it collects every problem with its line,
// and its messages quote no values.
package yamlfile

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"slices"
	"strings"
	"unicode/utf8"

	"go.yaml.in/yaml/v4"
	"go.yaml.in/yaml/v4/plugin/loaderlimits"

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
	text, bad := decodeText(text)
	if bad != nil {
		return nil, bad
	}
	return parseYAML(text, limits)
}

// parseDocument reads a document into nodes that know their lines. JSON has its own
// reader: YAML's trips over tabs.
func parseDocument(path string, text []byte, limits Limits) (*yaml.Node, *Problem) {
	text, bad := decodeText(text)
	if bad != nil {
		return nil, bad
	}
	if strings.EqualFold(filepath.Ext(path), ".json") || json.Valid(text) {
		return parseJSON(text, limits)
	}
	return parseYAML(text, limits)
}

// decodeText returns valid UTF-8. Otherwise the JSON reader would replace bytes, and
// the YAML library could decode text that checkText has not seen.
func decodeText(raw []byte) ([]byte, *Problem) {
	text, err := usertext.Decode(raw)
	if err != nil {
		return nil, &Problem{Message: err.Error()}
	}
	number := 0
	for line := range bytes.Lines(text) {
		number++
		if !utf8.Valid(line) {
			return nil, &Problem{Line: number, Message: "is not UTF-8, or mixes encodings; save it as UTF-8"}
		}
	}
	return text, nil
}

func parseYAML(text []byte, limits Limits) (root *yaml.Node, bad *Problem) {
	if bad := limits.checkText(text); bad != nil {
		return nil, bad
	}
	in := &guardedText{text: bytes.NewReader(text), limits: limits}
	loader, err := yaml.NewLoader(in, yaml.WithPlugin(loaderlimits.New(loaderlimits.DepthFunc(in.checkDepth))))
	for err == nil {
		var doc yaml.Node
		switch err = loader.Load(&doc); {
		case err != nil, len(doc.Content) == 0, doc.Content[0].Tag == "!!null":
		case root != nil:
			return nil, &Problem{Line: doc.Line, Message: "a second YAML document starts here; remove the --- line, or use one file for each"}
		default:
			root = doc.Content[0]
		}
	}
	if !errors.Is(err, io.EOF) {
		bad = in.explain(err)
		bad.Line = min(bad.Line, lastLine(text)) // the library puts the end of the text on a further line
		return nil, bad
	}
	if root == nil {
		return nil, nil
	}
	if bad := limits.checkTree(root); bad != nil {
		return nil, bad
	}
	return root, nil
}

func lastLine(text []byte) int {
	text = bytes.TrimRight(text, "\r\n")
	return 1 + max(bytes.Count(text, []byte("\n")), bytes.Count(text, []byte("\r")))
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

const maxSyntaxError = 200 // bytes

// syntax keeps the library's words, which name no values but anchors and tags.
func syntax(e *yaml.LoadError) *Problem {
	text := strings.ToValidUTF8(e.Message[:min(len(e.Message), maxSyntaxError)], "")
	if start := e.ContextMark.Line; start > 0 && start < e.Mark.Line {
		text += fmt.Sprintf(" %s that starts at line %d", e.ContextMsg, start)
	}
	if advice := syntaxAdvice(e.Message); advice != "" {
		text += "; " + advice
	}
	return &Problem{Line: e.Mark.Line, Message: "is not valid YAML: " + text}
}

// syntaxAdvice returns the usual causes of the library's least helpful messages.
func syntaxAdvice(message string) string {
	switch message {
	case "found character that cannot start any token":
		return "indent with spaces instead of tabs, remove any ``` lines, and quote a value that starts with punctuation"
	case "control characters are not allowed (value: 0)":
		return "the file may mix encodings; save it as UTF-8"
	case "mapping values are not allowed in this context":
		return `check the indentation, put a plain space after each field's colon, and quote a value that contains ": "`
	}
	return ""
}
