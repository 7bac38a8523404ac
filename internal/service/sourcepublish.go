package service

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/base32"
	"errors"
	"fmt"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/engine"
)

// SourceEvent is an event from a broker or an inbound webhook.
type SourceEvent struct {
	Event      surehook.Event // with an ID, so that it can be published again
	CloudEvent bool
	// Redelivery means that only the same message can have this ID. Other content
	// under the ID is then a duplicate, as after a change of the transform.
	Redelivery bool
	// RandomID means that nothing identifies the message, so a repeat would be a second event.
	RandomID bool
}

// SourceResult says what became of a SourceEvent.
type SourceResult struct {
	Duplicate bool
	Refusal   error // why the event can never be accepted
}

// SourceEventID derives an event ID from a source's name and a message's identity there.
// It identifies redeliveries, so the derivation must never change.
func SourceEventID(source, identity string) string {
	sum := sha256.Sum256(fmt.Appendf(nil, "surehook source\x00%s\x00%s", source, identity))
	return "evt_" + base32.HexEncoding.EncodeToString(sum[:20])
}

// PublishFromSource stores events in order, for a tenant if one is given. It returns
// the results of the events before the first one that failed for a reason other than
// its content, and that error. The caller publishes the remaining events again.
//
// The operator declares sources, so they have the platform's scope, and no rate limit or quota.
func (s *Service) PublishFromSource(ctx context.Context, tenant string, events []SourceEvent) ([]SourceResult, error) {
	results := make([]SourceResult, 0, len(events))
	for len(results) < len(events) {
		more, err := s.publishSameKind(ctx, tenant, sameKind(events[len(results):]))
		results = append(results, more...)
		if err != nil {
			return results, err
		}
	}
	return results, nil
}

// sameKind returns the first events that can share a batch.
func sameKind(events []SourceEvent) []SourceEvent {
	for i := range events {
		if i == MaxBatch || events[i].CloudEvent != events[0].CloudEvent {
			return events[:i]
		}
	}
	return events
}

func (s *Service) publishSameKind(ctx context.Context, tenant string, events []SourceEvent) ([]SourceResult, error) {
	results := make([]SourceResult, 0, len(events))
	var good []surehook.Event
	var positions []int
	var failure error
	for i := range events {
		ev := events[i].Event
		err := s.prepareFromSource(ctx, tenant, &ev)
		var result SourceResult
		if err == nil {
			good = append(good, ev)
			positions = append(positions, i)
		} else if result, failure = s.unpreparedResult(ctx, ev, err, events[i].Redelivery); failure != nil {
			break
		}
		results = append(results, result)
	}
	if len(good) == 0 {
		return results, failure
	}
	receipts, err := s.enqueue(engine.WithoutQuota(ctx), events[0].CloudEvent, good...)
	if err != nil {
		return nil, err
	}
	for j, i := range positions {
		if results[i], err = s.sourceResult(ctx, good[j], receipts[j], events[i].Redelivery); err != nil {
			return results[:i], err
		}
	}
	return results, failure
}

// prepareFromSource gives each event its own validation budget, because messages share
// a batch only by chance.
func (s *Service) prepareFromSource(ctx context.Context, tenant string, ev *surehook.Event) error {
	c := &Principal{Key: &surehook.APIKey{}, tenants: s.e}
	ev.Tenant = cmp.Or(ev.Tenant, tenant)
	if err := s.prepare(ctx, c, ev, "", -1); err != nil {
		return err
	}
	if tenant == "" {
		return nil
	}
	own, err := c.publishScope(tenant)
	if err != nil {
		return err
	}
	if ev.Tenant != own {
		return surehook.Invalid("tenant_id", "is not the source's tenant")
	}
	return nil
}

// unpreparedResult interprets an error from prepareFromSource. A redelivery of a stored
// event is a duplicate, even if a newer schema would refuse it.
func (s *Service) unpreparedResult(ctx context.Context, ev surehook.Event, cause error, redelivery bool) (SourceResult, error) {
	if !refusesContent(cause) {
		return SourceResult{}, cause
	}
	if !redelivery {
		return SourceResult{Refusal: cause}, nil
	}
	holder, err := s.idHolder(ctx, ev)
	if err != nil {
		return SourceResult{}, err
	}
	if holder == nil {
		return SourceResult{Refusal: cause}, nil
	}
	return SourceResult{Duplicate: true}, nil
}

func refusesContent(err error) bool {
	code := surehook.CodeOf(err)
	return code == surehook.InvalidRequest || code == surehook.TooLarge
}

// sourceResult interprets a receipt. It returns an error if the event may succeed later.
func (s *Service) sourceResult(ctx context.Context, ev surehook.Event, receipt engine.Receipt, redelivery bool) (SourceResult, error) {
	switch {
	case receipt.Err == nil:
		return SourceResult{Duplicate: receipt.Duplicate}, nil
	case refusesContent(receipt.Err):
		return SourceResult{Refusal: receipt.Err}, nil
	case surehook.CodeOf(receipt.Err) != surehook.Conflict:
		return SourceResult{}, receipt.Err
	}
	holder, err := s.idHolder(ctx, ev)
	if holder == nil { // the conflict is not about the ID, or cannot be checked yet
		return SourceResult{}, errors.Join(receipt.Err, err)
	}
	if redelivery {
		return SourceResult{Duplicate: true}, nil
	}
	return SourceResult{Refusal: receipt.Err}, nil
}

// bookmarkPrefix separates the bookmarks from the store's other settings. It must never change.
const bookmarkPrefix = "source_bookmark_"

// SourceBookmark returns the position that a broker source has saved under a name, or nil if there is none.
func (s *Service) SourceBookmark(ctx context.Context, name string) ([]byte, error) {
	value, err := s.store.Setting(ctx, bookmarkPrefix+name)
	if err != nil {
		return nil, ignoreNotFound(err)
	}
	return value, nil
}

// SaveSourceBookmark saves a broker source's position. An existing one remains unless overwrite is set.
func (s *Service) SaveSourceBookmark(ctx context.Context, name string, value []byte, overwrite bool) error {
	_, err := s.store.PutSetting(ctx, bookmarkPrefix+name, value, overwrite)
	return err
}
