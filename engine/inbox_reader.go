package engine

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"slices"
	"sync/atomic"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/engine/internal/configcache"
	"github.com/surehook/surehook/engine/internal/dispatch/request"
	"github.com/surehook/surehook/engine/internal/fanout"
	"github.com/surehook/surehook/engine/internal/inbox"
	"github.com/surehook/surehook/engine/internal/lifecycle"
	"github.com/surehook/surehook/engine/internal/meter"
	"github.com/surehook/surehook/internal/core/endpoint/endpointstate"
	"github.com/surehook/surehook/internal/core/event/expr"
	"github.com/surehook/surehook/internal/core/storage"
	"github.com/surehook/surehook/internal/core/system/budget"
)

const (
	maxPullBytes = 1 << 20 // of events' data in one page, which has at least one event
	ackStep      = 500     // deliveries that one transaction finishes
)

// maxPageTime ends a page early when its expressions are slow.
const maxPageTime = time.Second

// minArrivalWait keeps a reader from spinning while the store's clock is behind this node's.
const minArrivalWait = 100 * time.Millisecond

// inboxReader reads and acknowledges inboxes. Its exported methods are documented on Engine.
type inboxReader struct {
	store        inboxReaderStore
	index        *fanout.Index
	suspensions  *configcache.Suspensions
	sessions     *sessions
	signals      *inbox.Signals
	trimmer      *inbox.Trimmer
	expressions  *expr.Evaluator
	meter        *meter.Meter
	gate         *lifecycle.Gate
	ids          *idSource
	log          *slog.Logger
	storeNow     func() time.Time
	loadEndpoint func(ctx context.Context, key int64) (*surehook.Endpoint, error) // see configcache.Cache.Endpoint

	acks        inbox.Locks
	gave, acked atomic.Int64
}

type inboxReaderStore interface {
	storage.Endpoints
	storage.Inboxes
	storage.PullSessions
	storage.Queue
	storage.Schedule
}

// openInbox is the inbox of an endpoint or a session, as one reader sees it.
type openInbox struct {
	key     int64
	held    func() bool                // whether the inbox returns no events now
	over    func(context.Context) bool // whether its session has ended; nil for an endpoint
	partner string                     // see PullRequest.Partner
}

// hides reports whether an item is from before the inbox's tenant moved to the reader's partner.
// Such items stay in the inbox for a key of the tenant or the platform.
func (in openInbox) hides(it storage.InboxItem) bool {
	return in.partner != "" && it.Event.Partner != in.partner
}

func (ir *inboxReader) inboxOf(ctx context.Context, id string) (openInbox, error) {
	ep, err := ir.store.Endpoint(ctx, id)
	switch {
	case err != nil:
		return openInbox{}, err
	case !ep.Pulled():
		return openInbox{}, surehook.Errorf(surehook.Conflict, "this endpoint delivers to a URL; only an endpoint with target pull can be pulled")
	case ep.Inbox != ep.Key:
		return openInbox{}, surehook.Errorf(surehook.Conflict, "this endpoint delivers to a session's inbox; pull from the session instead")
	}
	return openInbox{key: ep.Key, held: func() bool {
		now := ir.index.Endpoint(ep.Key)
		return now != nil && !endpointstate.OfSuspended(now, ir.suspensions.Held(now)).Sends()
	}}, nil
}

func (ir *inboxReader) sessionInbox(s *surehook.PullSession) openInbox {
	scope := &surehook.Endpoint{Tenant: s.Tenant, Partner: s.Partner}
	return openInbox{key: s.Key, held: func() bool { return ir.suspensions.Held(scope) }, over: func(ctx context.Context) bool {
		return ir.sessions.hasEnded(ctx, s)
	}}
}

func (ir *inboxReader) PullStats() PullStats {
	return PullStats{Readers: ir.signals.Subscribers(), Given: ir.gave.Load(), Acked: ir.acked.Load(), Dropped: ir.trimmer.Dropped()}
}

func (ir *inboxReader) InboxState(ctx context.Context, id string) (surehook.InboxState, error) {
	in, err := ir.inboxOf(ctx, id)
	if err != nil {
		return surehook.InboxState{}, err
	}
	states, err := ir.store.InboxStates(ctx, in.key)
	if err != nil || len(states) == 0 {
		return surehook.InboxState{Inbox: in.key}, err
	}
	return states[0], nil
}

func (ir *inboxReader) Pull(ctx context.Context, id string, req PullRequest) (PullPage, error) {
	in, err := ir.inboxOf(ctx, id)
	if err != nil {
		return PullPage{}, err
	}
	return ir.pull(ctx, in, req)
}

