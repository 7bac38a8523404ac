package credential

import (
	"errors"
	"maps"
	"net/url"
	"strings"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/secret/seal"
)

// A sealed URL is its masked form, urlMarker and the ciphertext. A sealed header
// value is headerMarker and the ciphertext. Every release refuses a URL with a
// fragment and a header with a line break, so no user's value can be mistaken for
// a sealed one, and no release can send one.
const (
	urlMarker    = "#sealed:"
	headerMarker = "\nsealed:"
	table        = seal.SecretTable
)

// Keyring encrypts values and binds each to its place in the store.
type Keyring interface {
	Seal(table, column, row string, plain []byte) (string, error)
	Open(table, column, row, sealed string) ([]byte, error)
	Reseal(table, column, row, sealed string) (resealed string, changed bool, err error)
}

// field is an endpoint's URL or one of its header values.
type field struct {
	column, marker, value string
}

// transform replaces each field with the result of f, except where f fails. The
// original header map is left alone because callers may share it.
func transform(e *surehook.Endpoint, f func(field) (string, error)) error {
	var failures error
	apply := func(in field) string {
		out, err := f(in)
		if err != nil {
			failures = errors.Join(failures, err)
			return in.value
		}
		return out
	}
	e.URL, e.Headers = apply(field{"url", urlMarker, e.URL}), maps.Clone(e.Headers)
	for name, value := range e.Headers {
		e.Headers[name] = apply(field{"headers." + url.QueryEscape(name), headerMarker, value})
	}
	return failures
}

// Seal encrypts the credentials of an endpoint that are still in clear text.
func Seal(keys Keyring, e *surehook.Endpoint) error {
	return transform(e, func(f field) (string, error) {
		if strings.Contains(f.value, f.marker) {
			return f.value, nil
		}
		visible := ""
		if f.marker == urlMarker {
			if visible = MaskURL(f.value); visible == f.value {
				return f.value, nil
			}
		}
		ciphertext, err := keys.Seal(table, f.column, e.ID, []byte(f.value))
		return visible + f.marker + ciphertext, err
	})
}

// Open decrypts an endpoint's credentials. Values that do not open stay sealed.
func Open(keys Keyring, e *surehook.Endpoint) error {
	return transform(e, func(f field) (string, error) {
		_, ciphertext, sealed := strings.Cut(f.value, f.marker)
		if !sealed {
			return f.value, nil
		}
		plain, err := keys.Open(table, f.column, e.ID, ciphertext)
		return string(plain), err
	})
}

// Reseal moves an endpoint's sealed credentials to the current master key.
func Reseal(keys Keyring, e *surehook.Endpoint) (changed bool, err error) {
	err = transform(e, func(f field) (string, error) {
		visible, ciphertext, sealed := strings.Cut(f.value, f.marker)
		if !sealed {
			return f.value, nil
		}
		ciphertext, moved, err := keys.Reseal(table, f.column, e.ID, ciphertext)
		changed = changed || moved
		return visible + f.marker + ciphertext, err
	})
	if err != nil {
		return changed, err
	}
	e.Credentials, err = mapSecrets(e.Credentials, func(path, ciphertext string) (string, error) {
		ciphertext, moved, err := keys.Reseal(table, path, e.ID, ciphertext)
		changed = changed || moved
		return ciphertext, err
	})
	return changed, err
}

// Ciphertexts lists the sealed values in an endpoint's URL and headers.
func Ciphertexts(e *surehook.Endpoint) []string {
	var all []string
	if _, ciphertext, sealed := strings.Cut(e.URL, urlMarker); sealed {
		all = append(all, ciphertext)
	}
	for _, value := range e.Headers {
		if ciphertext, sealed := strings.CutPrefix(value, headerMarker); sealed {
			all = append(all, ciphertext)
		}
	}
	return all
}
