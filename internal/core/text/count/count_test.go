package count_test

import (
	"encoding/json"
	"testing"

	"github.com/surehook/surehook/internal/core/text/count"
)

func TestCountSaysWhetherItIsExact(t *testing.T) {
	for _, c := range []struct {
		count              count.Count
		text, phrase, json string
	}{
		{count.Count{}, "0", "0 events", "0"},
		{count.Exact(1), "1", "1 event", "1"},
		{count.UpTo(1000, 1000), "1,000", "1,000 events", "1000"},
		{count.UpTo(1001, 1000), "1,000+", "At least 1,000 events", "1000"},
		{count.Of(0, true), "unknown", "An unknown number of events", "0"},
		{count.Exact(1).Plus(count.Of(0, true)), "1+", "At least 1 event", "1"},
	} {
		encoded, err := json.Marshal(c.count)
		if c.count.String() != c.text || c.count.Phrase("event", "events") != c.phrase || string(encoded) != c.json || err != nil {
			t.Errorf("got %q, %q and %s (%v), want %q, %q and %s", c.count, c.count.Phrase("event", "events"), encoded, err, c.text, c.phrase, c.json)
		}
	}
}
