package rawjson

import (
	"bytes"
	"crypto/rand"
	"encoding/json"
	"io"
	"iter"
	"reflect"
	"strconv"
	"strings"
)

const (
	// MaxDepth is the maximum nesting of arrays and objects in an event's data. It leaves
	// room for an envelope and a page within the 10,000 levels of encoding/json.
	MaxDepth = 9990
	// DepthRule describes MaxDepth in error messages.
	DepthRule = "is nested too deeply: the depth limit is 9990 levels"

	// foldDepth splits a document into parts that encoding/json can handle.
	foldDepth = 6000
)

// brackets yields the offset of each bracket outside a string, and the depth of the
// container that it opens or closes.
func brackets(data []byte) iter.Seq2[int, int] {
	return func(yield func(offset, depth int) bool) {
		depth := 0
		for i, c := range punctuation(data) {
			more := true
			switch c {
			case '[', '{':
				depth++
				more = yield(i, depth)
			case ']', '}':
				more = yield(i, depth)
				depth--
			}
			if !more {
				return
			}
		}
	}
}

// ExceedsDepth reports whether data is nested more than limit levels deep.
func ExceedsDepth(data []byte, limit int) bool {
	for _, depth := range brackets(data) {
		if depth > limit {
			return true
		}
	}
	return false
}

// fold replaces each valid container at foldDepth with a unique string. pairs
// alternates between those strings and the text that they stand for.
func fold(data []byte) (folded []byte, pairs []string) {
	marker, start, copied := rand.Text(), 0, 0
	for i, depth := range brackets(data) {
		switch {
		case depth != foldDepth:
		case data[i] == '[' || data[i] == '{':
			start = i
		case json.Valid(data[start : i+1]):
			placeholder := `"` + marker + strconv.Itoa(len(pairs)) + `"`
			pairs = append(pairs, placeholder, string(data[start:i+1]))
			folded, copied = append(append(folded, data[copied:start]...), placeholder...), i+1
		}
	}
	return append(folded, data[copied:]...), pairs
}

// Unmarshal is json.Unmarshal for a struct whose json.RawMessage fields may receive
// deeply nested values.
func Unmarshal(data []byte, v any) error {
	if err := json.Unmarshal(data, v); err == nil || !ExceedsDepth(data, foldDepth) {
		return err
	}
	folded, pairs := fold(data)
	err := json.Unmarshal(folded, v)
	unfold(reflect.ValueOf(v), strings.NewReplacer(pairs...))
	return err
}

func unfold(v reflect.Value, originals *strings.Replacer) {
	switch kind := v.Kind(); {
	case kind == reflect.Pointer:
		unfold(v.Elem(), originals)
	case kind == reflect.Struct:
		for i := range v.NumField() {
			unfold(v.Field(i), originals)
		}
	case kind != reflect.Slice || v.Len() == 0 || !v.CanSet():
	case v.Type() == reflect.TypeFor[json.RawMessage]():
		v.SetBytes([]byte(originals.Replace(string(v.Bytes()))))
	default:
		for i := range v.Len() {
			unfold(v.Index(i), originals)
		}
	}
}

// Encode writes *v as one line of JSON, without HTML escapes. field points to the
// field of *v that may be deeply nested.
func Encode[T any](w io.Writer, v *T, field *json.RawMessage) error {
	original := *field
	defer func() { *field = original }()
	var pairs []string
	*field, pairs = fold(original)
	var b bytes.Buffer
	for i := 1; i < len(pairs); i += 2 {
		if err := json.Compact(&b, []byte(pairs[i])); err != nil {
			return err
		}
		pairs[i] = b.String()
		b.Reset()
	}
	enc := json.NewEncoder(&b)
	enc.SetEscapeHTML(false)
	if err := enc.Encode(v); err != nil {
		return err
	}
	_, err := io.WriteString(w, strings.NewReplacer(pairs...).Replace(b.String()))
	return err
}
