package service

import (
	"context"
	"time"

	"golang.org/x/sync/semaphore"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/engine"
	"github.com/surehook/surehook/internal/service/access"
	"github.com/surehook/surehook/internal/service/catalog"
)

// Shared gives the use cases in service/svix the rules and caches that they share with
// this package's. Its methods do not authorize the caller, so transports must not use it.
type Shared struct{ s *Service }

// SharedOf returns the shared parts of a Service.
func SharedOf(s *Service) Shared { return Shared{s} }

// Engine returns the engine.
func (x Shared) Engine() *engine.Engine { return x.s.e }

// Now returns the service's time.
func (x Shared) Now() time.Time { return x.s.now() }

// ScanLimit returns the number of rows that one page of a search may examine.
func (x Shared) ScanLimit() int { return x.s.opt.LookThrough }

// Catalog returns the event types, hidden ones included.
func (x Shared) Catalog() *catalog.Catalog { return x.s.types }

// CheckData validates an event's data if its type asks for that.
func (x Shared) CheckData(ctx context.Context, c *access.Principal, eventType string, data []byte) error {
	return x.s.types.CheckData(ctx, eventType, data, c.ValidationBudget())
}

// ChargeTestData counts the data that a caller gave to a test as its tenant's usage.
func (x Shared) ChargeTestData(ctx context.Context, ev *surehook.Event) error {
	ev.Partner = x.s.e.Partner(ev.Tenant)
	return x.s.parts.ChargeTestData(ctx, ev)
}

// Gate returns the node's gate.
func (x Shared) Gate() *access.Gate { return x.s.gate }

// Policy returns the rules of visibility.
func (x Shared) Policy() *access.Policy { return x.s.policy }

// Issuer returns the issuer of app tokens.
func (x Shared) Issuer() *access.Issuer { return x.s.issuer }

// Reading admits one import of an OpenAPI document at a time.
func (x Shared) Reading() *semaphore.Weighted { return x.s.reading }
