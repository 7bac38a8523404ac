package sources

import (
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/schema/validator"
	"github.com/surehook/surehook/internal/core/storage"
	"github.com/surehook/surehook/internal/service/publish"
)

// validationPerTenant is how long one batch waits for the validation of one tenant's events.
const validationPerTenant = 250 * time.Millisecond

var (
	// ErrSlowValidation is the cause of a Deferral whose tenant has used up validationPerTenant.
	ErrSlowValidation = errors.New("schema validation of the tenant's events is slow")
	// ErrBehind is the cause of a Deferral that only keeps an owner's order.
	ErrBehind = errors.New("an earlier event of the same owner is deferred")
)

// OwnerKey names the events that must be stored in order.
type OwnerKey struct{ Tenant, Owner string }

// Deferral says why a message has not been stored yet, although later ones may have been.
type Deferral struct {
	Cause  error
	Owners []OwnerKey // their later messages must wait for this one
}

// Bypass publishes for a source that can keep single messages for later. It defers a message
// that would hold up the others, and with it the later messages of the same owners.
// It is not safe for concurrent use.
type Bypass struct {
	s      *Intake
	tenant string

	closed map[OwnerKey]bool        // the owners that have deferred messages
	spent  map[string]time.Duration // on validation in this batch, by tenant

	// A slow validation continues in the background, one for each tenant. Its verdict waits
	// until the message is published again.
	running  map[string]*slowCheck
	verdicts map[[sha256.Size]byte]*slowCheck
}

// slowCheck is the validation of one event's data.
type slowCheck struct {
	done chan struct{}
	err  error // valid when done is closed
}

// NewBypass returns the Bypass of a source, for a tenant if one is given.
func (s *Intake) NewBypass(tenant string) *Bypass {
	b := &Bypass{s: s, tenant: tenant, closed: map[OwnerKey]bool{}, spent: map[string]time.Duration{}}
	b.Forget()
	return b
}

// WaitFor sets the owners whose messages are deferred from now on. It takes over the map.
func (b *Bypass) WaitFor(owners map[OwnerKey]bool) { b.closed = owners }

// Forget drops the verdicts. Call it when no message is deferred.
func (b *Bypass) Forget() {
	if b.verdicts != nil && len(b.verdicts)+len(b.running) == 0 {
		return
	}
	b.running = map[string]*slowCheck{}
	b.verdicts = map[[sha256.Size]byte]*slowCheck{}
}

// Publish is Intake.PublishFromSource, but a result can have a Deferral.
func (b *Bypass) Publish(ctx context.Context, messages []SourceMessage) ([]SourceResult, error) {
	clear(b.spent)
	return sourcePublisher{s: b.s, tenant: b.tenant, bypass: b}.publish(ctx, messages)
}

// owners returns the owners of a message's events. A scheduled event has no place in its owner's order.
func (b *Bypass) owners(ctx context.Context, m SourceMessage) ([]OwnerKey, error) {
	var owners []OwnerKey
	for i := range m {
		ev := &m[i].Event
		owner := cmp.Or(ev.Owner, ev.Identity)
		if owner == "" || !ev.DeliverAt.IsZero() {
			continue
		}
		tenant, err := b.s.e.CachedTenantID(ctx, cmp.Or(ev.Tenant, b.tenant))
		if publish.RefusesContent(err) {
			continue
		}
		if err != nil {
			return nil, err
		}
		owners = append(owners, OwnerKey{Tenant: tenant, Owner: owner})
	}
	return owners, nil
}

// behind reports whether a message must wait for a deferred one.
func (b *Bypass) behind(ctx context.Context, m SourceMessage) (bool, error) {
	if b == nil || len(b.closed) == 0 {
		return false, nil
	}
	owners, err := b.owners(ctx, m)
	return slices.ContainsFunc(owners, func(o OwnerKey) bool { return b.closed[o] }), err
}

// hold completes a message's deferral, and makes the later messages of its owners wait.
func (b *Bypass) hold(ctx context.Context, m SourceMessage, d *Deferral) (err error) {
	if d.Owners, err = b.owners(ctx, m); err != nil {
		return err
	}
	for _, owner := range d.Owners {
		b.closed[owner] = true
	}
	return nil
}

// defers reports whether one event's error leaves other events a chance. Without a Bypass, none does.
func (b *Bypass) defers(ctx context.Context, err error) bool {
	if b == nil || err == nil || ctx.Err() != nil {
		return false
	}
	if storage.IsLocked(err) {
		return true
	}
	code := surehook.CodeOf(err)
	return code != surehook.Unavailable && code != surehook.Stopping
}

// checkData validates an event within its tenant's time, or returns ErrSlowValidation.
func (b *Bypass) checkData(ctx context.Context, ev *surehook.Event) error {
	validates, err := b.s.types.Validates(ctx, ev.Type)
	if !validates {
		return err
	}
	left := validationPerTenant - b.spent[ev.Tenant]
	if left <= 0 {
		return ErrSlowValidation
	}
	started := time.Now()
	defer func() { b.spent[ev.Tenant] += time.Since(started) }()
	data := ev.Content()
	err = b.s.types.CheckData(ctx, ev.Type, data, &validator.Budget{Quick: true})
	if !errors.Is(err, validator.ErrSlow) {
		return err
	}
	patience, cancel := context.WithTimeout(ctx, left)
	defer cancel()
	digest := sha256.Sum256(fmt.Appendf(nil, "%q %s", ev.Type, data))
	if b.verdicts[digest] == nil {
		if !b.running[ev.Tenant].await(patience) {
			return ErrSlowValidation
		}
		b.running[ev.Tenant] = b.startCheck(ctx, ev.Type, data)
		b.verdicts[digest] = b.running[ev.Tenant]
	}
	check := b.verdicts[digest]
	if !check.await(patience) {
		return ErrSlowValidation
	}
	delete(b.verdicts, digest)
	if errors.Is(check.err, validator.ErrBusy) {
		return ErrSlowValidation
	}
	return check.err
}

func (b *Bypass) startCheck(ctx context.Context, eventType string, data []byte) *slowCheck {
	check := &slowCheck{done: make(chan struct{})}
	go func() {
		defer close(check.done)
		check.err = b.s.types.CheckData(ctx, eventType, data, &validator.Budget{})
	}()
	return check
}

// await reports whether the check has ended before ctx. A nil check has.
func (c *slowCheck) await(ctx context.Context) bool {
	if c == nil {
		return true
	}
	select {
	case <-c.done:
		return true
	case <-ctx.Done():
		return false
	}
}
