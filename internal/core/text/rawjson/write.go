package rawjson

import (
	"bytes"
	"encoding/json"
)

// AppendMemberOrNull appends a member whose value is null if it is empty.
func AppendMemberOrNull(b []byte, name, value string) []byte {
	if value != "" {
		return AppendMember(b, name, value)
	}
	return append(append(append(b, '"'), name...), `":null`...)
}

// AppendMember appends a name and a string value.
func AppendMember(b []byte, name, value string) []byte {
	b = append(b, '"')
	b = append(b, name...)
	return AppendString(append(b, `":`...), value)
}

// AppendString writes a JSON string.
func AppendString(b []byte, s string) []byte {
	if plain(s) {
		return append(append(append(b, '"'), s...), '"')
	}
	quoted, err := json.Marshal(s)
	if err != nil {
		quoted = []byte(`""`) // a string always marshals
	}
	return append(b, quoted...)
}

// AppendReadableString is AppendString without the escapes for HTML, for JSON that people read.
func AppendReadableString(b []byte, s string) []byte {
	if plain(s) {
		return AppendString(b, s)
	}
	out := bytes.NewBuffer(b)
	encoder := json.NewEncoder(out)
	encoder.SetEscapeHTML(false)
	_ = encoder.Encode(s) // a string always encodes
	return bytes.TrimSuffix(out.Bytes(), []byte("\n"))
}

// plain reports whether a string needs no escaping in JSON.
func plain(s string) bool {
	for i := range len(s) {
		if c := s[i]; c < 0x20 || c >= 0x7f || c == '"' || c == '\\' || c == '<' || c == '>' || c == '&' {
			return false
		}
	}
	return true
}
