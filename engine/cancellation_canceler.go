package engine

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/engine/internal/dispatch/request"
	"github.com/surehook/surehook/engine/internal/lifecycle"
	"github.com/surehook/surehook/engine/internal/replay"
	"github.com/surehook/surehook/internal/core/event/accept"
	"github.com/surehook/surehook/internal/core/storage"
	"github.com/surehook/surehook/profile"
)

const (
	cancelStep  = 500              // deliveries in one transaction, or events in one count
	cancelPause = time.Millisecond // between two transactions, to let other writers in

	// After either limit, the caller has to continue from Next.
	cancelSteps = 20
	cancelTime  = 2 * time.Second

	// claimWait bounds the wait for the outcomes of claimed deliveries. A node that gets no
	// notification finds a cancellation within that time.
	claimWait = 5 * time.Second
	claimPoll = 10 * time.Millisecond

	sentTime = 3 * time.Second // for counting the deliveries that were already sent

	cancelPosition = "cancel-%x-%x"
)

// canceler cancels pending deliveries. Its exported method is documented on Engine.
type canceler struct {
	store        storage.Cancellations
	endpoint     func(ctx context.Context, id string) (*surehook.Endpoint, error)
	loadEndpoint func(ctx context.Context, key int64) (*surehook.Endpoint, error) // nil if it is deleted
	finder       *replay.Finder
	lanes        interface {
		Flush(context.Context)
		Recall()
		Wake(endpoint int64)
	}
	cluster storage.Cluster // nil on SQLite
	gate    *lifecycle.Gate
	audit   auditFunc
}

// cancelRun is the state of one call of CancelDeliveries.
type cancelRun struct {
	*canceler
	req       CancelRequest
	selection storage.DeliverySelection
	selected  *surehook.Endpoint   // of req.WebhookID, if that is set
	entry     *surehook.AuditEntry // nil once it is stored
	endpoints map[int64]*surehook.Endpoint
	claimed   map[storage.DeliveryKey]bool // canceled while a node held them
	out       CancelReceipt
}

func (cc *canceler) CancelDeliveries(ctx context.Context, req CancelRequest, by Actor) (CancelReceipt, error) {
	ctx, leave, err := cc.gate.EnterCancelable(ctx)
	if err != nil {
		return CancelReceipt{}, err
	}
	defer leave()
	after, err := parseCancelPosition(req.After)
	if err != nil {
		return CancelReceipt{}, err
	}
	run, err := cc.newRun(ctx, req, by)
	if err != nil {
		return CancelReceipt{}, err
	}
	cc.lanes.Flush(ctx) // a success that is not recorded yet would look pending
	if err := run.cancelFrom(ctx, after); err != nil {
		return run.out, fmt.Errorf("canceling deliveries: %w", err)
	}
	if err := run.awaitClaimed(ctx); err != nil {
		return run.out, fmt.Errorf("waiting for requests in flight: %w", err)
	}
	if run.out.Next == "" && !req.Unsubscribed {
		if err := run.countSent(ctx); err != nil {
			return run.out, fmt.Errorf("counting the deliveries that were sent: %w", err)
		}
	}
	return run.out, nil
}

func (r *CancelRequest) check() error {
	switch {
	case r.EventKeys != nil && len(r.EventKeys) == 0:
		return surehook.Invalid("ids", "must not be empty")
	case len(r.EventKeys) > MaxCancelEvents:
		return surehook.Invalid("ids", fmt.Sprintf("must have at most %d entries", MaxCancelEvents))
	case r.Unsubscribed && r.WebhookID == "":
		return surehook.Invalid("webhook_id", "is required with unsubscribed")
	case r.EventKeys == nil && r.Tenant == "" && r.WebhookID == "" && r.Type == "" && r.Since.IsZero() && r.Until.IsZero():
		return surehook.Invalid("ids", "is required unless tenant_id, webhook_id, type, since or until is set")
	case r.Type != "" && !accept.ValidTypePattern(r.Type) && !surehook.IsOperational(r.Type):
		return surehook.Invalid("type", "must be an event type, or a prefix such as order.*")
	case !r.Until.IsZero() && !r.Since.Before(r.Until):
		return surehook.Invalid("until", "must be after since")
	}
	return nil
}

