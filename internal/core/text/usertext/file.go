package usertext

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"io"
	"os"

	"golang.org/x/text/encoding"
	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/encoding/unicode/utf32"

	"github.com/surehook/surehook/internal/core/text/parse"
)

// BOM is the UTF-8 byte order mark.
const BOM = "\ufeff"

// MaxSecret is the size limit of a file of secrets, in bytes.
const MaxSecret = 64 << 10

// Encoding names a text encoding in a form that is suitable for messages.
type Encoding string

// The encodings that DetectEncoding distinguishes.
const (
	UTF8    Encoding = "UTF-8"
	UTF8BOM Encoding = "UTF-8 with a byte order mark"
	UTF16LE Encoding = "UTF-16LE"
	UTF16BE Encoding = "UTF-16BE"
	UTF32LE Encoding = "UTF-32LE"
	UTF32BE Encoding = "UTF-32BE"
)

var wideEncodings = map[Encoding]encoding.Encoding{
	UTF16LE: unicode.UTF16(unicode.LittleEndian, unicode.UseBOM),
	UTF16BE: unicode.UTF16(unicode.BigEndian, unicode.UseBOM),
	UTF32LE: utf32.UTF32(utf32.LittleEndian, utf32.UseBOM),
	UTF32BE: utf32.UTF32(utf32.BigEndian, utf32.UseBOM),
}

// Wide reports whether e is UTF-16 or UTF-32.
func (e Encoding) Wide() bool { return wideEncodings[e] != nil }

// DetectEncoding identifies the encoding from the first four bytes. Without a byte order mark,
// UTF-16 is recognized if the first character is ASCII, as it is in JSON, YAML and PEM.
func DetectEncoding(head []byte) Encoding {
	starts := func(mark string) bool { return bytes.HasPrefix(head, []byte(mark)) }
	ascii := func(b byte) bool { return b >= '\t' && b <= '~' }
	switch {
	case len(head) < 2:
		return UTF8
	case starts(BOM):
		return UTF8BOM
	case starts("\xff\xfe\x00\x00"):
		return UTF32LE
	case starts("\x00\x00\xfe\xff"):
		return UTF32BE
	case starts("\xff\xfe"), ascii(head[0]) && head[1] == 0:
		return UTF16LE
	case starts("\xfe\xff"), head[0] == 0 && ascii(head[1]):
		return UTF16BE
	}
	return UTF8
}

// Decode converts raw to UTF-8 without a byte order mark. The result may alias raw.
func Decode(raw []byte) ([]byte, error) {
	enc := DetectEncoding(raw)
	if !enc.Wide() {
		return bytes.TrimPrefix(raw, []byte(BOM)), nil
	}
	if len(raw)%2 != 0 {
		return nil, fmt.Errorf("the text starts as %s but is truncated or mixes encodings; save it as UTF-8", enc)
	}
	return wideEncodings[enc].NewDecoder().Bytes(raw)
}

// NewReader is the streaming form of Decode. It reads nothing before the first Read
// and has no size limit, so the caller must bound each record. An incomplete UTF-16
// character becomes U+FFFD.
func NewReader(r io.Reader) io.Reader { return &reader{source: r} }

type reader struct {
	source  io.Reader
	decoded io.Reader
}

func (r *reader) Read(p []byte) (int, error) {
	if r.decoded == nil {
		raw := bufio.NewReaderSize(r.source, max(len(p), 4096)) // so that the first read is not cut short
		head, err := raw.Peek(4)
		if err != nil && !errors.Is(err, io.EOF) {
			return 0, err
		}
		r.decoded = raw
		if enc := DetectEncoding(head); enc.Wide() {
			r.decoded = wideEncodings[enc].NewDecoder().Reader(raw)
		} else if enc == UTF8BOM {
			_, _ = raw.Discard(len(BOM)) // Peek has buffered these bytes
		}
	}
	return r.decoded.Read(p)
}

// ReadAll reads and decodes r, which may hold at most limit bytes before decoding.
func ReadAll(r io.Reader, limit int64) ([]byte, error) {
	raw, err := io.ReadAll(io.LimitReader(r, limit+1))
	if err != nil {
		return nil, err
	}
	if int64(len(raw)) > limit {
		return nil, fmt.Errorf("the text is too large for the limit of %s", parse.FormatSize(limit))
	}
	return Decode(raw)
}

// ReadFile is ReadAll for a file. Its errors are of type *os.PathError.
func ReadFile(path string, limit int64) ([]byte, error) {
	f, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	text, err := ReadAll(f, limit)
	if _, named := errors.AsType[*os.PathError](err); err != nil && !named {
		err = &os.PathError{Op: "read", Path: path, Err: err}
	}
	return text, err
}

// ReadSecret reads a file of at most MaxSecret bytes and trims it with parse.Trim.
func ReadSecret(path string) (string, error) {
	text, err := ReadFile(path, MaxSecret)
	return parse.Trim(string(text)), err
}
