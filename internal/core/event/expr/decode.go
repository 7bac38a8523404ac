package expr

import (
	"bytes"
	"encoding/base64"
	"encoding/json"
	"strings"
	"unicode/utf8"

	"cel.dev/cel-go/common/types"
	"cel.dev/cel-go/common/types/ref"

	"github.com/surehook/surehook/internal/core/text/usertext"
)

// decodeJSON implements json.decode for a string or bytes. The result is read like an
// event's data, so it has the same exact integers and the same depth limit.
func decodeJSON(e *evaluation, args []ref.Val) ref.Val {
	e.charge(byteLength(args[0]) / parsedPerStep)
	var raw []byte
	switch v := args[0].(type) {
	case types.String:
		raw = []byte(v)
	case types.Bytes:
		raw = v
	default:
		return types.NoSuchOverloadErr()
	}
	if value, ok := parseJSON(raw); ok {
		return value
	}
	return types.NewErr("the text is not JSON")
}

// parseJSON returns the value of untrusted text, if it is one JSON value in UTF-8.
func parseJSON(raw []byte) (ref.Val, bool) {
	raw = bytes.TrimSpace(bytes.TrimPrefix(raw, []byte(usertext.BOM)))
	if !utf8.Valid(raw) || !json.Valid(raw) {
		return nil, false
	}
	return (&node{raw: string(raw)}).get(), true
}

// decodeBase64 implements base64.decode. Unlike CEL's version, it also accepts the URL-safe alphabet.
func decodeBase64(_ *evaluation, args []ref.Val) ref.Val {
	s, ok := args[0].(types.String)
	if !ok {
		return types.NoSuchOverloadErr()
	}
	encoding := base64.RawStdEncoding
	if strings.ContainsAny(string(s), "-_") {
		encoding = base64.RawURLEncoding
	}
	decoded, err := encoding.DecodeString(strings.TrimRight(string(s), "=\r\n"))
	if err != nil {
		return types.WrapErr(err)
	}
	return types.Bytes(decoded)
}
