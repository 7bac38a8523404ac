package expr

import (
	"strings"
	"testing"

	"github.com/surehook/surehook"
)

func TestARequestTransformThatAlwaysFailsIsRefused(t *testing.T) {
	for source, want := range map[string]string{
		`{"path": "orders/1"}`:                     "column 10: path must be a list",
		`{"path": "/orders/" + event.data.id}`:     "path must be a list",
		`{"path": event.id + "/" + event.type}`:    "path must be a list",
		`{"path": {"a": 1}}`:                       "path must be a list",
		`{"path": [event.id, ".."]}`:               "path[1] is or contains a dot segment",
		`{"path": ["", "a"]}`:                      "path[0] is empty",
		`{"query": "id=" + event.id}`:              "query must be a map",
		`{"headers": ["A: b"]}`:                    "headers must be a map",
		`{"headers": {"Authorization": event.id}}`: `"Authorization" is reserved`,
		`{"headers": {"X-A:": 1}}`:                 `"X-A:" is not a valid header name`,
	} {
		_, err := NewEvaluator().Try(t.Context(), RequestTransform, &surehook.Endpoint{RequestTransform: source}, nil)
		if surehook.CodeOf(err) != surehook.InvalidRequest || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %s", source, err, want)
		}
	}
}

func TestARequestTransformThatCanSucceedIsAccepted(t *testing.T) {
	for _, source := range []string{
		`event.data`,
		`{"path": null, "query": null, "headers": null}`,
		`{"path": ["a", 1, "." + event.id] + event.data.more}`,
		`{"path": ("a/" + event.id).split("/")}`,
		`{?"path": event.data.?path, "query": {"Host": 1}, "headers": {event.id: 1, "X-A": "Host"}}`,
	} {
		if _, err := NewEvaluator().Try(t.Context(), RequestTransform, &surehook.Endpoint{RequestTransform: source}, nil); err != nil {
			t.Errorf("%s: %v", source, err)
		}
	}
}
