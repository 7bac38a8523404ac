package usertext

import "bytes"

// Encoding names a text encoding in a message.
type Encoding string

// The encodings that EncodingOf names. Decode reads the first three.
const (
	UTF8          Encoding = "UTF-8"
	UTF8BOM       Encoding = "UTF-8 with a byte order mark"
	UTF16         Encoding = "UTF-16"
	UTF16Unmarked Encoding = "UTF-16 without a byte order mark"
	UTF32         Encoding = "UTF-32"
)

const utf32LEMark = "\xff\xfe\x00\x00"

// Wide reports whether e is UTF-16 or UTF-32.
func (e Encoding) Wide() bool { return e != UTF8 && e != UTF8BOM }

// EncodingOf names the encoding that a text's first four bytes suggest, to explain a refusal or a
// warning. Without a mark, UTF-16 is recognized if the first character is ASCII, as it is in JSON, YAML and PEM.
func EncodingOf(head []byte) Encoding {
	starts := func(mark string) bool { return bytes.HasPrefix(head, []byte(mark)) }
	switch {
	case starts(BOM):
		return UTF8BOM
	case starts(utf32LEMark), starts("\x00\x00\xfe\xff"):
		return UTF32
	case starts("\xff\xfe"), starts("\xfe\xff"):
		return UTF16
	case len(head) > 1 && min(head[0], head[1]) == 0 && '\t' <= head[0]|head[1] && head[0]|head[1] <= '~':
		return UTF16Unmarked
	}
	return UTF8
}
