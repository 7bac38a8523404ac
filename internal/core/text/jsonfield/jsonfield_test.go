package jsonfield

import (
	"encoding/json"
	"encoding/json/jsontext"
	"errors"
	"testing"
)

type wrapper[T any] struct{ Value T }

func (w *wrapper[T]) UnmarshalJSON(data []byte) error { return json.Unmarshal(data, &w.Value) }

func (w *wrapper[T]) UnmarshalJSONFrom(d *jsontext.Decoder) error { return Unmarshal(d, w) }

type limits struct {
	Waits []int        `json:"waits,omitempty"`
	Rate  wrapper[int] `json:"rate"`
}

type input struct {
	limits

	Headers map[string]string `json:"headers"`
	Named   map[string]limits `json:"named"`
	List    []*limits         `json:"list"`
	Wrapped wrapper[limits]   `json:"wrapped"`
}

func TestPathHasOnlyFieldNames(t *testing.T) {
	for text, want := range map[string]string{
		`1`:                                "",
		`{"WAITS":[1,"x"]}`:                "waits",
		`{"rate":"x"}`:                     "rate",
		`{"headers":{"waits":1}}`:          "headers",
		`{"named":{"a.b":{"waits":"x"}}}`:  "named.waits",
		`{"list":[{},{"rate":true}]}`:      "list.rate",
		`{"wrapped":{"waits":[1.5]}}`:      "wrapped.waits",
		`{"wrapped":{"rate":{}},"rate":1}`: "wrapped.rate",
	} {
		var in input
		err := json.Unmarshal([]byte(text), &in)
		mistyped, ok := errors.AsType[*json.UnmarshalTypeError](err)
		if !ok {
			t.Errorf("%s: got %v, want a type error", text, err)
		} else if got := Path(&in, mistyped); got != want {
			t.Errorf("%s: got %q, want %q", text, got, want)
		}
	}
}
