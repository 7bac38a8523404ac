package engine

import (
	"context"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/text/count"
)

// Limits of one replay request. A background replay has none.
const (
	MaxReplayIDs    = 100
	MaxReplayEvents = 1000
)

// ReplayRequest selects events to deliver again: by their IDs, or by when they occurred and,
// optionally, their status at the endpoint. It never selects an event that is erased or
// older than the replay window. Only IDs select a canceled delivery.
type ReplayRequest struct {
	IDs          []string
	Since, Until time.Time
	Status       string // "", missed, dead, failed, succeeded
	// AcceptedSince leaves events that were accepted earlier out of a time range. With the status
	// "missed", a scheduled event whose delivery failed counts as accepted at its DeliverAt.
	AcceptedSince time.Time
	// Permit, if set, is called with the type of each event that would be queued. If it
	// returns an error, the request fails and nothing is queued.
	Permit func(eventType string) error
	// Partner, if set, leaves out events that were not accepted under that partner.
	Partner string
	// HideScheduled makes the IDs of scheduled and canceled events unknown. A time range
	// still queues scheduled events for their time, because the endpoint would miss them otherwise.
	HideScheduled bool
}

// ReplayReceipt is the result of a replay.
type ReplayReceipt struct {
	Queued     int
	InProgress int              // left alone, because an attempt is in progress
	Filtered   int              // left out by ReplayEvents because the endpoint's filter rejects them
	LeftOut    surehook.LeftOut // by a time range with the status missed, dead or failed

	// Skipped lists the IDs that Replay left out under the pylota profile, or is nil.
	// It is a pointer so that receipts stay comparable.
	Skipped *[]SkippedEvent
}

// SkippedEvent is an ID that a replay left out.
type SkippedEvent struct {
	ID string
	// Reason is SkipUnavailable, SkipCanceled, SkipTest, SkipUnsubscribed or SkipFiltered.
	Reason SkipReason
}

// SkipReason says why a delivery cannot be replayed.
type SkipReason string

// The reasons for which a replay leaves a dead letter in place.
const (
	SkipErased           SkipReason = "event_erased"
	SkipCanceled         SkipReason = "event_canceled"
	SkipExpired          SkipReason = "event_expired"
	SkipTest             SkipReason = "test_event"
	SkipUnsubscribed     SkipReason = "not_subscribed"
	SkipFiltered         SkipReason = "filtered"
	SkipForbidden        SkipReason = "forbidden"
	SkipEndpointDisabled SkipReason = "endpoint_disabled"
	SkipEndpointDeleted  SkipReason = "endpoint_deleted"
)

// SkipUnavailable is the reason for an ID that is unknown, or whose event is erased or past
// the replay window.
const SkipUnavailable SkipReason = "event_unavailable"

// Replay queues past events for an endpoint again, each with a new run of
// attempts and the same webhook-id. All are queued, or none.
//
// With the pylota profile, IDs that cannot be replayed are skipped instead, and the endpoint
// may be disabled. The deliveries are then treated like its other pending ones.
func (e *Engine) Replay(ctx context.Context, id string, req ReplayRequest, by Actor) (ReplayReceipt, error) {
	return e.replayer.Replay(ctx, id, req, by)
}

// EventReplay names the events of a call of ReplayEvents. It is only for the server.
type EventReplay struct {
	Endpoint string
	Keys     []int64            // at most MaxReplayEvents
	Path     func(i int) string // names the i-th event in an error
	// Failed means that all of the deliveries have failed. No other node can then be
	// delaying a success of theirs, so the call does not wait for other nodes.
	Failed bool
}

// ReplayEvents queues events for an endpoint again. All that match the endpoint's filter are queued, or none.
func (e *Engine) ReplayEvents(ctx context.Context, r EventReplay, by Actor) (ReplayReceipt, error) {
	return e.replayer.ReplayEvents(ctx, r, by)
}

// CheckReplay returns the endpoint if ReplayEvents would accept these events, and queues nothing.
func (e *Engine) CheckReplay(ctx context.Context, r EventReplay) (*surehook.Endpoint, error) {
	return e.replayer.CheckReplay(ctx, r)
}

// SkippedLetters counts an endpoint's dead letters that a replay left in place for one reason.
type SkippedLetters struct {
	WebhookID string
	Reason    SkipReason
	Count     int
}

// DeadLetterReceipt is the result of ReplayDeadLetters.
type DeadLetterReceipt struct {
	Queued     int
	InProgress int
	Skipped    []SkippedLetters
}

// TypeCheck reports whether the caller may replay events of a type.
type TypeCheck func(eventType string) (bool, error)

// ReplayDeadLetters queues every dead letter that can be replayed, and counts the others
// by reason. Each endpoint's letters are queued in one transaction, so an ordered endpoint
// stays in order if successive calls pass ascending event keys. A nil permitted allows all types.
func (e *Engine) ReplayDeadLetters(ctx context.Context, letters []surehook.DeadLetter, permitted TypeCheck, by Actor) (DeadLetterReceipt, error) {
	return e.replayer.ReplayDeadLetters(ctx, letters, permitted, by)
}

