package config

import (
	"bytes"
	"unicode/utf8"

	"github.com/surehook/surehook/internal/core/parse"
	"github.com/surehook/surehook/internal/core/usertext"
)

// signingSecret reads a subscriber's key. The key is raw bytes, and a subscriber that
// reads the same file already verifies with them, so invisible ones only get a warning.
func (r *reader) signingSecret(parent value, get func(string) value) Secret {
	key, from := r.secret(parent, get, "secret", true), get("secret_env")
	if !from.given() {
		from = get("secret_file")
		key = bytes.TrimRight(key, trailingSpace)
	}
	const effect = "these bytes are part of the signing key, so signatures do not match the visible text"
	if enc := usertext.DetectEncoding(key); enc != usertext.UTF8 {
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
		parent.fault("the admin token cannot be read: %s", err)
	} else if token == "" {
		parent.fault("the admin token contains only whitespace, which would leave the admin routes unprotected")
	}
	return Secret(token)
}

// trailingSpace is what the original relay removes from the end of a secret file.
const trailingSpace = " \t\r\n"

// secret reads what <stem>_env or <stem>_file name.
func (r *reader) secret(parent value, get func(string) value, stem string, must bool) Secret {
	env, file := get(stem+"_env"), get(stem+"_file")
	switch {
	case env.given() && file.given():
		file.fault("conflicts with %s_env; set only one of them", stem)
	case env.given():
		return r.fromEnv(env)
	case file.given():
		return r.fromFile(file)
	case must:
		parent.d.fault(parent.node, join(parent.path, stem), "%s_env or %s_file is required", stem, stem)
	}
	return nil
}

func (r *reader) fromEnv(v value) Secret {
	name := v.text()
	if name == "" {
		if v.node.Tag == "!!str" {
			v.fault("must name an environment variable")
		}
		return nil
	}
	s, ok := r.env(name)
	switch {
	case !ok:
		v.fault("names an environment variable that is not set")
	case s == "":
		v.fault("names an environment variable that is empty")
	case len(s) > maxSecret:
		v.fault("names an environment variable that is over %d bytes", maxSecret)
	}
	r.note([]byte(s))
	return Secret(s)
}

func (r *reader) fromFile(v value) Secret {
	path := v.text()
	if path == "" {
		if v.node.Tag == "!!str" {
			v.fault("must name a file")
		}
		return nil
	}
	r.files = append(r.files, path)
	b, err := readFile(path, maxSecretFile)
	if err != nil {
		v.fault("names a file that %s", err)
		return nil
	}
	r.note(b)
	switch n := len(bytes.TrimRight(b, trailingSpace)); {
	case n == 0:
		v.fault("names a file that is empty")
		return nil
	case n > maxSecret:
		v.fault("names a file that is over %d bytes", maxSecret)
	}
	return Secret(b)
}
