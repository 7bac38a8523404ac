package usertext

import (
	"bytes"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/iotest"
)

var encoded = []string{
	"aé😀\r\n",
	BOM + "aé😀\r\n",
	"\xff\xfea\x00\xe9\x00\x3d\xd8\x00\xde\r\x00\n\x00",
	"\xfe\xff\x00a\x00\xe9\xd8\x3d\xde\x00\x00\r\x00\n",
}

func save(t *testing.T, raw string) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), "text")
	if err := os.WriteFile(path, []byte(raw), 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

func TestEveryEncodingGivesTheSameText(t *testing.T) {
	for _, raw := range encoded {
		path := save(t, raw)
		if got, err := ReadFile(path, int64(len(raw))); err != nil || string(got) != encoded[0] {
			t.Errorf("Read(%q) = %q, %v", raw, got, err)
		}
		if got, err := ReadSecret(path); err != nil || got != "aé😀" {
			t.Errorf("ReadSecret(%q) = %q, %v", raw, got, err)
		}
	}
}

func TestErrorsNameTheFileAndTheCause(t *testing.T) {
	for raw, want := range map[string]string{strings.Repeat("x", 1025): "limit of 1KiB", "\xff\xfea\x00\n": "UTF-16"} {
		path := save(t, raw)
		if _, err := ReadFile(path, 1024); err == nil || !strings.Contains(err.Error(), want) || !strings.Contains(err.Error(), path) {
			t.Errorf("got %v, want the path and %q", err, want)
		}
	}
}

func TestTextThatCannotBeDecodedIsRefusedByName(t *testing.T) {
	for raw, want := range map[string]string{
		"a\x00\xe9\x00":                    "UTF-16 without a byte order mark",
		"\x00a\x00\xe9":                    "UTF-16 without a byte order mark",
		"\xff\xfe\x00\x00\xe9\x00\x00\x00": "UTF-32",
		"\x00\x00\xfe\xff\x00\x00\x00a":    "UTF-32",
		"\xff\xfea\x00\n\x00bc\n":          "mixes encodings",
	} {
		_, whole := Decode([]byte(raw))
		_, streamed := io.ReadAll(NewReader(iotest.OneByteReader(strings.NewReader(raw))))
		for _, err := range []error{whole, streamed} {
			if err == nil || !strings.Contains(err.Error(), want) {
				t.Errorf("%q: got %v, want %q", raw, err, want)
			}
		}
	}
}

func FuzzStreamMatchesDecode(f *testing.F) {
	for _, raw := range append([]string{"", "1", BOM, "\xff\xfe"}, encoded...) {
		f.Add([]byte(raw))
	}
	f.Fuzz(func(t *testing.T, raw []byte) {
		want, err := Decode(raw)
		if err != nil {
			return
		}
		got, err := io.ReadAll(NewReader(iotest.OneByteReader(bytes.NewReader(raw))))
		if err != nil || !bytes.Equal(got, want) {
			t.Errorf("streamed %q, %v; want %q", got, err, want)
		}
	})
}