func (cc *canceler) newRun(ctx context.Context, req CancelRequest, by Actor) (*cancelRun, error) {
	if err := req.check(); err != nil {
		return nil, err
	}
	run := &cancelRun{canceler: cc, req: req, endpoints: map[int64]*surehook.Endpoint{}, claimed: map[storage.DeliveryKey]bool{},
		selection: storage.DeliverySelection{Events: req.EventKeys, Tenant: cmp.Or(req.Tenant, req.For.Tenant), Type: req.Type, Since: req.Since, Until: req.Until, For: req.For}}
	if req.WebhookID != "" {
		ep, err := cc.endpoint(ctx, req.WebhookID)
		if err != nil {
			return nil, err
		}
		run.selected = ep
		run.selection.Endpoint = ep.Key
		run.selection.Tenant = cmp.Or(run.selection.Tenant, ep.Tenant) // an endpoint gets no other tenant's events
	}
	run.entry = cc.audit(by, "delivery.cancel", req.WebhookID, run.selection.Tenant, "")
	return run, nil
}

// cancelFrom works through the selection, newest events first. In the other order, each
// transaction would let an ordered endpoint send an event that the next one cancels.
func (r *cancelRun) cancelFrom(ctx context.Context, after storage.DeliveryKey) error {
	until := time.Now().Add(cancelTime)
	for range cancelSteps {
		rows, next, err := r.store.PendingDeliveries(ctx, r.selection, after, cancelStep)
		if err == nil && r.req.Unsubscribed {
			rows, next, err = r.unsubscribed(ctx, rows, next, until)
		}
		if err == nil {
			err = r.cancel(ctx, rows)
		}
		if err != nil {
			return err
		}
		after = next
		r.out.Next = formatCancelPosition(next)
		if r.out.Next == "" || time.Now().After(until) {
			break
		}
		if err := lifecycle.Sleep(ctx, cancelPause); err != nil {
			return err
		}
	}
	return nil
}

// unsubscribed keeps the rows that the endpoint no longer wants. A filter can be slow, so
// it stops when the time is up, and returns an earlier position than end.
func (r *cancelRun) unsubscribed(ctx context.Context, rows []storage.PendingDelivery, end storage.DeliveryKey, until time.Time) (kept []storage.PendingDelivery, next storage.DeliveryKey, err error) {
	for i, d := range rows {
		wanted, err := r.finder.StillWants(ctx, r.selected, d)
		if err != nil {
			return nil, end, err
		}
		if !wanted {
			kept = append(kept, d)
		}
		if i < len(rows)-1 && time.Now().After(until) {
			return kept, d.DeliveryKey, nil
		}
	}
	return kept, end, nil
}

// cancel makes one transaction, and tells the lanes.
func (r *cancelRun) cancel(ctx context.Context, rows []storage.PendingDelivery) error {
	if r.req.DryRun || len(rows) == 0 {
		r.out.Canceled += len(rows)
		return nil
	}
	targets := make([]storage.CancelTarget, len(rows))
	for i, d := range rows {
		ep, err := r.endpointOf(ctx, d.Endpoint)
		if err != nil {
			return err
		}
		targets[i] = storage.CancelTarget{DeliveryKey: d.DeliveryKey, DeadAttempt: ep != nil && reportsOnlyAttempts(ep)}
	}
	if r.entry != nil {
		r.entry.Details = r.auditDetails(rows)
	}
	canceled, err := r.store.CancelDeliveries(ctx, targets, r.entry)
	if err != nil {
		r.lanes.Recall() // the transaction may have committed
		return err
	}
	held := len(r.claimed)
	changed := map[int64]bool{}
	for _, c := range canceled {
		r.entry = nil
		r.out.Canceled++
		changed[c.Endpoint] = true
		if c.Claimed {
			r.claimed[c.DeliveryKey] = true
		}
	}
	if len(r.claimed) > held {
		r.lanes.Recall()
	}
	for key := range changed {
		if ep := r.endpoints[key]; ep != nil && ep.Ordered {
			r.wake(key)
		}
	}
	return nil
}

// wake tells every node that the next deliveries of an ordered endpoint may be due.
func (cc *canceler) wake(endpoint int64) {
	cc.lanes.Wake(endpoint)
	if cc.cluster != nil {
		cc.cluster.Announce(endpoint)
	}
}

