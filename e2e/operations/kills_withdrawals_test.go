package operations

import (
	"cmp"
	"net/http"
	"slices"
	"strings"

	"github.com/surehook/surehook/internal/testkit"
)

type killKey struct {
	id, secret string
	revoked    bool
}

// recentEvent probably has a pending delivery.
func (k *killRun) recentEvent() *killEvent { return pick(k, k.events[max(len(k.events)-12, 0):]) }

func (k *killRun) cancelSelection() {
	e, other := k.recentEvent(), pick(k, k.events)
	ep := pick(k, e.deliveries).endpoint
	switch k.random.IntN(5) {
	case 0:
		k.cancel(map[string]any{"ids": slices.Compact([]string{e.id, other.id})}, func(d *killDelivery) bool { return d.event == e || d.event == other })
	case 1:
		k.cancel(map[string]any{"webhook_id": ep.id}, func(d *killDelivery) bool { return d.endpoint == ep })
	case 2:
		k.cancel(map[string]any{"type": e.kind}, func(d *killDelivery) bool { return d.event.kind == e.kind })
	case 3:
		k.cancel(map[string]any{"tenant_id": e.tenant, "type": "order.*"}, func(d *killDelivery) bool {
			return d.event.tenant == e.tenant && strings.HasPrefix(d.event.kind, "order.")
		})
	default:
		k.cancel(map[string]any{"since": e.createdAt}, func(d *killDelivery) bool { return !d.event.createdAt.Before(e.createdAt) })
	}
}

func (k *killRun) cancel(selection map[string]any, covers func(*killDelivery) bool) {
	k.t.Log("cancel", k.encode(selection))
	inFlight := false
	for more := true; more; {
		result := k.node().Call("POST", "/v1/deliveries/cancel", k.encode(selection))
		inFlight = inFlight || result.Get("in_flight").Int() > 0
		cursor := result.Get("next_cursor").Str
		selection["cursor"], more = cursor, cursor != ""
	}
	k.noteCancellation(covers, inFlight)
}

// cancelScheduled cancels an event itself, and not only its deliveries.
func (k *killRun) cancelScheduled() {
	waiting := slices.DeleteFunc(slices.Clone(k.events), func(e *killEvent) bool { return e.delay != killDistant || e.erased || e.canceled })
	if len(waiting) == 0 {
		return
	}
	e := pick(k, waiting)
	k.t.Log("cancel the scheduled", e.id)
	k.node().Call("POST", "/v1/events/"+e.id+"/cancel", "")
	e.canceled = true
	k.noteCancellation(func(d *killDelivery) bool { return d.event == e }, false)
}

func (k *killRun) cancelDistantEvents() {
	var ids []string
	for _, e := range k.events {
		if e.delay == killDistant {
			ids = append(ids, e.id)
		}
	}
	for batch := range slices.Chunk(ids, 100) {
		k.cancel(map[string]any{"ids": batch}, func(d *killDelivery) bool { return slices.Contains(batch, d.event.id) })
	}
}

// noteCancellation finds out which of the covered deliveries were still pending, and so are canceled now.
func (k *killRun) noteCancellation(covers func(*killDelivery) bool, inFlight bool) {
	for _, e := range slices.Backward(k.events) {
		if !slices.ContainsFunc(e.deliveries, covers) {
			continue
		}
		statuses := k.statuses(e)
		for _, d := range e.deliveries {
			if !covers(d) {
				continue
			}
			d.selected = true
			switch status := statuses[d]; {
			case status == "pending" && !e.erased:
				k.t.Fatalf("%s is pending after a cancellation that covers it, want it ended", d)
			case status == "canceled" && !d.canceled:
				d.canceled, k.lastCanceled = true, e
				if !inFlight || k.paused {
					k.closeDelivery(d)
				}
			}
		}
	}
}

// erase often includes a canceled event, as an operator does who cleans up after wrong events.
func (k *killRun) erase() {
	e, other := k.recentEvent(), cmp.Or(k.lastCanceled, pick(k, k.events))
	selection := map[string]any{"ids": slices.Compact([]string{e.id, other.id})}
	covers := func(x *killEvent) bool { return x == e || x == other }
	if k.random.IntN(3) == 0 && e.owner != "" {
		selection = map[string]any{"tenant_id": e.tenant, "identity_id": e.owner}
		covers = func(x *killEvent) bool { return x.tenant == e.tenant && x.owner == e.owner }
	}
	k.t.Log("erase", k.encode(selection))
	for more := true; more; {
		next := k.node().Call("POST", "/v1/erasures", k.encode(selection)).Get("next").Str
		selection["next"], more = next, next != ""
	}
	for _, x := range k.events {
		x.erased = x.erased || covers(x)
	}
	if k.paused {
		k.closeWithdrawn()
	}
}

// createKeys runs before a backup, because a carry-over does not copy new keys.
func (k *killRun) createKeys() {
	for range 4 {
		key := k.node().Call("POST", "/v1/keys", `{"tenant_id":"acme","permissions":["read"]}`)
		k.keys = append(k.keys, &killKey{id: key.Get("id").Str, secret: key.Get("key").Str})
	}
}

func (k *killRun) revokeKey() {
	key := pick(k, slices.DeleteFunc(slices.Clone(k.keys), func(key *killKey) bool { return key.revoked }))
	k.t.Log("revoke", key.id)
	k.node().Call("DELETE", "/v1/keys/"+key.id, "")
	key.revoked = true
	for _, node := range k.nodes {
		testkit.WaitFor(k.t, patience, "a node to refuse a revoked key", func() bool { return k.tryKey(node, key) == http.StatusUnauthorized })
	}
}
