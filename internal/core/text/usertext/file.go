package usertext

import (
	"errors"
	"fmt"
	"io"
	"os"

	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"

	"github.com/surehook/surehook/internal/core/text/parse"
)

// BOM is the UTF-8 byte order mark.
const BOM = "\ufeff"

// MaxSecret is the size limit of a file of secrets, in bytes.
const MaxSecret = 64 << 10

// Decode converts raw to UTF-8 without a byte order mark.
func Decode(raw []byte) ([]byte, error) {
	text, _, err := transform.Bytes(newDecoder(), raw)
	return text, err
}

// NewReader is the streaming form of Decode. It has no size limit, so the caller must bound each record.
func NewReader(r io.Reader) io.Reader { return transform.NewReader(r, newDecoder()) }

// decoder fails where the library's decoder would return wrong text.
type decoder struct {
	transform.Transformer
	encoding Encoding // empty before the first bytes
}

func newDecoder() *decoder { return &decoder{Transformer: unicode.BOMOverride(transform.Nop)} }

func (d *decoder) Transform(dst, src []byte, atEOF bool) (nDst, nSrc int, err error) {
	if d.encoding == "" {
		if len(src) < len(utf32LEMark) && !atEOF {
			return 0, 0, transform.ErrShortSrc
		}
		d.encoding = EncodingOf(src)
	}
	switch {
	case d.encoding == UTF32, d.encoding == UTF16Unmarked:
		return 0, 0, fmt.Errorf("the text is in %s; save it as UTF-8", d.encoding)
	case d.encoding == UTF16 && atEOF && len(src)%2 != 0:
		return 0, 0, errors.New("the text starts as UTF-16 but is truncated or mixes encodings; save it as UTF-8")
	}
	return d.Transformer.Transform(dst, src, atEOF)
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
