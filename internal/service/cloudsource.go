package service

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/engine"
)

// A CloudEvent is identified by source and id, and an event by tenant and id. The
// first source to use an id keeps it, and other sources get an alias.

// enqueue stores events. CloudEvents whose ids belong to other sources are stored in
// a second step, so that the usual case needs no lookup. It may change their IDs in events.
func (s *Service) enqueue(ctx context.Context, cloudEvents bool, events ...surehook.Event) ([]engine.Receipt, error) {
	if cloudEvents && len(events) > 1 {
		if err := s.aliasSequenced(ctx, events); err != nil {
			return nil, err
		}
	}
	receipts, err := s.e.Enqueue(ctx, events...)
	if err != nil || !cloudEvents {
		return receipts, err
	}
	var aliased []surehook.Event
	var positions []int
	for i, ev := range events {
		if r := receipts[i]; r.Err == nil || surehook.CodeOf(r.Err) != surehook.Conflict || errors.Is(r.Err, surehook.ErrConfigChanged) {
			continue
		}
		// If the holder's source is unknown, an extra event is better than a lost one.
		if holder, err := s.idHolder(ctx, ev); err != nil {
			receipts[i].Err = err
		} else if holder == nil || !sameSource(*holder, ev) {
			aliased, positions = append(aliased, withIDAlias(ev)), append(positions, i)
		}
	}
	if len(aliased) == 0 {
		return receipts, nil
	}
	second, err := s.e.Enqueue(ctx, aliased...)
	for j, i := range positions {
		if receipts[i].Err = err; err == nil {
			receipts[i] = second[j]
		}
	}
	return receipts, nil
}

// aliasSequenced assigns aliases in advance to events that the second step would
// move behind a later event of their sequence.
func (s *Service) aliasSequenced(ctx context.Context, events []surehook.Event) error {
	sequence := func(ev surehook.Event) [2]string { return [2]string{ev.Tenant, cmp.Or(ev.Owner, ev.Identity)} }
	last := make(map[[2]string]int)
	for i, ev := range events {
		if key := sequence(ev); key[1] != "" {
			last[key] = i
		}
	}
	if len(last) == 0 {
		return nil
	}
	first := make(map[[2]string]*surehook.Event)
	for i, ev := range events {
		id := [2]string{ev.Tenant, ev.ID}
		first[id] = cmp.Or(first[id], &ev)
		if i >= last[sequence(ev)] {
			continue
		}
		holder, err := s.idHolder(ctx, ev)
		if err != nil {
			return err
		}
		// Only the store can tell whether ev repeats an erased event.
		if holder = cmp.Or(holder, first[id]); !holder.Erased && !sameSource(*holder, ev) {
			events[i] = withIDAlias(ev)
		}
	}
	return nil
}

// idHolder returns the stored event with ev's id, or nil if there is none or it is
// still in the outbox.
func (s *Service) idHolder(ctx context.Context, ev surehook.Event) (*surehook.Event, error) {
	holder, err := s.store.Event(ctx, &ev.Tenant, ev.ID)
	if code := surehook.CodeOf(err); code == surehook.NotFound || code == surehook.InvalidRequest { // Enqueue reports an invalid tenant
		return nil, nil
	}
	return holder, err
}

func sameSource(a, b surehook.Event) bool {
	x, _ := a.CloudEvent()
	y, _ := b.CloudEvent()
	return x.Source == y.Source
}

// withIDAlias returns ev under the alias of its id, unless it already has one.
func withIDAlias(ev surehook.Event) surehook.Event {
	attributes, ok := ev.CloudEvent()
	if !ok || attributes.Extensions["id"] != nil {
		return ev
	}
	if attributes.Extensions == nil {
		attributes.Extensions = map[string]any{}
	}
	attributes.Extensions["id"] = ev.ID
	ev.ID, ev.Data = CloudEventAlias(attributes.Source, ev.ID), attributes.Form()
	return ev
}

// CloudEventAlias returns the event ID of a CloudEvent that cannot keep its own. It
// identifies repeats, so its derivation must never change.
func CloudEventAlias(source, id string) string {
	sum := sha256.Sum256([]byte(source + "\x00" + id)) // an id cannot contain NUL
	return "ce_" + hex.EncodeToString(sum[:20])
}
