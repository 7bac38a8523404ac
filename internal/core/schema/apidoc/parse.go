package apidoc

import (
	"bytes"
	"encoding/json"
	"encoding/json/jsontext"
	"errors"
	"fmt"
	"path"
	"regexp"
	"strings"
	"unicode/utf8"

	"github.com/surehook/surehook/internal/core/text/rawjson"
	"github.com/surehook/surehook/internal/core/text/usertext"
)

// ToJSON converts one JSON or YAML document to compact JSON. It keeps the order of keys and
// the digits of numbers, and refuses duplicate keys.
func ToJSON(data []byte) (json.RawMessage, error) {
	var p parser
	root, err := p.parse("", data)
	if err != nil {
		return nil, err
	}
	if len(p.duplicates) > 0 {
		n := p.duplicates[0]
		return nil, fmt.Errorf("line %d: the key %s appears twice", n.line, quote(n.key()))
	}
	return root.json(), nil
}

// parser turns text into nodes. Its limits apply to the sum of all that it parses.
type parser struct {
	read       int     // bytes of input
	values     int     // nodes created
	textBytes  int     // bytes of their keys and strings, which YAML aliases multiply
	unlimited  bool    // for text that this package wrote
	duplicates []*node // values that replaced an earlier value with the same key
}

var (
	errTooLarge  = fmt.Errorf("the input is larger than the limit of %d MiB", MaxBytes>>20)
	errTooMany   = fmt.Errorf("the input exceeds the limit of %d values or %d MiB, with YAML aliases expanded", maxValues, MaxBytes>>20)
	errTooDeep   = fmt.Errorf("the document is nested more than %d levels deep", maxDepth)
	errEmpty     = errors.New("the document is empty")
	startsAsJSON = regexp.MustCompile(`^\s*(\[\s*)*\{\s*"`)
)

// parse reads a document. Text that looks like JSON gets JSON's errors, because YAML would
// read some mistakes, such as a missing value, as something else.
func (p *parser) parse(name string, data []byte) (*node, error) {
	p.read += len(data)
	if p.read > MaxBytes && !p.unlimited {
		return nil, errTooLarge
	}
	data, err := usertext.Decode(data)
	if err != nil {
		return nil, err
	}
	if !utf8.Valid(data) {
		return nil, fmt.Errorf("%s: the text is not UTF-8; save it as UTF-8", position(data, invalidUTF8(data)))
	}
	if len(bytes.TrimSpace(data)) == 0 {
		return nil, errEmpty
	}
	extension := strings.ToLower(path.Ext(name))
	switch {
	case extension == ".md":
		return text(string(data)), nil
	case extension == ".json", json.Valid(data):
		return p.parseJSON(data)
	case extension == ".yaml", extension == ".yml":
		return p.parseYAML(data)
	case startsAsJSON.Match(data):
		return p.parseJSON(data)
	}
	return p.parseYAML(data)
}

func invalidUTF8(data []byte) (offset int) {
	for {
		r, size := utf8.DecodeRune(data[offset:])
		if r == utf8.RuneError && size <= 1 {
			return offset
		}
		offset += size
	}
}

func position(data []byte, offset int) string {
	before := data[:min(max(offset, 0), len(data))]
	column := 1 + utf8.RuneCount(before[bytes.LastIndexByte(before, '\n')+1:])
	return fmt.Sprintf("line %d, column %d", 1+bytes.Count(before, []byte("\n")), column)
}

// count accounts for one value.
func (p *parser) count(textBytes int) error {
	p.values++
	p.textBytes += textBytes
	switch {
	case p.unlimited:
	case p.values > maxValues, p.textBytes > MaxBytes:
		return errTooMany
	}
	return nil
}

// indexFrom is the number of members from which a map finds a key faster than a search.
const indexFrom = 16

