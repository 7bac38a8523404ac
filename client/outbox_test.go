package client_test

import (
	"testing"

	"github.com/tidwall/gjson"

	"github.com/surehook/surehook/client"
)

func TestAnOutboxRowCarriesATraceparent(t *testing.T) {
	const trace = "00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01"
	event := must[client.Event](t)(client.ParseEvent([]byte(`{"type":"a.b","data":1,"traceparent":"` + trace + `"}`)))
	row := must[string](t)(client.Outbox{}.Row(event))
	if gjson.Get(row, "traceparent").Str != trace {
		t.Errorf("the row is %s, want the traceparent %s", row, trace)
	}
}
