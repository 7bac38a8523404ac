package engine

import (
	"cmp"
	"slices"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/engine/internal/dispatch"
	"github.com/surehook/surehook/engine/internal/dispatch/schedule"
	"github.com/surehook/surehook/internal/core/endpoint/endpointstate"
	"github.com/surehook/surehook/internal/core/storage"
)

// Reasons for waiting that a lane cannot know. Package dispatch has the others.
const (
	waitDisabled  dispatch.WaitReason = "disabled"
	waitPull      dispatch.WaitReason = "pull"
	waitSequence  dispatch.WaitReason = "sequence"
	waitScheduled dispatch.WaitReason = "scheduled"
	waitInFlight  dispatch.WaitReason = "in_flight"
	waitOtherNode dispatch.WaitReason = "other_node"
	waitNoNode    dispatch.WaitReason = "no_node"
	waitReady     dispatch.WaitReason = "ready"
)

// waitState is a snapshot of this node's knowledge about an endpoint.
type waitState struct {
	endpoint  *surehook.Endpoint // nil if this node has not loaded it
	suspended bool
	apiOnly   bool
	lease     storage.Lease
	lane      LaneStats
	hasLane   bool
	queued    bool // the delivery in question is in the lane's queue
}

func (s waitState) deliveryReason(d *surehook.DeliveryView, now time.Time) dispatch.WaitReason {
	claimedHere := d.ClaimedBy != 0 && d.ClaimedBy == s.lease.Epoch
	switch settings := s.settingsReason(); {
	case claimedHere && !s.queued && s.lane.InFlight > 0:
		return waitInFlight
	case settings == waitPull && d.Attempts == 0 && d.NextAttemptAt.After(now): // not in the inbox yet
		return waitScheduled
	case settings != "":
		return settings
	case d.ClaimedBy != 0 && !claimedHere:
		return waitOtherNode
	case d.NextAttemptAt.IsZero():
		return waitSequence
	case d.NextAttemptAt.After(now) && !claimedHere:
		return waitScheduled
	}
	return cmp.Or(s.nodeReason(), waitReady)
}

// settingsReason returns a reason that is stored, and so is the same on every node.
func (s waitState) settingsReason() dispatch.WaitReason {
	if s.endpoint == nil {
		return ""
	}
	switch endpointstate.OfSuspended(s.endpoint, s.suspended).Reason() {
	case endpointstate.Deleted, endpointstate.Disabled:
		return waitDisabled
	case endpointstate.Untested, endpointstate.Suspended, endpointstate.NoProfile, endpointstate.Damaged, endpointstate.Recovering:
		return schedule.WaitHeld
	case endpointstate.Paused:
		return schedule.WaitPaused
	}
	if s.endpoint.Pulled() {
		return waitPull
	}
	return ""
}

// nodeReason returns why this node does not send a delivery that is due.
func (s waitState) nodeReason() dispatch.WaitReason {
	others := slices.ContainsFunc(s.lease.Nodes, func(epoch int64) bool { return epoch != s.lease.Epoch })
	switch {
	case others && (s.apiOnly || s.hasLane && s.lane.Limit == 0):
		return waitOtherNode
	case s.apiOnly:
		return waitNoNode
	}
	return s.lane.Waiting
}
