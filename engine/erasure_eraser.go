package engine

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/engine/internal/lifecycle"
	"github.com/surehook/surehook/internal/core/storage"
)

const (
	eraseStep  = 500              // events in one transaction
	erasePause = time.Millisecond // between two transactions, to let other writers in
	eraseTime  = 10 * time.Second // after which the caller has to continue from Next
	eraseWait  = 5 * time.Second  // for events that are still in the outbox
	erasePoll  = 20 * time.Millisecond
)

// eraser removes the data of events on request. Its exported method is documented on Engine.
type eraser struct {
	store eraserStore
	lanes interface {
		Flush(context.Context)
		Recall()
	}
	gate       *lifecycle.Gate
	audit      auditFunc
	wakeOutbox func()
}

type eraserStore interface {
	storage.Deletion
	storage.Eraser
	storage.History
	storage.Sources
}

func (er *eraser) Erase(ctx context.Context, req EraseRequest, by Actor) (EraseReceipt, error) {
	ctx, leave, err := er.gate.EnterCancelable(ctx)
	if err != nil {
		return EraseReceipt{}, err
	}
	defer leave()
	// An event with an unrecorded delivery cannot be deleted.
	er.lanes.Flush(ctx)
	sel, refused, err := er.selectErasure(ctx, req, er.auditEntry(req, by))
	if err != nil {
		return EraseReceipt{Events: refused}, err
	}
	if len(req.IDs) == 0 { // before the events, so that reprocessing cannot create one behind the erasure
		if err := er.eraseRefusals(ctx, req.Tenant, req.Identity); err != nil {
			return EraseReceipt{Events: refused}, err
		}
	}
	var out EraseReceipt
	if len(req.IDs) == 0 || len(sel.Keys) > 0 { // an empty selection would mean the whole tenant
		out, err = er.eraseSelected(ctx, sel, req.Delete, er.auditEntry(req, by))
	}
	if out.Events += refused; out.Events > 0 || out.Deliveries > 0 {
		er.lanes.Recall()
	}
	if err != nil {
		return out, err
	}
	if req.wholeTenant() {
		if err := er.eraseRemains(ctx, req.Tenant); err != nil {
			return out, err
		}
	}
	return out, er.store.Scrub(ctx)
}

func (er *eraser) eraseRemains(ctx context.Context, tenant string) error {
	if err := er.store.EraseRemains(ctx, tenant); err != nil {
		return fmt.Errorf("erasing the tenant's deleted endpoints: %w", err)
	}
	return nil
}

// expireResponses bounds the life of saved responses, which no erasure can match to a tenant.
func (er *eraser) expireResponses(ctx context.Context) (more bool, err error) {
	return er.store.ExpireResponses(ctx)
}

// eraseKeys erases events that are already stored, without an audit entry.
func (er *eraser) eraseKeys(ctx context.Context, keys []int64) error {
	if _, err := er.store.Erase(ctx, storage.Erasure{Keys: keys}, len(keys), nil); err != nil {
		return err
	}
	er.lanes.Recall()
	return nil
}

// finishTenant deletes the refused messages of a tenant's sources. Scrub comes last,
// because it clears only what was deleted before it.
func (er *eraser) finishTenant(ctx context.Context, tenant string) error {
	if err := er.eraseRefusals(ctx, tenant, ""); err != nil {
		return err
	}
	return er.store.Scrub(ctx)
}

// eraseRefusals keeps refused messages from bringing back the events of a tenant, or of one of its identities.
func (er *eraser) eraseRefusals(ctx context.Context, tenant, identity string) (err error) {
	switch {
	case identity == "":
		err = er.store.EraseRefusals(ctx, tenant)
	default:
		err = er.store.NoteErasedIdentity(ctx, tenant, identity)
	}
	if err != nil {
		return fmt.Errorf("erasing refused messages: %w", err)
	}
	return nil
}

// hasData reports whether a tenant has events that are not erased.
func (er *eraser) hasData(ctx context.Context, tenant string) (bool, error) {
	return er.store.HasData(ctx, tenant)
}

