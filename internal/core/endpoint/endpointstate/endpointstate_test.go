package endpointstate

import (
	"testing"

	"github.com/surehook/surehook"
)

func TestDecide(t *testing.T) {
	const untested = surehook.ReasonURLChanged
	tests := map[string]struct {
		facts                  Facts
		queues, keeps, replays bool
		reason                 Reason
	}{
		"enabled":                {Facts{Enabled: true}, true, true, true, 0},
		"paused":                 {Facts{Enabled: true, Paused: true}, true, true, true, Paused},
		"recovering":             {Facts{Enabled: true, Recovering: true}, true, true, true, Recovering},
		"paused and recovering":  {Facts{Enabled: true, Paused: true, Recovering: true}, true, true, true, Paused},
		"suspended and paused":   {Facts{Enabled: true, Paused: true, Suspended: true}, true, true, true, Suspended},
		"untested":               {Facts{DisabledReason: untested, Paused: true}, true, true, false, Untested},
		"untested with pylota":   {Facts{DisabledReason: untested, Profile: "pylota"}, false, true, false, Untested},
		"disabled and suspended": {Facts{DisabledReason: surehook.ReasonGone, Suspended: true}, false, false, false, Disabled},
		"disabled inbox":         {Facts{DisabledReason: surehook.ReasonManual, Pulled: true}, false, false, false, 0},
		"disabled, paused inbox": {Facts{DisabledReason: surehook.ReasonManual, Pulled: true, Paused: true}, false, false, false, Paused},
		"deleted while untested": {Facts{DisabledReason: untested, Deleted: true}, false, false, false, Deleted},
	}
	for name, want := range tests {
		got := Decide(want.facts)
		if got.Queues != want.queues || got.Keeps != want.keeps || got.Replays != want.replays {
			t.Errorf("%s: state = %+v", name, got)
		}
		if got.Reason() != want.reason || got.Sends() != (want.reason == 0) {
			t.Errorf("%s: reason = %d, want %d", name, got.Reason(), want.reason)
		}
	}
}