// Resend makes one more attempt, whatever event types and subjects the endpoint subscribes
// to. A retry that was waiting still follows if it fails. It does nothing if the endpoint is
// disabled, or if an attempt is still in progress after about two seconds.
func (e *Engine) Resend(ctx context.Context, ep *surehook.Endpoint, ev *surehook.Event, by Actor) error {
	return e.replayer.Resend(ctx, ep, ev, by)
}

// StartReplay starts a background replay of a time range, with any number of events. It
// includes no event that is accepted later, and continues after a restart.
func (e *Engine) StartReplay(ctx context.Context, id string, req ReplayRequest, by Actor) (*surehook.Replay, error) {
	return e.replayer.StartReplay(ctx, id, req, by)
}

// StartTask starts a background replay that has a Task, and the task's kind as its Status.
// It continues after a restart.
func (e *Engine) StartTask(ctx context.Context, r surehook.Replay, by Actor) (*surehook.Replay, error) {
	return e.replayer.StartTask(ctx, r, by)
}

// CancelReplay ends a background replay. The deliveries that it has queued remain.
func (e *Engine) CancelReplay(ctx context.Context, id string, by Actor) error {
	return e.replayer.CancelReplay(ctx, id, by)
}

// Skipped describes the events that an endpoint's last outage left undelivered.
// A replay with status "missed" from Since and AcceptedSince delivers them.
type Skipped struct {
	Events int  // accepted while the endpoint was disabled
	More   bool // counting stopped at 10,000 events or after 2 s
	Since  time.Time

	// Failed counts the other events that were accepted before the outage ended, and whose
	// deliveries have failed since it began.
	Failed int
	// AcceptedSince is set if an event was scheduled, or occurred long before it was accepted. It keeps
	// events from before the outage out of the replay. It is also set with More, and
	// then replaces Since, because uncounted events may have occurred at any time.
	AcceptedSince time.Time
	// LeftOut counts those among Events and Failed that the endpoint's current settings do not select.
	LeftOut surehook.LeftOut
	// Status is that of the replay which selects these events best: "undelivered", or "missed" for an
	// inbox or if an event may have been scheduled.
	Status string
}

// Skipped counts the replayable events that an endpoint's last outage left undelivered.
// The outage starts at the last successful delivery before the endpoint was last disabled,
// so it can include several disabled periods and the failures around them.
func (e *Engine) Skipped(ctx context.Context, id string) (Skipped, error) {
	return e.replayer.Skipped(ctx, id)
}

// Undelivered counts the events that an endpoint should have received by now. It leaves out
// discarded dead letters and scheduled events that are not due. It is only for the server.
type Undelivered struct {
	Pending count.Count // waiting for an attempt or a retry
	Failed  count.Count // dead letters that never succeeded
	Skipped count.Count // accepted while the endpoint was disabled
	// LeftOut counts those among Failed and Skipped that SendUndelivered cannot send.
	LeftOut surehook.LeftOut
}

// Total is the sum of the counts.
func (u Undelivered) Total() count.Count { return u.Pending.Plus(u.Failed).Plus(u.Skipped) }

// Sendable counts the events that SendUndelivered would send now.
func (u Undelivered) Sendable() count.Count {
	return count.Of(u.Total().Min()-u.LeftOut.Total(), u.Total().CutOff())
}

// Unsendable is the total of LeftOut.
func (u Undelivered) Unsendable() count.Count { return count.Of(u.LeftOut.Total(), u.Total().CutOff()) }

// CountUndelivered counts up to limit of each kind of undelivered event, for at most 2 s.
// partner, if set, leaves out events that were not accepted under that partner.
func (e *Engine) CountUndelivered(ctx context.Context, ep *surehook.Endpoint, partner string, limit int) (Undelivered, error) {
	return e.replayer.CountUndelivered(ctx, ep, partner, limit)
}

// SendUndeliveredRequest holds the options of SendUndelivered.
type SendUndeliveredRequest struct {
	Partner string // if set, leaves out events that were not accepted under that partner
	Enable  bool   // enables a disabled endpoint, and resumes a paused one
	// The bounds are optional, and have the meaning of those in ReplayRequest.
	Since, Until, AcceptedSince time.Time
}

// SendUndelivered starts a background replay that makes pending retries due, and queues
// dead letters and the events that were skipped while the endpoint was disabled, oldest
// first. It never queues an event that has been delivered. Scheduled events keep their time.
// An ordered endpoint is sent nothing until the job has queued every event.
func (e *Engine) SendUndelivered(ctx context.Context, id string, req SendUndeliveredRequest, by Actor) (*surehook.Replay, error) {
	return e.replayer.SendUndelivered(ctx, id, req, by)
}

// UndeliveredProgress counts the deliveries of a job that SendUndelivered started.
type UndeliveredProgress struct {
	Sent      int
	Remaining int  // queued, and not yet sent or failed; it grows while the job is running
	Retrying  int  // failed again, and waiting for a retry
	Dead      int  // failed again, permanently
	More      bool // a count stopped at 250,000 rows
}

// UndeliveredProgress reports how far the deliveries of a SendUndelivered job have come.
func (e *Engine) UndeliveredProgress(ctx context.Context, r *surehook.Replay) (UndeliveredProgress, error) {
	return e.replayer.UndeliveredProgress(ctx, r)
}
