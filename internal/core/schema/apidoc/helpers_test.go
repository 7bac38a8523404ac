package apidoc

import (
	"bytes"
	"encoding/json"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/santhosh-tekuri/jsonschema/v6"
)

// folder writes files to a new directory, and returns its path.
func folder(t *testing.T, contents map[string]string) string {
	t.Helper()
	dir := t.TempDir()
	for name, content := range contents {
		name = filepath.Join(dir, filepath.FromSlash(name))
		if err := os.MkdirAll(filepath.Dir(name), 0o700); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(name, []byte(content), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	return dir
}

func mustRead(t *testing.T, document string, o Options) *Result {
	t.Helper()
	result, err := Read([]byte(document), o)
	if err != nil {
		t.Fatal(err)
	}
	return result
}

func mustReadPath(t *testing.T, name string, o Options) *Result {
	t.Helper()
	result, err := ReadPath(name, o)
	if err != nil {
		t.Fatal(err)
	}
	return result
}

// withBody returns an OpenAPI document with one webhook. media and schemas are in YAML's flow style.
func withBody(version, media, schemas string) string {
	return "openapi: " + version + "\nx-webhooks:\n  order.paid:\n    post:\n      requestBody:\n        content:\n          application/json: " +
		media + "\ncomponents:\n  schemas: " + schemas + "\n"
}

func wantNames(t *testing.T, result *Result, want ...string) {
	t.Helper()
	var got []string
	for _, eventType := range result.Types {
		got = append(got, eventType.Name)
	}
	if !slices.Equal(got, want) {
		t.Fatalf("names = %q, want %q", got, want)
	}
}

func wantText(t *testing.T, got []byte, want string) {
	t.Helper()
	if string(got) != want {
		t.Errorf("got  %s\nwant %s", got, want)
	}
}

func wantError(t *testing.T, err error, parts ...string) {
	t.Helper()
	if err == nil {
		t.Fatalf("no error, want one with %q", parts)
	}
	for _, part := range parts {
		if !strings.Contains(filepath.ToSlash(err.Error()), part) {
			t.Errorf("error %q lacks %q", err, part)
		}
	}
}

func wantWarnings(t *testing.T, result *Result, parts ...string) {
	t.Helper()
	if len(result.Warnings) != len(parts) {
		t.Fatalf("warnings = %q, want %d", result.Warnings, len(parts))
	}
	for i, part := range parts {
		if !strings.Contains(result.Warnings[i], part) {
			t.Errorf("warning %q lacks %q", result.Warnings[i], part)
		}
	}
}

func decode(t *testing.T, data []byte) any {
	t.Helper()
	value, err := jsonschema.UnmarshalJSON(bytes.NewReader(data))
	if err != nil {
		t.Fatalf("%v in %s", err, data)
	}
	return value
}

func encode(t *testing.T, value any) []byte {
	t.Helper()
	data, err := json.Marshal(value)
	if err != nil {
		t.Fatal(err)
	}
	return data
}

// wantSameValue compares the JSON forms of two values, whatever the order of their keys.
func wantSameValue(t *testing.T, got, want any) {
	t.Helper()
	if !reflect.DeepEqual(decode(t, encode(t, got)), decode(t, encode(t, want))) {
		t.Fatalf("got  %s\nwant %s", encode(t, got), encode(t, want))
	}
}

// compile compiles the schema at a pointer in a document.
func compile(t *testing.T, document []byte, pointer string) *jsonschema.Schema {
	t.Helper()
	c := jsonschema.NewCompiler()
	if err := c.AddResource("urn:document", decode(t, document)); err != nil {
		t.Fatal(err)
	}
	schema, err := c.Compile("urn:document#" + pointer)
	if err != nil {
		t.Fatalf("%v in %s", err, document)
	}
	return schema
}

func wantValidation(t *testing.T, schema []byte, valid map[string]bool) {
	t.Helper()
	compiled := compile(t, schema, "")
	for value, want := range valid {
		if err := compiled.Validate(decode(t, []byte(value))); (err == nil) != want {
			t.Errorf("%s: valid = %t, want %t, with %s", value, err == nil, want, schema)
		}
	}
}