// deleteHistory deletes all events of a tenant that is being deleted, however long that takes.
func (er *eraser) deleteHistory(ctx context.Context, tenant string) error {
	ctx, leave, err := er.gate.EnterCancelable(ctx)
	if err != nil {
		return err
	}
	defer leave()
	er.lanes.Flush(ctx)
	if err := er.eraseRefusals(ctx, tenant, ""); err != nil {
		return err
	}
	for sel := (storage.Erasure{Tenant: tenant}); ; {
		deleted, err := er.eraseSelected(ctx, sel, true, nil)
		if deleted.Events > 0 {
			er.lanes.Recall()
		}
		if err != nil {
			return fmt.Errorf("deleting the tenant's events: %w", err)
		}
		if sel.After = deleted.Next; sel.After == 0 {
			break
		}
	}
	if err := er.store.DeleteOwners(ctx, tenant); err != nil {
		return fmt.Errorf("deleting the tenant's owners: %w", err)
	}
	return er.eraseRemains(ctx, tenant)
}

func (er *eraser) auditEntry(req EraseRequest, by Actor) *surehook.AuditEntry {
	switch {
	case len(req.IDs) == 1:
		return er.audit(by, "event.erase", req.IDs[0], req.Tenant, "")
	case len(req.IDs) > 1:
		ids, err := json.Marshal(map[string][]string{"ids": req.IDs})
		if err != nil {
			ids = nil // a list of strings always marshals
		}
		return er.audit(by, "event.erase", "", req.Tenant, string(ids))
	case req.Identity != "":
		return er.audit(by, "event.erase", req.Identity, req.Tenant, storage.ErasedByIdentity)
	case req.Delete:
		return er.audit(by, "event.erase", req.Tenant, req.Tenant, `{"by":"tenant","delete":true}`)
	}
	return er.audit(by, "event.erase", req.Tenant, req.Tenant, `{"by":"tenant"}`)
}

func (er *eraser) step(ctx context.Context, sel storage.Erasure, deleting bool, a *surehook.AuditEntry) (storage.Erased, error) {
	if deleting {
		return er.store.DeleteEvents(ctx, sel, a)
	}
	return er.store.Erase(ctx, sel, eraseStep, a)
}

func (er *eraser) eraseSelected(ctx context.Context, sel storage.Erasure, deleting bool, a *surehook.AuditEntry) (EraseReceipt, error) {
	var out EraseReceipt
	until := time.Now().Add(eraseTime)
	for {
		step, err := er.step(ctx, sel, deleting, a)
		if err != nil {
			return out, err
		}
		out.Events, out.Deliveries, out.Next = out.Events+step.Events, out.Deliveries+step.Deliveries, step.Next
		if step.Next == 0 || time.Now().After(until) {
			return out, nil
		}
		sel.After, a = step.Next, nil
		if err := lifecycle.Sleep(ctx, erasePause); err != nil {
			return out, err
		}
	}
}

// selectErasure validates a request and selects its events. It erases at once those that
// the store refuses to take out of the outbox, and returns their number.
func (er *eraser) selectErasure(ctx context.Context, req EraseRequest, a *surehook.AuditEntry) (storage.Erasure, int, error) {
	sel := storage.Erasure{Tenant: req.Tenant, Identity: req.Identity, After: req.After}
	switch {
	case req.IDs != nil && len(req.IDs) == 0:
		return sel, 0, surehook.Invalid("ids", "must not be empty")
	case req.Delete && !req.wholeTenant():
		return sel, 0, surehook.Invalid("delete", "cannot be combined with ids or identity_id")
	case len(req.IDs) > MaxEraseIDs:
		return sel, 0, surehook.Invalid("ids", fmt.Sprintf("must have at most %d entries", MaxEraseIDs))
	case len(req.IDs) > 0 && req.Identity != "":
		return sel, 0, surehook.Invalid("identity_id", "cannot be combined with ids")
	case len(req.IDs) > 0:
		return er.selectIDs(ctx, req, a)
	case req.Identity == "" && req.Tenant == "":
		return sel, 0, surehook.Invalid("tenant_id", "is required unless ids or identity_id is set")
	case req.Delete:
		return sel, 0, nil // the deletion covers the outbox
	case req.Tenant == "" && req.After == 0:
		if err := er.refuseOmittedTenant(ctx, req.Identity); err != nil {
			return sel, 0, err
		}
	}
	gone, err := er.awaitFanOut(ctx, sel, nil, a)
	return sel, len(gone), err
}

