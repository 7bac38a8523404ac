package endpoints

import (
	"strings"
	"testing"

	"github.com/surehook/surehook/client"
)

func TestOutageSummarySaysWhenCountingStopped(t *testing.T) {
	const stopped = "Counting stopped early, so other events may be undelivered."
	for want, skipped := range map[string]client.Skipped{
		stopped: {More: true},
		"At least 10,000 deliveries failed in the outage. " + stopped:                                                   {Failed: 10_000, More: true},
		"1 event was skipped while the endpoint was disabled. A replay leaves out 1 event that its filter now rejects.": {Events: 1, LeftOut: client.LeftOut{Filtered: 1}},
	} {
		if got := strings.Join(outageSummary(&skipped), " "); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
