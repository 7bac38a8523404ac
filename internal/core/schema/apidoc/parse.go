package apidoc

import (
	"bytes"
	"encoding/json"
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
	if !p.unlimited && p.values+countJSON(data) > maxValues { // before the values take memory
		return nil, errTooMany
	}
	s := jsonScanner{parser: p, data: data, text: string(data), line: 1}
	values := &node{kind: kindArray, line: 1}
	for s.skip(); s.at < len(data); s.skip() {
		value, err := s.value()
		if err != nil {
			return nil, fmt.Errorf("%s: %w", position(data, s.at), err)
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

// countJSON returns the number of members and items in valid JSON.
func countJSON(data []byte) (n int) {
	for i := 0; i < len(data); i++ {
		switch data[i] {
		case '"':
			end, _ := rawjson.StringEnd(data, i)
			i = end - 1
		case ',':
			n++
		case '[', '{':
			if next := bytes.TrimLeft(data[i+1:], " \t\r\n")[0]; next != ']' && next != '}' {
				n++
			}
		}
	}
	return n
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

// jsonScanner reads valid JSON. Unlike the tokens of encoding/json, its strings share the
// memory of the input, and it knows the line.
type jsonScanner struct {
	*parser
	data []byte
	text string // equal to data
	at   int
	line int32
}

// skip advances to the next value or closing bracket.
func (s *jsonScanner) skip() {
	for ; s.at < len(s.data); s.at++ {
		switch s.data[s.at] {
		case '\n':
			s.line++
		case ' ', '\t', '\r', ',', ':':
		default:
			return
		}
	}
}

func (s *jsonScanner) value() (*node, error) {
	if err := s.count(0); err != nil {
		return nil, err
	}
	n := &node{line: s.line}
	var err error
	switch s.data[s.at] {
	case '{':
		n.kind = kindObject
		err = s.members(n)
	case '[':
		n.kind = kindArray
		err = s.members(n)
	case '"':
		n.kind = kindString
		n.text, err = s.string()
	case 't', 'f':
		n.kind = kindBool
		n.text = s.word()
	case 'n':
		s.word()
	default:
		n.kind = kindNumber
		n.text = s.word()
	}
	return n, err
}

func (s *jsonScanner) members(n *node) (err error) {
	s.at++
	for s.skip(); s.data[s.at] != '}' && s.data[s.at] != ']'; s.skip() {
		key := ""
		if n.kind == kindObject {
			if key, err = s.string(); err != nil {
				return err
			}
			s.skip()
		}
		child, err := s.value()
		if err != nil {
			return err
		}
		s.attach(n, key, child)
	}
	s.at++
	return nil
}

func (s *jsonScanner) string() (string, error) {
	start := s.at
	s.at, _ = rawjson.StringEnd(s.data, start)
	if content := s.text[start+1 : s.at-1]; !strings.Contains(content, `\`) {
		return content, nil
	}
	var content string
	err := json.Unmarshal(s.data[start:s.at], &content)
	return content, err
}

func (s *jsonScanner) word() string {
	word := s.text[s.at:]
	if end := strings.IndexAny(word, ",]} \t\r\n"); end >= 0 {
		word = word[:end]
	}
	s.at += len(word)
	return word
}
