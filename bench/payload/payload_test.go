package payload

import (
	"encoding/json"
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"testing"

	"github.com/klauspost/compress/zstd"
)

func TestGeneratedPayloadsHaveRealisticSizeAndCompression(t *testing.T) {
	encoder, err := zstd.NewWriter(nil, zstd.WithEncoderLevel(zstd.SpeedFastest))
	if err != nil {
		t.Fatal(err)
	}
	values := Generate(seed, realisticCount)
	var size, compressed int
	for _, value := range values {
		if !json.Valid(value) {
			t.Fatalf("invalid JSON: %s", value)
		}
		size += len(value)
		compressed += len(encoder.EncodeAll(value, nil))
	}
	if mean := size / len(values); mean < 9500 || mean > 10500 {
		t.Errorf("the mean size is %d bytes, want about 10,000", mean)
	}
	if ratio := float64(size) / float64(compressed); ratio < 5.5 || ratio > 6.3 {
		t.Errorf("zstd's ratio is %.2f, want about 5.9", ratio)
	}
}

func TestTheSeedDeterminesThePayloads(t *testing.T) {
	if !reflect.DeepEqual(Generate(1, 5), Generate(1, 5)) {
		t.Error("one seed gave different payloads")
	}
	if reflect.DeepEqual(Generate(1, 5), Generate(2, 5)) {
		t.Error("two seeds gave the same payloads")
	}
}

func directory(t *testing.T, files map[string]string) string {
	t.Helper()
	dir := t.TempDir()
	for name, text := range files {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	return dir
}

func TestDirectoryGivesItsJSONFilesCompacted(t *testing.T) {
	got, err := Load(directory(t, map[string]string{"a.json": "\uFEFF{ \"a\": 1 }\r\n", "b.json": "[]", "notes.txt": "text"}))
	if err != nil {
		t.Fatal(err)
	}
	if want := [][]byte{[]byte(`{"a":1}`), []byte(`[]`)}; !reflect.DeepEqual(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestBadSourcesAreExplained(t *testing.T) {
	for want, source := range map[string]string{
		"expected filler, realistic or a directory": "real",
		"has no .json files":                        directory(t, nil),
		"a.json is not valid JSON":                  directory(t, map[string]string{"a.json": "{"}),
		"a.json is not valid UTF-8":                 directory(t, map[string]string{"a.json": "\"\xff\""}),
		"a.json is larger than":                     directory(t, map[string]string{"a.json": strings.Repeat("1", maxFileBytes+1)}),
	} {
		_, err := Load(source)
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
}
