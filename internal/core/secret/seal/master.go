package seal

import (
	"bufio"
	"bytes"
	"encoding/base64"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"strings"

	"github.com/surehook/surehook/internal/core/system/durable"
	textparse "github.com/surehook/surehook/internal/core/text/parse"
	"github.com/surehook/surehook/internal/core/text/usertext"
)

const maxKeyFile = usertext.MaxSecret

// ParseKey reads a master key: 32 bytes in standard base64, padded or not, or
// in hex. The two can't be confused: they differ in length. The error doesn't
// repeat the text.
func ParseKey(s string) ([]byte, error) {
	// The decoder skips line breaks.
	if strings.ContainsAny(s, " \t\r\n") {
		return nil, errors.New("bad master key: it contains white space")
	}
	switch len(s) {
	case hex.EncodedLen(keySize):
		if key, err := hex.DecodeString(s); err == nil {
			return key, nil
		}
	case base64.StdEncoding.EncodedLen(keySize):
		if key, err := base64.StdEncoding.Strict().DecodeString(s); err == nil && len(key) == keySize {
			return key, nil
		}
	case base64.RawStdEncoding.EncodedLen(keySize):
		if key, err := base64.RawStdEncoding.Strict().DecodeString(s); err == nil {
			return key, nil
		}
	default:
		return nil, fmt.Errorf("bad master key: %d characters; expected 44 in base64 or 64 in hex (32 bytes)", len(s))
	}
	return nil, errors.New("bad master key: its characters are neither standard base64 nor hex")
}

// ParseKeys reads the keys of a file or an environment value: one a line, the
// first current, the others for what is still sealed under them. Empty lines
// and lines that begin with # are skipped.
func ParseKeys(text string) ([][]byte, error) {
	var keys [][]byte
	lines := bufio.NewScanner(strings.NewReader(text))
	for n := 1; lines.Scan(); n++ {
		line := textparse.Trim(lines.Text())
		if line == "" || strings.HasPrefix(line, "#") {
			continue
		}
		key, err := ParseKey(line)
		if err != nil {
			return nil, fmt.Errorf("line %d: %w", n, err)
		}
		keys = append(keys, key)
	}
	if lines.Err() != nil {
		return nil, errors.New("bad master key: a line is too long")
	}
	if len(keys) == 0 {
		return nil, errors.New("no master key found")
	}
	return keys, nil
}

// ModeWarning describes who besides its owner can access a key file, or returns ""
// if nobody can. This is not an error, because container platforms set such modes
// on read-only mounts.
func ModeWarning(path string) string {
	info, err := os.Stat(path)
	if err != nil || sharedBits(info.Mode()) == 0 {
		return ""
	}
	who := "its group"
	if sharedBits(info.Mode())&0o007 != 0 {
		who = "all users"
	}
	return fmt.Sprintf("master key file %s is accessible to %s (mode %04o); this is normal for a container's secrets and volumes, otherwise run chmod 600 on it",
		path, who, info.Mode().Perm())
}

// ReadKeys reads a key file. It refuses a file that any user can write, since
// anyone could have chosen the key.
func ReadKeys(path string) ([][]byte, error) {
	f, err := os.Open(path)
	if err != nil {
		return nil, fmt.Errorf("master key file: %w", err)
	}
	defer f.Close()
	info, err := f.Stat() // of what was opened, so that nothing can change in between
	if err != nil {
		return nil, fmt.Errorf("master key file: %w", err)
	}
	if !info.Mode().IsRegular() {
		return nil, fmt.Errorf("master key file %s is not a regular file", path)
	}
	if mode := info.Mode().Perm(); sharedBits(mode)&0o002 != 0 {
		return nil, fmt.Errorf("master key file %s is writable by all users (mode %04o); run chmod 600 %s, mount it with mode 0440, or use SUREHOOK_MASTER_KEY", path, mode, path)
	}
	text, err := usertext.ReadAll(f, maxKeyFile)
	if err != nil {
		return nil, fmt.Errorf("master key file %s: %w", path, err)
	}
	keys, err := ParseKeys(string(text))
	if err != nil {
		return nil, fmt.Errorf("%s: %w", path, err)
	}
	return keys, nil
}

// CreateKey makes a master key from rand and writes it to a new file of mode
// 0600: complete and on disk, or not there at all. An existing file is never
// replaced: that would lose what is sealed under it. The error is then
// fs.ErrExist.
func CreateKey(path string, rand io.Reader) ([]byte, error) {
	key := make([]byte, keySize)
	if _, err := io.ReadFull(rand, key); err != nil {
		return nil, fmt.Errorf("new master key: %w", err)
	}
	var text bytes.Buffer
	fmt.Fprintf(&text, "# Surehook's master key. Signing secrets cannot be read without it. Keep a copy separate from the data.\n%s\n",
		base64.StdEncoding.EncodeToString(key))
	if err := durable.Create(path, text.Bytes()); err != nil {
		return nil, fmt.Errorf("new master key file: %w", err)
	}
	return key, nil
}

// LoadOrCreate reads a key file, or makes it where there is none. created
// tells which. Two processes that start at once end with the same key.
func LoadOrCreate(path string, rand io.Reader) (keys [][]byte, created bool, err error) {
	keys, err = ReadKeys(path)
	if !errors.Is(err, fs.ErrNotExist) {
		return keys, false, err
	}
	key, err := CreateKey(path, rand)
	if errors.Is(err, fs.ErrExist) { // another process was first
		keys, err = ReadKeys(path)
		return keys, false, err
	}
	if err != nil {
		return nil, false, err
	}
	return [][]byte{key}, true, nil
}
