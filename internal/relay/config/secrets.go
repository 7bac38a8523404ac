package config

import (
	"bytes"
	"unicode/utf8"

	"github.com/surehook/surehook/internal/core/text/parse"
	"github.com/surehook/surehook/internal/core/text/usertext"
	"github.com/surehook/surehook/internal/core/text/yamlfile"
)

// signingSecret reads a subscriber's key. The key is raw bytes, and a subscriber that
// reads the same file already verifies with them, so invisible ones only get a warning.
func (r *reader) signingSecret(parent value, get func(string) value) Secret {
	key, from := r.secret(parent, get, "secret", true), get("secret_env")
	if !from.Given() {
		from = get("secret_file")
		key = bytes.TrimRight(key, yamlfile.TrailingSpace)
	}
	const effect = "these bytes are part of the signing key, so signatures do not match the visible text"
	if enc := usertext.EncodingOf(key); enc != usertext.UTF8 {
		r.warn(from, "contains a secret in %s: %s; save it as plain UTF-8 unless the subscriber uses the same bytes", enc, effect)
	} else if utf8.Valid(key) && parse.Trim(string(key)) != string(key) {
		r.warn(from, "contains a secret with whitespace or invisible characters around it: %s", effect)
	}
	return key
}

// adminToken reads the admin token, which is text because it travels in a header.
func (r *reader) adminToken(parent value, get func(string) value) Secret {
	raw := r.secret(parent, get, "admin_token", false)
	if len(raw) == 0 {
		return nil
	}
	text, err := usertext.Decode(raw)
	token := parse.Trim(string(text))
	if err != nil {
		parent.Fault("the admin token cannot be read: %s", err)
	} else if token == "" {
		parent.Fault("the admin token contains only whitespace, which would leave the admin routes unprotected")
	}
	return Secret(token)
}

// secret reads what <stem>_env or <stem>_file name, and notes it for change detection.
func (r *reader) secret(parent value, get func(string) value, stem string, must bool) Secret {
	return yamlfile.Secrets{
		Env: func(name string) (string, bool) {
			s, ok := r.env(name)
			r.note([]byte(s))
			return s, ok
		},
		ReadFile: func(path string) ([]byte, error) {
			r.files = append(r.files, path)
			b, err := readFile(path, usertext.MaxSecret)
			r.note(b)
			return b, err
		},
	}.Read(parent, get, stem, must)
}
