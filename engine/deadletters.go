package engine

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/endpointstate"
)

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
	if len(letters) > MaxReplayEvents {
		return DeadLetterReceipt{}, surehook.Invalid("ids", fmt.Sprintf("must have at most %d entries", MaxReplayEvents))
	}
	events := map[string][]int64{}
	for _, d := range letters {
		events[d.EndpointID] = append(events[d.EndpointID], d.EventKey)
	}
	var receipt DeadLetterReceipt
	for _, id := range slices.Sorted(maps.Keys(events)) {
		keys := slices.Compact(slices.Sorted(slices.Values(events[id])))
		queued, skipped, err := e.replayPossible(ctx, id, keys, permitted, by)
		if err != nil {
			return receipt, err
		}
		receipt.Queued += queued.Queued
		receipt.InProgress += queued.InProgress
		for _, reason := range slices.Sorted(maps.Keys(skipped)) {
			receipt.Skipped = append(receipt.Skipped, SkippedLetters{WebhookID: id, Reason: reason, Count: skipped[reason]})
		}
	}
	return receipt, nil
}

// replayPossible queues those events that can be sent to an endpoint. It selects them
// again if an erasure or a deletion makes the store refuse the selection.
func (e *Engine) replayPossible(ctx context.Context, id string, keys []int64, permitted TypeCheck, by Actor) (ReplayReceipt, map[SkipReason]int, error) {
	const tries = 3
	for try := 1; ; try++ {
		ep, err := e.store.Endpoint(ctx, id)
		switch {
		case surehook.CodeOf(err) == surehook.NotFound:
			return ReplayReceipt{}, map[SkipReason]int{SkipEndpointDeleted: len(keys)}, nil
		case err != nil:
			return ReplayReceipt{}, nil, err
		case !endpointstate.Of(ep).Replays:
			return ReplayReceipt{}, map[SkipReason]int{SkipEndpointDisabled: len(keys)}, nil
		}
		var possible []int64
		skipped := map[SkipReason]int{}
		for _, key := range keys {
			switch reason, err := e.skipReason(ctx, ep, key, permitted); {
			case err != nil:
				return ReplayReceipt{}, nil, err
			case reason != "":
				skipped[reason]++
			default:
				possible = append(possible, key)
			}
		}
		if len(possible) == 0 {
			return ReplayReceipt{}, skipped, nil
		}
		receipt, err := e.replay(ctx, ep, possible, e.audit(by, "webhook.replay", id, ep.Tenant, fmt.Sprintf(`{"events":%d}`, len(possible))))
		changed := surehook.CodeOf(err) == surehook.NotFound || surehook.CodeOf(err) == surehook.Conflict
		if !changed || try == tries {
			return receipt, skipped, err
		}
	}
}

// skipReason returns "" if an event can be replayed at an enabled endpoint.
func (e *Engine) skipReason(ctx context.Context, ep *surehook.Endpoint, key int64, permitted TypeCheck) (SkipReason, error) {
	ev, err := e.store.EventByKey(ctx, key)
	if surehook.CodeOf(err) == surehook.NotFound {
		return SkipExpired, nil
	}
	if err != nil {
		return "", err
	}
	refused, err := e.replayRefusal(ctx, ep, ev)
	if err != nil {
		return "", err
	}
	if refused.reason != "" {
		return refused.reason, nil
	}
	if permitted != nil { // before the filter, whose verdict says something about the data
		allowed, err := permitted(ev.Type)
		if err != nil {
			return "", err
		}
		if !allowed {
			return SkipForbidden, nil
		}
	}
	wanted, err := e.wants(ctx, ep, ev)
	if err != nil {
		return "", err
	}
	if !wanted {
		return SkipFiltered, nil
	}
	return "", nil
}
