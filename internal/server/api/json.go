package api

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"reflect"
	"unicode/utf8"

	"github.com/danielgtaylor/huma/v2"

	"github.com/surehook/surehook/internal/core/text/jsonfield"
	"github.com/surehook/surehook/internal/core/text/rawjson"
	"github.com/surehook/surehook/internal/service/history"
	"github.com/surehook/surehook/internal/service/paging"
)

// huma's settings for the whole process. Names are matched exactly, arrays
// can't be null, and errors are ours.
func init() {
	huma.ValidateStrictCasing = true
	huma.DefaultArrayNullable = false
	huma.NewError = func(status int, detail string, errs ...error) huma.StatusError {
		return humaError(nil, status, detail, errs...)
	}
	huma.NewErrorWithContext = func(ctx huma.Context, status int, detail string, errs ...error) huma.StatusError {
		if ctx == nil {
			return huma.NewError(status, detail, errs...)
		}
		err := humaError(ctx.Operation(), status, detail, errs...)
		if p, ok := err.(*Problem); ok {
			p.RequestID = requestID(ctx.Context())
		}
		return err
	}
}

// pathMark separates a field's path from the message in an error that passes
// through huma as text.
const pathMark = "\x00"

// format is JSON that refuses what encoding/json would quietly mend, in words
// that never repeat the caller's.
var format = huma.Format{
	Marshal: func(w io.Writer, v any) error {
		if page, ok := v.(*paging.List[history.DeadLetterView]); ok {
			return writeDeadLetters(w, page)
		}
		enc := json.NewEncoder(w)
		enc.SetEscapeHTML(false)
		return enc.Encode(v)
	},
	Unmarshal: func(data []byte, v any) error {
		if !utf8.Valid(data) {
			return errors.New("must be valid UTF-8")
		}
		if to, ok := v.(*any); ok {
			return jsonError(v, loose(data, to))
		}
		return jsonError(v, json.Unmarshal(data, v))
	},
}

// writeDeadLetters encodes a page that may hold many megabytes of event data.
func writeDeadLetters(w io.Writer, page *paging.List[history.DeadLetterView]) error {
	empty := *page
	empty.Items = []history.DeadLetterView{}
	body, err := rawjson.EncodePage(empty, page.Items, false)
	if err != nil {
		return err
	}
	_, err = w.Write(body)
	return err
}

// loose decodes a body for huma to hold against the document. Numbers of any
// size get through: they may stand where any JSON may, in a schema or example.
func loose(data []byte, to *any) error {
	var whole json.RawMessage
	if err := json.Unmarshal(data, &whole); err != nil {
		return err
	}
	dec := json.NewDecoder(bytes.NewReader(data))
	dec.UseNumber()
	if err := dec.Decode(to); err != nil {
		return err
	}
	*to = floats(*to)
	return nil
}

// floats makes huma's numbers of a decoded value's.
func floats(v any) any {
	switch v := v.(type) {
	case json.Number:
		f, _ := v.Float64() // out of range it is infinite, and over every bound
		return f
	case []any:
		for i := range v {
			v[i] = floats(v[i])
		}
	case map[string]any:
		for name := range v {
			v[name] = floats(v[name])
		}
	}
	return v
}

func jsonError(v any, err error) error {
	if s, ok := errors.AsType[*json.SyntaxError](err); ok {
		return fmt.Errorf("is not valid JSON (at byte %d)", s.Offset)
	}
	if t, ok := errors.AsType[*json.UnmarshalTypeError](err); ok {
		return errors.New(jsonfield.Path(v, t) + pathMark + "must be " + kindName(t.Type))
	}
	if err != nil && errors.Is(err, io.ErrUnexpectedEOF) {
		return errors.New("is not valid JSON: unexpected end of input")
	}
	if err != nil {
		return errors.New("does not match the request schema; see /docs")
	}
	return nil
}

func kindName(t reflect.Type) string {
	switch t.Kind() {
	case reflect.Bool:
		return "true or false"
	case reflect.String:
		return "a string"
	case reflect.Int, reflect.Int64:
		return "an integer"
	case reflect.Float64:
		return "a number"
	case reflect.Slice:
		return "an array"
	}
	return "an object"
}