func (ir *inboxReader) PullSession(ctx context.Context, of SessionScope, id string, req PullRequest, by Actor) (PullPage, error) {
	s, err := ir.sessions.OpenSession(ctx, of, id, false, by)
	if err != nil {
		return PullPage{}, err
	}
	page, err := ir.pull(ctx, ir.sessionInbox(s), req)
	if err == nil && len(page.Items) == 0 && req.Wait > 0 {
		_, err = ir.sessions.OpenSession(ctx, of, id, false, by) // it may have ended meanwhile, and waiting counts as activity
	}
	if surehook.CodeOf(err) == surehook.NotFound {
		err = errNotAlive
	}
	return page, err
}

func (r *PullRequest) check() error {
	switch {
	case r.Cursor != "" && r.From != "":
		return surehook.Invalid("from", "cannot be combined with cursor")
	case r.Limit < 0 || r.Limit > MaxPullEvents:
		return surehook.Invalid("limit", fmt.Sprintf("must be 1 to %d", MaxPullEvents))
	case r.Wait < 0 || r.Wait > MaxPullWait:
		return surehook.Invalid("wait", fmt.Sprintf("must be 0 to %d seconds", int(MaxPullWait.Seconds())))
	}
	r.Limit = cmp.Or(r.Limit, 100)
	return nil
}

// pull waits for a page. Shutdown ends the wait with an empty page.
func (ir *inboxReader) pull(ctx context.Context, in openInbox, req PullRequest) (PullPage, error) {
	if err := req.check(); err != nil {
		return PullPage{}, err
	}
	in.partner = req.Partner
	from := place{}
	if text := req.Cursor + req.From; text != "" {
		var err error
		if from, err = parsePlace(in.key, text); err != nil {
			return PullPage{}, err
		}
	}
	if req.Cursor != "" {
		budget.Pause(ctx) // acknowledgments wait for a commit, which they can share
		if _, err := ir.ack(ctx, in, from); err != nil {
			return PullPage{}, ir.lost(ctx, in, from, err)
		}
	}
	notified, leave := ir.signals.Subscribe(in.key) // before the query, so that no notification is missed
	defer leave()
	wait := time.NewTimer(max(req.Wait, 1))
	defer wait.Stop()
	for {
		if budget.Resume(ctx) != nil {
			return PullPage{}, context.Cause(ctx)
		}
		page, err := ir.page(ctx, in, from, req.Cursor+req.From == "", req.Limit)
		if err != nil || len(page.Items) > 0 || page.More || req.Wait == 0 {
			return page, err
		}
		var arrival <-chan time.Time
		if !in.held() {
			if arrival, err = ir.nextArrival(ctx, in.key); err != nil {
				return page, err
			}
		}
		budget.Pause(ctx)
		select {
		case <-arrival:
			ir.signals.Notify(in.key)
		case <-notified:
			if in.over != nil && in.over(ctx) {
				req.Wait = 0
			}
		case <-ir.gate.Context().Done():
			return page, nil
		case <-ctx.Done():
			return page, context.Cause(ctx)
		case <-wait.C:
			req.Wait = 0 // one last query, in case a notification was lost
		}
	}
}

// nextArrival returns a channel that receives when an inbox's next scheduled event is
// due. It is nil if there is none.
func (ir *inboxReader) nextArrival(ctx context.Context, key int64) (<-chan time.Time, error) {
	var due <-chan time.Time
	next, err := ir.store.NextArrival(ctx, key)
	if err != nil {
		return nil, fmt.Errorf("finding the next scheduled event: %w", err)
	}
	if !next.IsZero() {
		due = time.After(max(next.Sub(ir.storeNow()), minArrivalWait))
	}
	return due, nil
}

// page returns the events that are in an inbox now. fresh means that the reader has no
// cursor, and so has missed no dropped events.
func (ir *inboxReader) page(ctx context.Context, in openInbox, from place, fresh bool, limit int) (PullPage, error) {
	if in.held() {
		limit = 0
	}
	got, skipped, err := ir.pullVisible(ctx, in, from.number, max(limit, 1))
	if err != nil {
		return PullPage{}, err
	}
	if !fresh {
		if err := from.expired(in.key, got); err != nil {
			return PullPage{}, err
		}
	}
	next := place{number: from.number, dropped: got.Dropped}
	page := PullPage{More: got.More}
	if limit == 0 {
		got.Items, page.More = nil, false
	} else {
		next.number = skipped
	}
	if err := ir.fillPage(ctx, &page, in.key, next, got.Items); err != nil {
		return PullPage{}, err
	}
	ir.gave.Add(int64(len(page.Items)))
	return page, nil
}

