package rawjson

import (
	"bytes"
	"encoding/json"
	"testing"
)

func TestEncodePageMatchesTheStandardEncoder(t *testing.T) {
	type page struct {
		Items []json.RawMessage `json:"items"`
		Next  string            `json:"next"`
	}
	items := []json.RawMessage{[]byte(`{"a": "<[\n"}`), []byte("[ ]"), []byte("1")}
	for count := range len(items) + 1 {
		for _, escapeHTML := range []bool{false, true} {
			var want bytes.Buffer
			encoder := json.NewEncoder(&want)
			encoder.SetEscapeHTML(escapeHTML)
			if err := encoder.Encode(page{items[:count], "[]"}); err != nil {
				t.Fatal(err)
			}
			got, err := EncodePage(page{items[:0], "[]"}, items[:count], escapeHTML)
			if err != nil || string(got) != want.String() {
				t.Errorf("got %s, %v; want %s", got, err, &want)
			}
		}
	}
	if _, err := EncodePage(page{Items: items[:0]}, []json.RawMessage{[]byte("{")}, false); err == nil {
		t.Error("an invalid item was encoded")
	}
}
