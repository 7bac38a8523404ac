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
	"a\x00\xe9\x00\x3d\xd8\x00\xde\r\x00\n\x00",
	"\xfe\xff\x00a\x00\xe9\xd8\x3d\xde\x00\x00\r\x00\n",
	"\x00a\x00\xe9\xd8\x3d\xde\x00\x00\r\x00\n",
	"\xff\xfe\x00\x00a\x00\x00\x00\xe9\x00\x00\x00\x00\xf6\x01\x00\r\x00\x00\x00\n\x00\x00\x00",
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