// pullVisible reads up to limit items after a number, without those that the inbox hides from
// its reader. If it finds only hidden items in maxPageTime, it returns none, and skipped is
// the number from which to continue. Otherwise skipped is below the first item.
func (ir *inboxReader) pullVisible(ctx context.Context, in openInbox, after int64, limit int) (got storage.InboxPage, skipped int64, err error) {
	deadline := time.Now().Add(maxPageTime)
	for step := limit; ; step = MaxPullEvents {
		if got, err = ir.store.Pull(ctx, in.key, after, step, maxPullBytes); err != nil {
			return got, after, err
		}
		if len(got.Items) == 0 {
			return got, after, nil
		}
		last := got.Items[len(got.Items)-1].Number
		got.Items = slices.DeleteFunc(got.Items, in.hides)
		if len(got.Items) > 0 {
			got.More = got.More || len(got.Items) > limit
			got.Items = got.Items[:min(len(got.Items), limit)]
			return got, after, nil
		}
		after = last
		if !got.More || time.Now().After(deadline) {
			return got, after, nil
		}
	}
}

// fillPage renders the items that follow a place in an inbox. Items that their endpoint's
// expressions reject or fail on leave the inbox here, before a cursor can pass them.
func (ir *inboxReader) fillPage(ctx context.Context, page *PullPage, key int64, next place, items []storage.InboxItem) error {
	var removed []storage.Outcome
	start, transformed := time.Now(), 0
	for _, it := range items {
		next.number = it.Number
		ep, err := ir.loadEndpoint(ctx, it.Delivery.EndpointKey)
		if err != nil {
			return err
		}
		if ep == nil {
			continue // deleted just now, with its deliveries
		}
		if inbox.MissedArrival(ep, it.Event) {
			removed = append(removed, ir.trimmer.Removal(ep, it, inbox.DisabledPlan))
			continue
		}
		storage.CheckJSON(it.Event)
		if it.Event.Damaged != "" {
			ir.log.Error("a stored event is damaged; its delivery becomes a dead letter", "event_id", it.Event.ID, "tenant", it.Event.Tenant, "column", it.Event.Damaged, "webhook_id", ep.ID)
			removed = append(removed, ir.trimmer.Removal(ep, it, expr.Plan{Code: surehook.EventDamaged, Reason: storage.DamageReason(it.Event)}))
			continue
		}
		if ep.Filter == "" && ep.Transform == "" || it.Event.Type == surehook.TypeTest {
			page.Items = append(page.Items, ir.pulled(ep, it, nil, next.text(key)))
			continue
		}
		plan, err := ir.expressions.Prepare(ctx, ep, it.Event, true)
		if err != nil {
			return err
		}
		if !plan.Skip {
			ir.meter.Verdict(it.Event, it.Delivery, false)
		}
		if plan.Skip || plan.Code != surehook.OK {
			removed = append(removed, ir.trimmer.Removal(ep, it, plan))
		} else {
			page.Items = append(page.Items, ir.pulled(ep, it, plan.Body, next.text(key)))
		}
		if transformed += len(plan.Body); transformed > maxPullBytes || time.Since(start) > maxPageTime {
			page.More = true
			break
		}
	}
	if page.Next = next.text(key); len(removed) == 0 {
		return nil
	}
	return ir.remove(ctx, removed, items)
}

// remove records the outcomes of some items. Several readers can reject the same item, so only
// the one that removes it corrects the usage.
func (ir *inboxReader) remove(ctx context.Context, outcomes []storage.Outcome, items []storage.InboxItem) error {
	recorded, err := ir.store.Record(ctx, storage.RecordRequest{Outcomes: outcomes})
	if err != nil {
		return err
	}
	skipped := map[int64]bool{}
	for i, o := range outcomes {
		skipped[o.Delivery.ID] = recorded.Effects[i].Skipped
	}
	for _, it := range items {
		if skipped[it.Delivery.ID] {
			ir.meter.Verdict(it.Event, it.Delivery, true)
		}
	}
	return nil
}

// pulled returns an inbox's item. transformed is the value of the endpoint's transform, or nil.
func (ir *inboxReader) pulled(ep *surehook.Endpoint, it storage.InboxItem, transformed []byte, cursor string) PulledEvent {
	a := ir.ids.pullAttempt(it.Delivery)
	content := request.PulledContent(ep, it.Event, a, transformed)
	item := PulledEvent{Cursor: cursor, ID: request.WebhookID(ep, it.Event), Type: it.Event.Type, EndpointID: ep.ID, Urgency: ep.Urgency,
		Attempt: a.Number, OccurredAt: it.Event.OccurredAt, Body: content.Body, ContentType: content.Type, BodyIsText: content.IsText, Sequence: it.Event.Sequence,
		Headers: request.ForwardedHeaders(ep, it.Event)}
	if ep.Scope() != surehook.ScopeTenant {
		item.Tenant = it.Event.Tenant
	}
	return item
}

