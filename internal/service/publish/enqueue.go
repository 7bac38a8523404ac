package publish

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/base32"
	"encoding/hex"
	"errors"
	"fmt"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/engine"
	"github.com/surehook/surehook/internal/core/engineparts"
	"github.com/surehook/surehook/internal/core/storage"
)

// Identify gives an event without an ID one. It derives the ID from the Idempotency-Key if there is
// one, so that the store recognizes a repeat. index is the position in a batch, or -1.
func Identify(e *engine.Engine, ev *surehook.Event, key string, index int) {
	switch {
	case ev.ID != "":
	case key != "":
		sum := sha256.Sum256(fmt.Appendf(nil, "surehook event\x00%s\x00%s\x00%d", ev.Tenant, key, index))
		ev.ID = "evt_" + base32.HexEncoding.EncodeToString(sum[:20])
	default:
		ev.ID = e.NewID("evt")
	}
}

// Store is Engine.Enqueue or one of its variants.
type Store func(context.Context, ...surehook.Event) ([]engine.Receipt, error)

// Enqueue stores events.
//
// A CloudEvent is identified by source and id, and an event by tenant and id. The first source
// to use an id keeps it, and other sources get an alias. Those are stored in a second step, so that
// the usual case needs no lookup. Their IDs may change in events.
func Enqueue(ctx context.Context, e *engine.Engine, store Store, cloudEvents bool, events ...surehook.Event) ([]engine.Receipt, error) {
	if cloudEvents && len(events) > 1 {
		if err := aliasSequenced(ctx, e, events); err != nil {
			return nil, err
		}
	}
	receipts, err := store(ctx, events...)
	if err != nil || !cloudEvents {
		return receipts, err
	}
	var aliased []surehook.Event
	var positions []int
	for i, ev := range events {
		if r := receipts[i]; r.Err == nil || surehook.CodeOf(r.Err) != surehook.Conflict || errors.Is(r.Err, storage.ErrConfigChanged) {
			continue
		}
		// If the holder's source is unknown, an extra event is better than a lost one.
		if holder, err := IDHolder(ctx, e, ev); err != nil {
			receipts[i].Err = err
		} else if holder == nil || !sameSource(*holder, ev) {
			aliased, positions = append(aliased, withIDAlias(ev)), append(positions, i)
		}
	}
	if len(aliased) == 0 {
		return receipts, nil
	}
	second, err := store(ctx, aliased...)
	for j, i := range positions {
		if receipts[i].Err = err; err == nil {
			receipts[i] = second[j]
		}
	}
	return receipts, nil
}

// aliasSequenced assigns aliases in advance to events that the second step would
// move behind a later event of their sequence.
func aliasSequenced(ctx context.Context, e *engine.Engine, events []surehook.Event) error {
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
		holder, err := IDHolder(ctx, e, ev)
		if err != nil {
			return err
		}
		// Only the store can tell whether ev repeats an erased or damaged event.
		if holder = cmp.Or(holder, first[id]); !holder.Erased && holder.Damaged == "" && !sameSource(*holder, ev) {
			events[i] = withIDAlias(ev)
		}
	}
	return nil
}

// IDHolder returns the stored event with ev's id, or nil if there is none or it is
// still in the outbox.
func IDHolder(ctx context.Context, e *engine.Engine, ev surehook.Event) (*surehook.Event, error) {
	holder, err := storage.AllowDamaged(engineparts.Of(e).Store.Event(ctx, &ev.Tenant, ev.ID))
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
