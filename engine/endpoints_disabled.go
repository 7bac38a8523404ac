package engine

import (
	"crypto/hmac"
	"crypto/sha256"
	"fmt"
	"log/slog"
	"strconv"
	"sync"
	"time"

	"github.com/oklog/ulid/v2"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/engine/internal/configcache"
	"github.com/surehook/surehook/engine/internal/fanout"
)

// disabledNotifier reports the endpoints that failed attempts have disabled.
type disabledNotifier struct {
	index      *fanout.Index
	config     configcache.Writer
	log        *slog.Logger
	now        func() time.Time
	wakeOutbox func()
	hook       func(Notice) // Options.Notify
	idKey      []byte       // of the events' IDs; it is set before deliveries start

	notices sync.WaitGroup
}

// event returns the webhook.disabled event for an endpoint. Its ID depends only on the
// trigger, so storing it twice has no effect. It returns nil if the trigger was such an event
// itself, because failing watchers would otherwise notify each other without end.
func (dn *disabledNotifier) event(ep *surehook.Endpoint, reason string, trigger *surehook.Attempt) *surehook.Event {
	if trigger.EventType == surehook.TypeDisabled {
		return nil
	}
	mac := hmac.New(sha256.New, dn.idKey)
	mac.Write([]byte("webhook.disabled:" + ep.ID + ":" + trigger.EventID + ":" + strconv.Itoa(trigger.Number)))
	var id ulid.ULID
	_ = id.SetTime(ulid.Timestamp(trigger.CreatedAt)) // fails only after the year 10889
	copy(id[6:], mac.Sum(nil)[:10])
	return &surehook.Event{ID: "evt_" + id.String(), Type: surehook.TypeDisabled, Tenant: ep.Tenant, Partner: dn.index.PartnerOf(ep), About: ep.ID,
		OccurredAt: dn.now(), Data: fmt.Appendf(nil, `{"webhook_id":%q,"reason":%q}`, ep.ID, reason)}
}

// disabled updates the lanes, has the events fanned out, and notifies the operator.
func (dn *disabledNotifier) disabled(eps []*surehook.Endpoint) {
	dn.wakeOutbox()
	dn.config.Refresh(eps...)
	for _, ep := range eps {
		dn.log.Warn("an endpoint was disabled", "webhook_id", ep.ID, "tenant_id", ep.Tenant, "reason", ep.DisabledReason,
			"consecutive_failures", ep.Health.ConsecutiveFailures)
		if dn.hook != nil {
			n := Notice{WebhookID: ep.ID, TenantID: ep.Tenant, Reason: ep.DisabledReason, Failures: ep.Health.ConsecutiveFailures, At: dn.now()}
			dn.notices.Go(func() { dn.notify(n) })
		}
	}
}

// notify calls the hook, whose panic must not end the process.
func (dn *disabledNotifier) notify(n Notice) {
	defer func() {
		if v := recover(); v != nil {
			dn.log.Error("the hook for disabled endpoints panicked", "webhook_id", n.WebhookID, "panic", v)
		}
	}()
	dn.hook(n)
}

// wait waits for the calls of the hook, which may hang.
func (dn *disabledNotifier) wait() error {
	dn.notices.Wait()
	return nil
}
