package receiver

import (
	"context"
	"errors"
	"net/http"
	"slices"
)

// BatchDedupe is a Dedupe that can record several IDs atomically. Memory, SQL and
// NoDedupe implement it.
type BatchDedupe interface {
	Dedupe
	// DoBatch calls effect with the IDs that have not been done, in any order, and
	// records them if effect returns nil. It does not call effect if all have been
	// done. It waits for other calls that work on any of the IDs.
	DoBatch(ctx context.Context, ids []string, effect func(ctx context.Context, fresh []string) error) error
}

// HandleBatch calls f once per request, with the request's new events in order. A
// request that is not a batch has one event. f must handle all of the events or
// none: if it returns an error, no ID is recorded, and the sender splits the batch
// or retries it as described at Handle. With SQL, f runs in one transaction.
//
// If the deduplication store is not a BatchDedupe, f gets one event at a time.
func (rc *Receiver) HandleBatch(f func(ctx context.Context, events []Message) error) http.Handler {
	single := func(ctx context.Context, m Message) error { return f(ctx, []Message{m}) }
	dedupe, ok := rc.dedupe.(BatchDedupe)
	if !ok {
		return rc.Handle(single)
	}
	return rc.serve(func(ctx context.Context, m Message) error {
		if m.Batch == nil {
			return rc.each(ctx, m, single)
		}
		return handleTogether(ctx, dedupe, m.Batch, f)
	})
}

// handleTogether passes the new events of a batch to one call of f.
func handleTogether(ctx context.Context, dedupe BatchDedupe, events []Message, f func(context.Context, []Message) error) error {
	ids := make([]string, len(events))
	for i, m := range events {
		ids[i] = m.ID
	}
	var failed error
	err := dedupe.DoBatch(ctx, ids, func(ctx context.Context, fresh []string) error {
		failed = f(ctx, selectEvents(events, fresh))
		return failed
	})
	switch {
	case failed != nil:
		return handlerError(failed)
	case err != nil:
		return refuse(ErrStore, err)
	}
	return nil
}

// selectEvents returns the first event with each of the IDs, in the batch's order.
func selectEvents(events []Message, ids []string) []Message {
	wanted := make(map[string]bool, len(ids))
	for _, id := range ids {
		wanted[id] = true
	}
	selected := make([]Message, 0, len(ids))
	for _, m := range events {
		if wanted[m.ID] {
			selected = append(selected, m)
			delete(wanted, m.ID)
		}
	}
	return selected
}

// lockOrder sorts IDs and removes repeats, so that overlapping batches cannot deadlock.
func lockOrder(ids []string) []string {
	return slices.Compact(slices.Sorted(slices.Values(ids)))
}

// each calls f for the new events of a request, in order. It stops at the first
// failure, because a batch does not say which events belong to the same sequence.
func (rc *Receiver) each(ctx context.Context, request Message, f func(context.Context, Message) error) error {
	if request.Batch == nil {
		return rc.once(ctx, request, func(ctx context.Context) error { return f(ctx, request) })
	}
	for _, m := range request.Batch {
		if err := ctx.Err(); err != nil {
			return handlerError(Answer(http.StatusServiceUnavailable, err))
		}
		if err := rc.once(ctx, m, func(ctx context.Context) error { return f(ctx, m) }); err != nil {
			return &eventError{id: m.ID, err: err}
		}
	}
	return nil
}

// eventError names the event that stopped a batch.
type eventError struct {
	id  string
	err error
}

func (e *eventError) Error() string { return e.err.Error() }
func (e *eventError) Unwrap() error { return e.err }

// failureStatus returns the response status for a request whose handler failed with
// the given status. Unless that status is about the whole receiver, a batch of several
// events gets 422. The sender then splits it until the failing event is alone, so
// the status applies to that event only. Passing it on would be unsafe: an endpoint
// may count 409, for example, as success for events that were never handled.
func failureStatus(request Message, status int) int {
	if len(request.Batch) < 2 {
		return status
	}
	switch status {
	case http.StatusGone, http.StatusTooManyRequests, http.StatusBadGateway, http.StatusServiceUnavailable, http.StatusGatewayTimeout:
		return status
	}
	return http.StatusUnprocessableEntity
}

// failedID returns the ID of the event that failed, or else the request's ID.
func failedID(request Message, err error) string {
	if e, ok := errors.AsType[*eventError](err); ok {
		return e.id
	}
	return request.ID
}
