package rawjson

import (
	"bytes"
	"encoding/json"
)

// EncodePage encodes an object whose first member is an array with large items. empty
// is the same object with that array empty.
//
// encoding/json would double its buffer as the page grows, copy it, and keep it for reuse.
// That takes about six times the page's size, and this takes twice its size.
func EncodePage[T any](empty any, items []T, escapeHTML bool) ([]byte, error) {
	var buffer bytes.Buffer
	encoder := json.NewEncoder(&buffer)
	encoder.SetEscapeHTML(escapeHTML)
	encode := func(prefix string, v any) ([]byte, error) {
		buffer.Reset()
		buffer.WriteString(prefix)
		err := encoder.Encode(v)
		return bytes.Clone(bytes.TrimSuffix(buffer.Bytes(), []byte("\n"))), err
	}
	frame, err := encode("", empty)
	if err != nil {
		return nil, err
	}
	inside := bytes.IndexByte(frame, '[') + 1
	parts := [][]byte{frame[:inside]}
	separator := ""
	for i := range items {
		part, err := encode(separator, &items[i])
		if err != nil {
			return nil, err
		}
		parts = append(parts, part)
		separator = ","
	}
	return bytes.Join(append(parts, frame[inside:], []byte("\n")), nil), nil
}