func (ir *inboxReader) Acknowledge(ctx context.Context, id string, req AckRequest) (int, error) {
	in, err := ir.inboxOf(ctx, id)
	if err != nil {
		return 0, err
	}
	return ir.ackCursor(ctx, in, req)
}

func (ir *inboxReader) AcknowledgeSession(ctx context.Context, of SessionScope, id string, req AckRequest, by Actor) (int, error) {
	if _, err := ir.store.PullSession(ctx, of.Tenant, of.Partner, id); err != nil {
		return 0, err
	}
	s, err := ir.sessions.OpenSession(ctx, of, id, false, by)
	if err != nil {
		return 0, err
	}
	return ir.ackCursor(ctx, ir.sessionInbox(s), req)
}

func (ir *inboxReader) ackCursor(ctx context.Context, in openInbox, req AckRequest) (int, error) {
	in.partner = req.Partner
	if req.Cursor == "" {
		return 0, surehook.Invalid("cursor", "is required")
	}
	to, err := parsePlace(in.key, req.Cursor)
	if err != nil {
		return 0, err
	}
	n, err := ir.ack(ctx, in, to)
	if err != nil {
		return n, ir.lost(ctx, in, to, err)
	}
	return n, nil
}

// ack finishes the deliveries up to a place. Calls for one inbox are serialized, so that each
// delivery gets one attempt.
func (ir *inboxReader) ack(ctx context.Context, in openInbox, to place) (n int, err error) {
	if err := ir.gate.Enter(); err != nil {
		return 0, err
	}
	defer ir.gate.Leave()
	unlock, err := ir.acks.Lock(ctx, in.key)
	if err != nil {
		return 0, err
	}
	defer unlock()
	if in.partner != "" {
		return ir.ackVisible(ctx, in, to.number)
	}
	for {
		rows, err := ir.store.NumberedDeliveries(ctx, in.key, to.number, ackStep)
		if err != nil {
			return n, err
		}
		if err := ir.finishPulled(ctx, rows); err != nil {
			return n, err
		}
		n += len(rows)
		if len(rows) < ackStep {
			return n, nil
		}
	}
}

// ackVisible finishes the deliveries up to a number, except those that the inbox hides.
func (ir *inboxReader) ackVisible(ctx context.Context, in openInbox, upTo int64) (n int, err error) {
	first, err := ir.store.NumberedDeliveries(ctx, in.key, upTo, 1) // it refuses a number that was never given out
	if err != nil {
		return 0, err
	}
	for after, more := int64(0), len(first) > 0; more; {
		got, err := ir.store.Pull(ctx, in.key, after, ackStep, maxPullBytes)
		if err != nil {
			return n, err
		}
		var rows []storage.Delivery
		for _, it := range got.Items {
			after = it.Number
			if it.Number <= upTo && !in.hides(it) {
				rows = append(rows, it.Delivery)
			}
		}
		if err := ir.finishPulled(ctx, rows); err != nil {
			return n, err
		}
		n += len(rows)
		more = got.More && len(got.Items) > 0 && after < upTo
	}
	return n, nil
}

// finishPulled records acknowledged deliveries as successful.
func (ir *inboxReader) finishPulled(ctx context.Context, rows []storage.Delivery) error {
	if len(rows) == 0 {
		return nil
	}
	out := make([]storage.Outcome, len(rows))
	for i, d := range rows {
		out[i] = storage.Outcome{Delivery: d, Decision: surehook.DecisionComplete, Attempt: ir.ids.pullAttempt(d)}
	}
	if _, err := ir.store.Record(ctx, storage.RecordRequest{Outcomes: out}); err != nil {
		return err
	}
	ir.acked.Add(int64(len(rows)))
	return nil
}

// lost replaces the store's refusal of a number with a *CursorError, if it can.
func (ir *inboxReader) lost(ctx context.Context, in openInbox, at place, err error) error {
	if surehook.CodeOf(err) != surehook.CursorExpired {
		return err
	}
	got, perr := ir.store.Pull(ctx, in.key, 0, 1, 1)
	if perr != nil {
		return perr
	}
	if err := at.expired(in.key, got); err != nil {
		return err
	}
	return err
}
