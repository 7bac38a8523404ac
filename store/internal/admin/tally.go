package admin

import (
	"slices"
	"time"

	"github.com/surehook/surehook"
)

// Tally collects one endpoint's newly stored attempts in a batch, for its health
// and its operational events. A repeated batch stores none, so it emits nothing.
type Tally struct {
	surehook.Tally
	success, failure *surehook.Attempt // the last of each
	exhausted        []notice
	health           []notice
	messages         []notice // in Svix's format
}

// Add counts an outcome whose attempt was stored for the first time.
func (t *Tally) Add(o *surehook.Outcome) {
	t.Tally.Add(o)
	t.addMessageNotice(o)
	a := o.Attempt
	if a.Status == surehook.AttemptSucceeded {
		t.success = a
		return
	}
	if !reportable(a) {
		return
	}
	if !a.Code.Ours() {
		t.failure = a
	}
	if o.Decision == surehook.Bury && !a.Late && a.Code != surehook.EndpointDisabled && a.Code != surehook.EventUnavailable {
		t.exhausted = append(t.exhausted, attemptNotice(surehook.TypeDeliveryExhausted, a))
	}
}

// Failing returns the new value of the endpoint's reported_failing column, given
// its health after the batch. Enabling an endpoint resets its failure count but not
// this column, so only a success counts as a recovery.
//
// EmitOutcomes reports the transition that the last call found. If there is one,
// the caller must hold the endpoint's lock and store the result.
func (t *Tally) Failing(was bool, h surehook.Health) bool {
	t.health = nil
	switch failing := h.ConsecutiveFailures >= surehook.FailingFrom; {
	case !was && failing && t.failure != nil:
		n := attemptNotice(surehook.TypeEndpointFailing, t.failure)
		n.Data.ConsecutiveFailures, n.Data.FailingSince = h.ConsecutiveFailures, h.FirstFailureAt.UTC().Truncate(time.Millisecond)
		t.health = []notice{n}
		return true
	case was && !failing && t.success != nil:
		t.health = []notice{attemptNotice(surehook.TypeEndpointRecovered, t.success)}
		return false
	}
	return was
}

func attemptNotice(eventType string, a *surehook.Attempt) notice {
	return notice{Type: eventType, Data: surehook.OperationalData{LastAttempt: &surehook.OperationalAttempt{
		ID: a.ID, EventID: a.EventID, EventType: a.EventType, EventTenantID: a.EventTenant,
		Number: a.Number, HTTPStatus: a.HTTPStatus, Code: a.Code, CreatedAt: a.CreatedAt.UTC().Truncate(time.Millisecond),
	}}}
}

// EmitOutcomes writes the operational events of a batch. It runs no statement if
// there are none, and one if the installation has no subscribers. It locks rate
// limit windows, which come after endpoints and before the configuration version.
func EmitOutcomes(tx Tx, tallies map[int64]*Tally) error {
	var keys []int64
	for key, t := range tallies {
		if len(t.exhausted)+len(t.health)+len(t.messages) > 0 {
			keys = append(keys, key)
		}
	}
	if len(keys) == 0 {
		return nil
	}
	if subscribed, err := scalar[bool](tx, "result", `SELECT EXISTS (`+subscribers+`)`); err != nil || !subscribed {
		return err
	}
	slices.Sort(keys)
	for _, key := range keys {
		if err := exhaustedLimit.emit(tx, key, tallies[key].exhausted); err != nil {
			return err
		}
		if err := healthLimit.emit(tx, key, tallies[key].health); err != nil {
			return err
		}
		if err := tallies[key].emitMessageNotices(tx, key); err != nil {
			return err
		}
	}
	return nil
}
