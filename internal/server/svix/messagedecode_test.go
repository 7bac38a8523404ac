package svix

import (
	"encoding/json"
	"reflect"
	"testing"
	"unicode/utf8"

	usecase "github.com/surehook/surehook/internal/service/svix"
)

func FuzzDecodeMessage(f *testing.F) {
	for _, seed := range []string{`{"payload": {"a":"}"} ,"eventType":"t"}`, `{"payload":{},"Payload":[]}`, `{"x":{"payload":{}}}`, `{"payload":{`} {
		f.Add([]byte(seed))
	}
	f.Fuzz(func(t *testing.T, body []byte) {
		var fast, general usecase.MessageInput
		r := &request{body: body}
		accepted := r.decodeMessage(&fast) == nil && json.Valid(fast.Payload) && utf8.Valid(fast.Payload)
		if want := r.decode(&general) == nil && general.Payload != nil; accepted != want || accepted && !reflect.DeepEqual(fast, general) {
			t.Errorf("got %+v, want %+v", fast, general)
		}
	})
}
