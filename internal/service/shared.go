package service

import (
	"context"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/engine"
	"github.com/surehook/surehook/internal/service/catalog"
	"github.com/surehook/surehook/internal/service/operation"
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

// Begin admits the caller, validates the input that in points to and applies the outbound limits.
func (x Shared) Begin(c *Principal, op *operation.Spec, in any) error { return x.s.begin(c, op, in) }

// Audit returns an audit entry for a change that does not pass through the engine.
func (x Shared) Audit(c *Principal, action, target, details string) *surehook.AuditEntry {
	return x.s.audit(c, action, target, details)
}

// Lock admits one request with a name at a time on this node.
func (x Shared) Lock(ctx context.Context, name string) (unlock func(), err error) {
	return x.s.flights.enter(ctx, name)
}

// Catalog returns the event types, hidden ones included.
func (x Shared) Catalog() *catalog.Catalog { return x.s.types }

// VisibleTypes returns the event types that the caller may see.
func (x Shared) VisibleTypes(ctx context.Context, c *Principal) ([]*surehook.EventType, error) {
	return x.s.visibleTypes(ctx, c)
}

// Auditor attributes changes of the catalog to the caller.
func (x Shared) Auditor(c *Principal) catalog.Auditor { return x.s.auditor(c) }

// PermitTypes fails if a pattern matches an event type whose permission the caller lacks.
func (x Shared) PermitTypes(ctx context.Context, c *Principal, patterns []string) error {
	return x.s.permitTypes(ctx, c, patterns)
}

// CheckData validates an event's data if its type asks for that.
func (x Shared) CheckData(ctx context.Context, c *Principal, eventType string, data []byte) error {
	return x.s.types.CheckData(ctx, eventType, data, &c.validation)
}

// ChargeTestData counts the data that a caller gave to a test as its tenant's usage.
func (x Shared) ChargeTestData(ctx context.Context, ev *surehook.Event) error {
	ev.Partner = x.s.e.Partner(ev.Tenant)
	return x.s.parts.ChargeTestData(ctx, ev)
}

// Payloads reads the data of events in the given order, until it has at least maxBytes.
func (x Shared) Payloads(ctx context.Context, events []int64, maxBytes int) (map[int64][]byte, error) {
	return x.s.payloads(ctx, events, maxBytes)
}

// DataForbidden reports whether the caller may not read an event's data.
func (x Shared) DataForbidden(ctx context.Context, c *Principal, eventType, eventPartner string) (bool, error) {
	return x.s.dataForbidden(ctx, c, eventType, eventPartner)
}

// ViewAttempt returns the parts of an event's attempt that the caller may see.
func (x Shared) ViewAttempt(ctx context.Context, c *Principal, a *surehook.Attempt, ev *surehook.Event) AttemptView {
	describeEvent(a, ev)
	return x.s.viewAttempt(ctx, c, a)
}

// RetireApplication ends an application's JWTs and remembers its uid, before it is deleted.
// It changes nothing if the deletion would be refused.
func (x Shared) RetireApplication(ctx context.Context, app *surehook.Tenant) error {
	if err := x.s.caps.TenantAccess.CheckApplicationDeletion(ctx, app); err != nil {
		return err
	}
	if err := x.s.endJWTs(ctx, app.ID); err != nil {
		return err
	}
	return x.s.rememberUID(ctx, app)
}
