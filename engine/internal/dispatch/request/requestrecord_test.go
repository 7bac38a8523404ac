package request

import (
	"bytes"
	"testing"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/event/expr"
)

func FuzzSentRequestReturnsNoOtherBody(f *testing.F) {
	f.Add("\x00https://example.com/\n\n\nagent\nA B\n")
	f.Add("\x03https://example.com/\n\nthin\n\n\nother.type")
	f.Add("")
	f.Fuzz(func(t *testing.T, snapshot string) {
		event := &surehook.Event{ID: "e", Type: "t", Data: []byte("1")}
		body := Render(event, surehook.EnvelopeStandard, event.ID)
		a := &surehook.Attempt{RequestRecord: (&Route{snapshot: snapshot}).requestRecord(body)}
		if sent := Rebuild(a, event, expr.Plan{}, nil); sent != nil && sent.Body != nil && !bytes.Equal(sent.Body, body) {
			t.Errorf("got %s, sent %s", sent.Body, body)
		}
	})
}
