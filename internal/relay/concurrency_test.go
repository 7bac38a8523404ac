package relay

import (
	"testing"
	"time"

	"github.com/surehook/surehook/internal/relay/config"
	"github.com/surehook/surehook/internal/testkit/receivertest"
)

func TestTheFileSetsAndRemovesTheCap(t *testing.T) {
	url := receivertest.New(t, nil).URL
	r, _, store := open(t, url)
	s := &config.Subscriber{ID: "siem", URL: url, Retry: config.Retry{BaseDelay: time.Second, MaxDelay: time.Second}}
	for i, step := range []struct {
		file *int
		want int
	}{{new(8), 8}, {new(0), 0}, {new(3), 3}, {nil, 0}} {
		s.Concurrency = step.file
		if err := r.declareEndpoint(t.Context(), s, 1); err != nil {
			t.Fatal(err)
		}
		if ep, err := store.Endpoint(t.Context(), s.Hook(1)); err != nil || ep.Limits.Concurrency != step.want {
			t.Fatalf("step %d: got %+v, %v; want concurrency %d", i, ep, err, step.want)
		}
	}
}
