package client_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/surehook/surehook/client"
)

func TestParseEventRefusesOnlyACanceledEvent(t *testing.T) {
	for members, canceled := range map[string]bool{`"status":"scheduled"`: false, `"status":"canceled"`: true, `"canceled_at":"earlier"`: true} {
		_, err := client.ParseEvent([]byte(`{"type":"a","data":1,` + members + `}`))
		if (err != nil) != canceled || canceled && !strings.Contains(err.Error(), "was canceled") {
			t.Errorf("%s: %v", members, err)
		}
	}
}

func TestHeadersArePublishedAndCopied(t *testing.T) {
	_, c := start(t)
	event := must[client.Event](t)(client.ParseEvent([]byte(`{"type":"a","data":1,"headers":{"X-Shop":"café"}}`)))
	for _, id := range []string{"original", "copy"} {
		event.ID = id
		must[client.Receipt](t)(c.Publish(t.Context(), event))
		event = must[client.Event](t)(c.Event(t.Context(), id))
		if event.Headers["X-Shop"] != "café" {
			t.Errorf("the %s has the headers %q", id, event.Headers)
		}
	}
}

func TestHeadersThatWouldChangeOrBeLostAreRefused(t *testing.T) {
	for _, headers := range []string{`{"A":null}`, `{"A":1}`, `["A: b"]`} {
		_, err := client.ParseEvent([]byte(`{"type":"a","data":1,"headers":` + headers + `}`))
		if !strings.Contains(fmt.Sprint(err), "headers must be an object with string values") {
			t.Errorf("%s: %v", headers, err)
		}
	}
	_, c := start(t)
	event := client.Event{Type: "a", Data: []byte("1"), Subjects: []string{"s"}, Headers: map[string]string{"A": "b"}}
	if _, err := c.PublishTerminal(t.Context(), event); !strings.Contains(fmt.Sprint(err), "cannot have headers") {
		t.Errorf("a terminal event: %v", err)
	}
	event.Headers["A"] = "\xff"
	if _, err := c.Publish(t.Context(), event); !strings.Contains(fmt.Sprint(err), "valid UTF-8") {
		t.Errorf("invalid UTF-8: %v", err)
	}
}

func TestReadOnlyFieldsAreDroppedFromACopyAndRefusedInANewEvent(t *testing.T) {
	_, c := start(t)
	for _, field := range []string{`"alias":"a"`, `"cloudevent":{}`, `"uid":"u"`, `"tags":["t"]`, `"data_unavailable":"forbidden"`} {
		members := `"type":"a","data":1,` + field
		if _, err := client.ParseEvent([]byte(`{` + members + `}`)); !strings.Contains(fmt.Sprint(err), "cannot be published") {
			t.Errorf("a new event with %s: %v", field, err)
		}
		event := must[client.Event](t)(client.ParseEvent([]byte(`{` + members + `,"created_at":"earlier"}`)))
		if _, err := c.Publish(t.Context(), event); err != nil {
			t.Errorf("a copy with %s: %v", field, err)
		}
	}
}
