package svix

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/text/jsonfield"
	"github.com/surehook/surehook/internal/service/access"
)

// request is an authenticated request.
type request struct {
	*http.Request
	caller *access.Principal
	query  url.Values
	body   []byte
	status int // of a successful response; a handler may change it

	warnings []string // for the response's headers and the log
}

func bearer(r *http.Request) string {
	if scheme, token, _ := strings.Cut(r.Header.Get("Authorization"), " "); strings.EqualFold(scheme, "Bearer") {
		return strings.TrimSpace(token)
	}
	return ""
}

func (r *request) idempotencyKey() string { return r.Header.Get("Idempotency-Key") }

// storable reports whether both databases accept text as a query argument.
func storable(text string) bool { return utf8.ValidString(text) && !strings.ContainsRune(text, 0) }

func (r *request) parseQuery() (err error) {
	if r.URL.RawQuery == "" {
		return nil
	}
	decoded, _ := url.QueryUnescape(r.URL.RawQuery) // ParseQuery reports the same error
	if r.query, err = url.ParseQuery(r.URL.RawQuery); err != nil || !storable(decoded) {
		return surehook.Invalid("query", "must be URL-encoded UTF-8 without U+0000")
	}
	return nil
}

// decode reads the JSON body into v, ignoring unknown fields. An empty body counts as {}.
func (r *request) decode(v any) error {
	if len(bytes.TrimSpace(r.body)) == 0 {
		return nil
	}
	if !utf8.Valid(r.body) {
		return surehook.Invalid("body", "must be UTF-8")
	}
	if err := checkValueCount(r.body); err != nil {
		return err
	}
	err := json.Unmarshal(r.body, v)
	if wrong, ok := errors.AsType[*json.UnmarshalTypeError](err); ok {
		given, _, _ := strings.Cut(wrong.Value, " ")
		return surehook.Invalid(cmp.Or(jsonfield.Path(v, wrong), "body"), "cannot be this JSON "+given)
	}
	if syntax, ok := errors.AsType[*json.SyntaxError](err); ok {
		return surehook.Invalid("body", fmt.Sprintf("is not valid JSON at byte %d", syntax.Offset))
	}
	if _, ok := errors.AsType[*time.ParseError](err); ok {
		return surehook.Invalid("body", "has a time that is not in RFC 3339 format with a time zone")
	}
	if err != nil && surehook.CodeOf(err) != surehook.InvalidRequest {
		return surehook.Invalid("body", "has a value in the wrong format")
	}
	return err
}

// flag reads a boolean query parameter.
func (r *request) flag(name string, absent bool) (bool, error) {
	if !r.query.Has(name) {
		return absent, nil
	}
	value, err := strconv.ParseBool(r.query.Get(name))
	if err != nil {
		return false, surehook.Invalid("query."+name, "must be true or false")
	}
	return value, nil
}
