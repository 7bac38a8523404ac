package admin

import (
	"cmp"
	"slices"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/endpoint/endpointstate"
	"github.com/surehook/surehook/internal/core/endpoint/retry"
	"github.com/surehook/surehook/internal/core/storage"
)

// Tally collects one endpoint's newly stored attempts in a batch, for its health
// and its operational events. A repeated batch stores none, so it emits nothing.
type Tally struct {
	storage.HealthTally
	end              time.Time         // when the last attempt finished, by the clock of the node that made it
	success, failure *surehook.Attempt // the last of each
	expired          int               // deliveries that ended for their age
	exhausted        []notice
	health           []notice
	messages         []notice // in Svix's format

	// For email:
	startedFailing *storage.HealthNotice
	resumed        bool // a success ended a run of failures, which may have been reported
}

// Add counts an outcome whose attempt was stored for the first time.
func (t *Tally) Add(o *storage.Outcome) {
	t.HealthTally.Add(o)
	t.addMessageNotice(o)
	a := o.Attempt
	if done := a.CreatedAt.Add(a.Duration); done.After(t.end) {
		t.end = done
	}
	if a.Status == surehook.AttemptSucceeded {
		t.success = a
		return
	}
	if retry.Expired(a) {
		t.expired++
	}
	if !reportable(a) {
		return
	}
	if !a.Code.Ours() || a.Code == surehook.FilterFailed || a.Code == surehook.TransformFailed {
		t.failure = a
	}
	if o.Decision == surehook.DecisionFail && !a.Late && a.Code != surehook.EndpointDisabled && a.Code != surehook.EventUnavailable {
		t.exhausted = append(t.exhausted, attemptNotice(surehook.TypeDeliveryExhausted, a))
	}
}

// Failing returns the new value of the endpoint's reported_failing column, given
// its health before and after the batch. Enabling an endpoint resets its failure count but not
// this column, so only a success counts as a recovery.
//
// EmitOutcomes reports the transition that the last call found. If there is one,
// the caller must hold the endpoint's lock and store the result.
func (t *Tally) Failing(was bool, before, h surehook.Health) bool {
	t.health = nil
	t.startedFailing = nil
	t.resumed = false
	if t.success != nil && h.LastSuccessAt.After(before.LastSuccessAt) {
		t.resumed = before.LastFailureAt.After(before.LastSuccessAt)
	}
	failing := endpointstate.AfterFailures(h.Failures()) == surehook.Failing
	if was {
		if t.success == nil || failing {
			t.resumed = false
			return true
		}
		t.health = []notice{attemptNotice(surehook.TypeEndpointRecovered, t.success)}
		t.resumed = true
		return false
	}
	if !failing || t.failure == nil {
		return false
	}
	since := cmp.Or(h.FirstFailureAt, t.failure.CreatedAt) // a failed expression stores no time
	n := attemptNotice(surehook.TypeEndpointFailing, t.failure)
	n.Data.ConsecutiveFailures = h.Failures()
	n.Data.FailingSince = since.UTC().Truncate(time.Millisecond)
	t.health = []notice{n}
	t.startedFailing = new(failureNotice(storage.Failing, t.failure, since))
	t.resumed = false
	return true
}

func attemptNotice(eventType string, a *surehook.Attempt) notice {
	return notice{Type: eventType, Data: surehook.OperationalData{LastAttempt: &surehook.OperationalAttempt{
		ID: a.ID, EventID: a.EventID, EventType: a.EventType, EventTenantID: a.EventTenant,
		Number: a.Number, HTTPStatus: a.HTTPStatus, Code: a.Code, CreatedAt: a.CreatedAt.UTC().Truncate(time.Millisecond),
	}}}
}

// EmitOutcomes writes the notices for email and the operational events of a batch. For the
// events, it runs no statement if there are none, and one if nothing subscribes. It locks rate
// limit windows, which come after endpoints and before the configuration version.
func EmitOutcomes(tx Tx, tallies Tallies) error {
	if err := addHealthNotices(tx, tallies); err != nil {
		return err
	}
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

// Tallies has a batch's Tally for each endpoint.
type Tallies map[int64]*Tally

// Count adds an outcome whose attempt was stored for the first time to its endpoint's health and to out.
func (t Tallies) Count(o *storage.Outcome, out *storage.Recorded) {
	a := o.Attempt
	if a.Late {
		out.Late++
	}
	if a.Test {
		return
	}
	if t[a.EndpointKey] == nil {
		t[a.EndpointKey] = &Tally{}
	}
	t[a.EndpointKey].Add(o)
}
