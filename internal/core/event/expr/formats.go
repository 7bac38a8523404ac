package expr

import (
	"bytes"
	"encoding/xml"
	"errors"
	"net/url"
	"slices"
	"strconv"

	"cel.dev/cel-go/common/types"
	"cel.dev/cel-go/common/types/ref"
	"cel.dev/cel-go/common/types/traits"

	"github.com/surehook/surehook/internal/core/event/bodyformat"
)

// checkResultType returns why a format cannot represent a type of value. It runs when
// a transform is saved, if the type is known by then, and on every result.
func checkResultType(format bodyformat.Format, kind types.Kind) error {
	switch {
	case format.Kind == bodyformat.JSON, kind == types.BytesKind:
		return nil
	case !format.KnownCharset():
		return errors.New("the charset in Content-Type must be utf-8, iso-8859-1 or us-ascii, unless the transform returns bytes(…)")
	case slices.Contains([]types.Kind{types.StringKind, types.DynKind, types.OpaqueKind}, kind): // the last two are checked on evaluation
		return nil
	case format.Kind == bodyformat.XML:
		return errors.New("with an XML Content-Type, the transform must return a string or bytes; insert values with xml.escape(value)")
	case format.Kind == bodyformat.Form && kind != types.MapKind:
		return errors.New("with a form Content-Type, the transform must return a map, a string or bytes")
	}
	return nil
}

// encodeBody returns a transform's value in the endpoint's format. The result is never nil.
func (e *evaluation) encodeBody(format bodyformat.Format, v ref.Val) []byte {
	body := make([]byte, 0, 256)
	if format.Kind == bodyformat.JSON {
		return e.encode(body, v)
	}
	v = unwrapOptional(v)
	if err := checkResultType(format, kindOf(v)); err != nil {
		e.abort(err)
	}
	e.charge(byteLength(v) / copiedPerStep)
	switch v := v.(type) {
	case types.Bytes:
		body = append(body, v...)
	case types.String:
		body = append(body, e.inCharset(format, string(v))...)
	default:
		if format.Kind == bodyformat.Form {
			return e.encodeForm(body, format, v)
		}
		body = append(body, e.inCharset(format, string(e.encode(nil, v)))...)
	}
	e.checkSize(body)
	return body
}

func kindOf(v ref.Val) types.Kind {
	if _, ok := v.(bigInt); ok {
		return types.IntKind
	}
	if t, ok := v.Type().(*types.Type); ok {
		return t.Kind()
	}
	return types.UnspecifiedKind
}

// unwrapOptional returns the value of an optional, or null if it has none.
func unwrapOptional(v ref.Val) ref.Val {
	optional, ok := v.(*types.Optional)
	switch {
	case !ok:
		return v
	case optional.HasValue():
		return unwrapOptional(optional.GetValue())
	}
	return types.NullValue
}

func (e *evaluation) inCharset(format bodyformat.Format, s string) string {
	if format.Charset != "" {
		e.charge(len(s) / decodedPerStep)
	}
	encoded, err := format.EncodeText(s)
	if err != nil {
		e.abort(err)
	}
	return encoded
}

// plainText returns a value as it appears in a form field or in XML: a string as it is,
// null as nothing, and other values as in JSON, without surrounding quotes.
func (e *evaluation) plainText(v ref.Val) string {
	switch v := unwrapOptional(v).(type) {
	case types.Null:
		return ""
	case types.String:
		return string(v)
	default:
		return string(bytes.Trim(e.encode(nil, v), `"`))
	}
}

// formEncoder writes application/x-www-form-urlencoded fields.
type formEncoder struct {
	*evaluation
	format bodyformat.Format
	out    []byte
}

func (e *evaluation) encodeForm(b []byte, format bodyformat.Format, v ref.Val) []byte {
	form := formEncoder{evaluation: e, format: format, out: b}
	fields, _ := v.(traits.Mapper) // checkResultType allows nothing else
	for key := range elements(fields) {
		form.add(form.name(key), fields.Get(key))
	}
	return form.out
}

func (f *formEncoder) name(key ref.Val) string {
	if key.Type() != types.StringType {
		f.abort(errors.New("the names of form fields must be strings"))
	}
	return text(key)
}

// add writes a map as name[key], a list of plain values by repeating the name, and a
// map or list within a list as name[index]. It omits null.
func (f *formEncoder) add(name string, v ref.Val) {
	f.charge(2 + len(name)/decodedPerStep)
	switch v := unwrapOptional(v).(type) {
	case types.Null:
	case traits.Mapper:
		for key := range elements(v) {
			f.add(name+"["+f.name(key)+"]", v.Get(key))
		}
	case traits.Lister:
		for i, element := range slices.Collect(elements(v)) {
			if kind := kindOf(unwrapOptional(element)); kind == types.MapKind || kind == types.ListKind {
				f.add(name+"["+strconv.Itoa(i)+"]", element)
			} else {
				f.add(name, element)
			}
		}
	default:
		value := f.plainText(v)
		f.charge(len(value) / decodedPerStep)
		if len(f.out) > 0 {
			f.out = append(f.out, '&')
		}
		f.out = append(f.out, url.QueryEscape(f.inCharset(f.format, name))...)
		f.out = append(f.out, '=')
		f.out = append(f.out, url.QueryEscape(f.inCharset(f.format, value))...)
		f.checkSize(f.out)
	}
}

// escapeForm implements form.escape(value).
func escapeForm(e *evaluation, args []ref.Val) ref.Val {
	escaped := url.QueryEscape(e.plainText(args[0]))
	e.charge(len(escaped) / decodedPerStep)
	return types.String(escaped)
}

// escapeXML implements xml.escape(value), for element content and quoted attributes.
// Characters that XML forbids become U+FFFD.
func escapeXML(e *evaluation, args []ref.Val) ref.Val {
	var out bytes.Buffer
	_ = xml.EscapeText(&out, []byte(e.plainText(args[0]))) // a Buffer accepts every write
	e.charge(out.Len() / decodedPerStep)
	return types.String(out.String())
}