func (r *cancelRun) endpointOf(ctx context.Context, key int64) (ep *surehook.Endpoint, err error) {
	ep, known := r.endpoints[key]
	if !known {
		ep, err = r.loadEndpoint(ctx, key)
		r.endpoints[key] = ep
	}
	return ep, err
}

// reportsOnlyAttempts reports whether an endpoint's specification derives a delivery's status from its
// last attempt, and has no status for a cancellation.
func reportsOnlyAttempts(ep *surehook.Endpoint) bool {
	name := request.Profile(ep).Name
	return ep.Sentinel != nil || name == profile.Pylota.Name || name == profile.Sentinel.Name
}

// auditDetails describes the selection. It takes the IDs of named events from the first deliveries to cancel.
func (r *cancelRun) auditDetails(first []storage.PendingDelivery) string {
	details := struct {
		Events       int       `json:"events,omitzero"`
		IDs          []string  `json:"ids,omitzero"`
		Type         string    `json:"type,omitzero"`
		Since        time.Time `json:"since,omitzero"`
		Until        time.Time `json:"until,omitzero"`
		Unsubscribed bool      `json:"unsubscribed,omitzero"`
	}{Events: len(r.req.EventKeys), Type: r.req.Type, Since: r.req.Since.UTC(), Until: r.req.Until.UTC(), Unsubscribed: r.req.Unsubscribed}
	for _, d := range first {
		if details.Events > 0 && !slices.Contains(details.IDs, d.Stored.ID) {
			details.IDs = append(details.IDs, d.Stored.ID)
		}
	}
	text, _ := json.Marshal(details) // it fails only for a year above 9999, which leaves the details empty
	return string(text)
}

// awaitClaimed waits until the nodes have released the canceled deliveries that they held, or recorded
// their requests. It then moves those that succeeded, or are still in flight, out of the count.
func (r *cancelRun) awaitClaimed(ctx context.Context) error {
	until := time.Now().Add(claimWait)
	for pause := claimPoll; len(r.claimed) > 0; pause = min(2*pause, 25*claimPoll) {
		if time.Now().After(until) {
			r.out.InFlight = len(r.claimed)
			r.out.Canceled -= len(r.claimed)
			return nil
		}
		if err := lifecycle.Sleep(ctx, pause); err != nil {
			return err
		}
		if err := r.checkClaimed(ctx); err != nil {
			return err
		}
	}
	return nil
}

// checkClaimed removes the deliveries from claimed whose outcome is recorded.
func (r *cancelRun) checkClaimed(ctx context.Context) error {
	events := map[int64]bool{}
	for key := range r.claimed {
		events[key.Event] = true
	}
	stored, err := r.store.CancellationsOf(ctx, slices.Collect(maps.Keys(events)))
	if err != nil {
		return err
	}
	sent := len(r.claimed)
	waiting := map[storage.DeliveryKey]bool{}
	for _, c := range stored {
		if !r.claimed[c.DeliveryKey] {
			continue
		}
		sent--
		if c.Claimed {
			waiting[c.DeliveryKey] = true
		}
	}
	r.claimed = waiting
	r.out.Canceled -= sent
	if r.req.Unsubscribed { // otherwise countSent finds them
		r.out.AlreadySent += sent
	}
	return nil
}

// countSent sets AlreadySent and MoreSent.
func (r *cancelRun) countSent(ctx context.Context) error {
	until := time.Now().Add(sentTime)
	for below := int64(0); ; {
		sent, next, err := r.store.CountSent(ctx, r.selection, below, cancelStep)
		r.out.AlreadySent += sent
		if err != nil || next == 0 {
			return err
		}
		if time.Now().After(until) {
			r.out.MoreSent = true
			return nil
		}
		below = next
	}
}

func formatCancelPosition(p storage.DeliveryKey) string {
	if p == (storage.DeliveryKey{}) {
		return ""
	}
	return fmt.Sprintf(cancelPosition, p.Endpoint, p.Event)
}

func parseCancelPosition(text string) (p storage.DeliveryKey, err error) {
	_, _ = fmt.Sscanf(text, cancelPosition, &p.Endpoint, &p.Event) // the round trip detects any error
	if formatCancelPosition(p) != text || text != "" && min(p.Endpoint, p.Event) <= 0 {
		return p, surehook.Invalid("cursor", "must be the next_cursor of an earlier response")
	}
	return p, nil
}