// refuseOmittedTenant fails if an identity has events, and all of them have a tenant.
func (er *eraser) refuseOmittedTenant(ctx context.Context, identity string) error {
	tenant, err := er.store.TenantOfIdentity(ctx, identity)
	if err != nil || tenant == "" {
		return err
	}
	return surehook.Invalid("tenant_id", fmt.Sprintf("is required, because this identity's events belong to a tenant, such as %q; nothing was erased", tenant))
}

// selectIDs finds all events of a request before it erases any.
func (er *eraser) selectIDs(ctx context.Context, req EraseRequest, a *surehook.AuditEntry) (storage.Erasure, int, error) {
	sel := storage.Erasure{Tenant: req.Tenant}
	var waiting []string
	for i, id := range req.IDs {
		found, err := er.selectID(ctx, &sel, id)
		if err == nil && !found {
			var n int
			if n, _, err = er.store.UnroutedErasures(ctx, storage.Erasure{Tenant: req.Tenant}, []string{id}, 0); n > 0 {
				waiting = append(waiting, id)
				continue
			}
		}
		if err == nil && !found {
			found, err = er.selectID(ctx, &sel, id) // it may have been fanned out between the two queries
		}
		if err == nil && !found {
			err = surehook.Invalid(fmt.Sprintf("ids[%d]", i), "is unknown")
		}
		if err != nil {
			return sel, 0, err
		}
	}
	if len(waiting) == 0 {
		return sel, 0, nil
	}
	gone, err := er.awaitFanOut(ctx, storage.Erasure{Tenant: req.Tenant}, waiting, a)
	for _, id := range waiting {
		if err == nil && !slices.Contains(gone, id) {
			_, err = er.selectID(ctx, &sel, id)
		}
	}
	return sel, len(gone), err
}

// selectID adds the key of an event to a selection, and reports whether the ID exists.
func (er *eraser) selectID(ctx context.Context, sel *storage.Erasure, id string) (bool, error) {
	var tenant *string
	if sel.Tenant != "" {
		tenant = &sel.Tenant
	}
	ev, err := storage.AllowDamaged(er.store.Event(ctx, tenant, id))
	if surehook.CodeOf(err) == surehook.NotFound {
		return false, nil
	}
	if err != nil {
		return false, err
	}
	if sel.Tenant == "" {
		if err := er.refuseSharedID(ctx, ev, id); err != nil {
			return false, err
		}
	}
	sel.Keys = append(sel.Keys, ev.Key)
	return true, nil
}

// refuseSharedID fails if an ID without a tenant could mean another event than ev. An alias
// is unique, and an event without a tenant has no other name.
func (er *eraser) refuseSharedID(ctx context.Context, ev *surehook.Event, id string) error {
	if ev.ID != id || ev.Tenant == "" {
		return nil
	}
	others, err := storage.OtherTenants(ctx, er.store, ev)
	if err != nil {
		return err
	}
	if len(others) > 0 {
		return surehook.Invalid("tenant_id", fmt.Sprintf("is required, because the tenants %q and %q both have an event with the ID %q", ev.Tenant, others[0], id))
	}
	return nil
}

// awaitFanOut waits until the selected events have left the outbox, where they cannot be kept
// as erased events. Refused events may stay there for long, so it deletes them and returns their IDs.
func (er *eraser) awaitFanOut(ctx context.Context, sel storage.Erasure, ids []string, a *surehook.AuditEntry) (gone []string, err error) {
	limit := time.After(eraseWait)
	for last := int64(0); ; {
		refused, err := er.store.EraseRefused(ctx, sel, ids, eraseStep, a)
		gone = append(gone, refused...)
		if err != nil {
			return gone, err
		}
		n, newest, err := er.store.UnroutedErasures(ctx, sel, ids, last)
		if err != nil || n == 0 {
			return gone, err
		}
		if last == 0 {
			last = newest
		}
		if len(refused) == eraseStep {
			continue
		}
		er.wakeOutbox()
		select {
		case <-ctx.Done():
			return gone, ctx.Err()
		case <-limit:
			return gone, surehook.Errorf(surehook.Unavailable, "cannot erase events that are still enqueued (%d); try again shortly", n)
		case <-time.After(erasePoll):
		}
	}
}