// attach adds a member to a parsed node. The last of two equal keys wins, as in most parsers.
func (p *parser) attach(parent *node, key string, child *node) {
	child.parent = parent
	if i := parent.find(key); i >= 0 {
		child.slot = int32(i)
		parent.members[i].value = child
		p.duplicates = append(p.duplicates, child)
		return
	}
	child.slot = int32(len(parent.members))
	parent.add(key, child)
	switch {
	case parent.index != nil:
		parent.index[key] = child.slot
	case parent.kind == kindObject && len(parent.members) == indexFrom:
		parent.index = map[string]int32{}
		for _, m := range parent.members {
			parent.index[m.key] = m.value.slot
		}
	}
}

// parseJSON reads one value, or several as an array: the CLI prints lists one item per line.
func (p *parser) parseJSON(data []byte) (*node, error) {
	if rawjson.ExceedsDepth(data, maxDepth) {
		return nil, errTooDeep
	}
	if err := checkJSON(data); err != nil {
		return nil, err
	}
	if !p.unlimited && p.values+rawjson.CountCommas(data) > maxValues { // before the values take memory
		return nil, errTooMany
	}
	r := jsonReader{parser: p, data: data, line: 1, tokens: jsontext.NewDecoder(bytes.NewBuffer(data),
		jsontext.AllowDuplicateNames(true), jsontext.AllowInvalidUTF8(true))} // a lone surrogate becomes U+FFFD
	values := &node{kind: kindArray, line: 1}
	for r.tokens.PeekKind() != 0 {
		value, err := r.value()
		if err != nil {
			return nil, fmt.Errorf("%s: %w", position(data, r.offset), err)
		}
		p.attach(values, "", value)
	}
	if values.len() > 1 {
		return values, nil
	}
	root := values.members[0].value
	root.parent = nil
	return root, nil
}

// checkJSON accepts one value, or a sequence of objects.
func checkJSON(data []byte) error {
	if json.Valid(data) {
		return nil
	}
	start := 0
	for { // skip the objects before the last value, or before the mistake
		rest := bytes.TrimLeft(data[start:], " \t\r\n")
		if len(rest) == 0 {
			return nil
		}
		end, _ := rawjson.ContainerEnd(rest, 0)
		if rest[0] != '{' || !json.Valid(rest[:end]) {
			break
		}
		start = len(data) - len(rest) + end
	}
	offset := len(data)
	err := json.Unmarshal(data[start:], new(json.RawMessage))
	if syntax, ok := errors.AsType[*json.SyntaxError](err); ok {
		offset = start + int(syntax.Offset) - 1
	} else {
		err = errors.New("only an object can follow an object")
	}
	return fmt.Errorf("%s: invalid JSON: %w", position(data, offset), err)
}

// jsonReader makes nodes of valid JSON.
type jsonReader struct {
	*parser
	data   []byte
	tokens *jsontext.Decoder
	offset int   // of the end of the last value's first token
	line   int32 // at offset
}

func (r *jsonReader) value() (*node, error) {
	if err := r.count(0); err != nil {
		return nil, err
	}
	token, err := r.tokens.ReadToken()
	if err != nil {
		return nil, err
	}
	end := int(r.tokens.InputOffset())
	r.line += int32(bytes.Count(r.data[r.offset:end], []byte("\n")))
	r.offset = end
	n := &node{line: r.line}
	switch token.Kind() {
	case '{':
		n.kind = kindObject
		err = r.members(n)
	case '[':
		n.kind = kindArray
		err = r.members(n)
	case '"':
		n.kind, n.text = kindString, token.String()
	case 't', 'f':
		n.kind, n.text = kindBool, token.String()
	case '0':
		n.kind, n.text = kindNumber, token.String()
	}
	return n, err
}

func (r *jsonReader) members(n *node) error {
	for next := r.tokens.PeekKind(); next != '}' && next != ']'; next = r.tokens.PeekKind() {
		key := ""
		if n.kind == kindObject {
			token, err := r.tokens.ReadToken()
			if err != nil {
				return err
			}
			key = token.String()
		}
		child, err := r.value()
		if err != nil {
			return err
		}
		r.attach(n, key, child)
	}
	_, err := r.tokens.ReadToken()
	return err
}
