package engine

import (
	"testing"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/engine/internal/dispatch"
	"github.com/surehook/surehook/engine/internal/dispatch/schedule"
	"github.com/surehook/surehook/internal/core/storage"
)

func TestWaitingReasonInACluster(t *testing.T) {
	const here, other = 1, 2
	now := time.Now()
	broken := LaneStats{Limit: 1, Waiting: schedule.WaitBreaker}
	for name, c := range map[string]struct {
		state     waitState
		claimedBy int64
		want      dispatch.WaitReason
	}{
		"local breaker":        {waitState{lane: broken, hasLane: true}, 0, schedule.WaitBreaker},
		"claimed elsewhere":    {waitState{lane: broken, hasLane: true}, other, waitOtherNode},
		"no share of the cap":  {waitState{hasLane: true}, 0, waitOtherNode},
		"API-only node":        {waitState{apiOnly: true}, 0, waitOtherNode},
		"nothing in the way":   {waitState{lane: LaneStats{Limit: 8}, hasLane: true}, here, waitReady},
		"suspended partner":    {waitState{endpoint: &surehook.Endpoint{Enabled: true}, suspended: true, apiOnly: true}, 0, schedule.WaitHeld},
		"endpoint is disabled": {waitState{endpoint: &surehook.Endpoint{}}, 0, waitDisabled},
	} {
		c.state.lease = storage.Lease{Epoch: here, Nodes: []int64{here, other}}
		if got := c.state.deliveryReason(&surehook.DeliveryView{NextAttemptAt: now, ClaimedBy: c.claimedBy}, now); got != c.want {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}
