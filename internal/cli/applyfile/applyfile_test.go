package applyfile_test

import (
	"bytes"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/surehook/surehook/client"
	"github.com/surehook/surehook/internal/cli/applyfile"
)

// fragments are texts that YAML gives a meaning, or cannot write plainly.
var fragments = []string{"a", "no", "On", "null", "~", "true", "1", "0x1F", "1e3", "2001-01-01", "<<", " ", "\n", "\n\n", "\t", "\r", "#", ": ", "- ", "{", "}",
	"[", "&a", "*a", "!", "|", ">", "'", `"`, `\`, "%", "---", "é", "😀", "\u2028", "\u0085", "\ufeff", "\x7f", "\u00a0"}

func randomText(r *rand.Rand) string {
	var text strings.Builder
	for range 1 + r.IntN(4) {
		text.WriteString(fragments[r.IntN(len(fragments))])
	}
	return text.String()
}

func canonical(t *testing.T, text []byte) string {
	t.Helper()
	decoder := json.NewDecoder(bytes.NewReader(text))
	decoder.UseNumber()
	var value any
	if err := decoder.Decode(&value); err != nil {
		t.Fatalf("%v in %s", err, text)
	}
	return string(encode(t, value))
}

func encode(t *testing.T, value any) []byte {
	t.Helper()
	text, err := json.Marshal(value)
	if err != nil {
		t.Fatal(err)
	}
	return text
}

func TestAnExportReadsBackUnchanged(t *testing.T) {
	r := rand.New(rand.NewPCG(46, 1))
	var types []client.EventType
	var endpoints []client.WebhookInput
	for i := range 1000 {
		padding := strings.Repeat("x", i%50/49*5000) // some schemas are written as JSON text
		types = append(types, client.EventType{
			Name:        fmt.Sprint("type", i),
			Description: randomText(r),
			Example:     encode(t, map[string]any{randomText(r): []any{randomText(r), nil, true, json.Number("123456789012345678901234567890"), json.Number("1.50"), json.Number("1e400")}}),
			Schema:      encode(t, map[string]any{"title": randomText(r), "description": padding}),
		})
		endpoints = append(endpoints, client.WebhookInput{UID: fmt.Sprint(i), Filter: randomText(r), Metadata: map[string]string{randomText(r): randomText(r)}})
	}
	exported, err := applyfile.Export(types, endpoints)
	if err != nil {
		t.Fatal(err)
	}
	var text bytes.Buffer
	if err := exported.WriteYAML(&text); err != nil {
		t.Fatal(err)
	}
	path := filepath.Join(t.TempDir(), "surehook.yaml")
	if err := os.WriteFile(path, text.Bytes(), 0o600); err != nil {
		t.Fatal(err)
	}
	file, err := applyfile.Read(path, os.LookupEnv, new(applyfile.Documents))
	if err != nil {
		t.Fatal(err)
	}
	for i, want := range types {
		got := file.EventTypes[i]
		if *got.Description != want.Description {
			t.Errorf("description %q became %q", want.Description, *got.Description)
		}
		if canonical(t, got.Example) != canonical(t, want.Example) {
			t.Errorf("example %s became %s", want.Example, got.Example)
		}
		if canonical(t, got.Schema) != canonical(t, want.Schema) {
			t.Errorf("schema %.200s became %.200s", want.Schema, got.Schema)
		}
		endpoint := file.Endpoints[i]
		if !bytes.Equal(encode(t, endpoint), encode(t, endpoints[i])) {
			t.Errorf("endpoint %+v became %+v", endpoints[i], endpoint)
		}
	}
}
