package operations

import (
	"net/http"
	"slices"

	"github.com/surehook/surehook/internal/testkit"
	"github.com/surehook/surehook/internal/testkit/nodetest"
)

func (k *killRun) deliveries() (all []*killDelivery) {
	for _, e := range k.events {
		all = append(all, e.deliveries...)
	}
	return all
}

// statuses reads the status of each of an event's deliveries, all of which must exist.
func (k *killRun) statuses(e *killEvent) map[*killDelivery]string {
	items := k.nodes[0].Call("GET", "/v1/events/"+e.id+"/deliveries", "").Get("items")
	statuses := map[*killDelivery]string{}
	for _, d := range e.deliveries {
		statuses[d] = items.Get(`#(webhook_id=="` + d.endpoint.id + `").status`).Str
		if statuses[d] == "" && e.canceled {
			statuses[d] = "canceled" // canceling a scheduled event removes its deliveries
		}
		if statuses[d] == "" {
			k.t.Fatalf("%s (%s) is missing from %s, want a delivery of %+v", d, d.endpoint.id, items.Raw, *e)
		}
	}
	return statuses
}

// becomeQuiet notes that no request is in flight, and that none may start until the resumption.
func (k *killRun) becomeQuiet() {
	k.paused, k.sentWhenQuiet = true, len(k.receiver.Requests())
	k.closeWithdrawn()
}

// closeWithdrawn forbids further requests for everything canceled or erased. No request may be in flight.
func (k *killRun) closeWithdrawn() {
	for _, d := range k.deliveries() {
		if d.canceled && !d.closed && k.receiver.accepted(d) {
			d.canceled = false // a request that was in flight at the cancellation may have succeeded
		}
		if d.canceled || d.event.erased {
			k.closeDelivery(d)
		}
	}
}

func (k *killRun) closeDelivery(d *killDelivery) {
	if !d.closed {
		d.closed, d.sentWhenClosed = true, k.receiver.of(d).count
	}
}

func (k *killRun) expectNoForbiddenRequest() {
	if late := k.receiver.Requests()[k.sentWhenQuiet:]; k.paused && len(late) > 0 {
		k.t.Fatalf("%d requests arrived during the pause, want none; the first is for %s", len(late), late[0].ID())
	}
	for _, d := range k.deliveries() {
		if d.closed && k.receiver.of(d).count > d.sentWhenClosed {
			k.t.Fatalf("%s was sent after it was withdrawn (canceled: %t, erased: %t), want no request", d, d.canceled, d.event.erased)
		}
	}
}

// expectNothingBack checks that the store has every event and delivery, and every withdrawal.
func (k *killRun) expectNothingBack() {
	for _, e := range k.events {
		stored := k.nodes[0].Call("GET", "/v1/events/"+e.id, "")
		if stored.Get("erased").Bool() != e.erased || stored.Get("data.failures").Exists() == e.erased {
			k.t.Errorf("the store has %s, want erased to be %t", stored.Raw, e.erased)
		}
		if canceled := stored.Get("status").Str == "canceled"; e.canceled && !canceled {
			k.t.Errorf("the store has %s, want the event to stay canceled", stored.Raw)
		}
		for d, status := range k.statuses(e) {
			if d.canceled && d.closed && status != "canceled" {
				k.t.Errorf("the canceled delivery %s is %s, want it to stay canceled (erased: %t)", d, status, e.erased)
			}
		}
	}
	k.expectKeys()
	k.expectNoForbiddenRequest()
}

func (k *killRun) tryKey(node *nodetest.Node, key *killKey) int {
	status, _, err := node.Request(key.secret, "GET", "/v1/webhooks", "")
	check(k.t, err)
	return status
}

func (k *killRun) expectKeys() {
	for _, key := range k.keys {
		want := http.StatusOK
		if key.revoked {
			want = http.StatusUnauthorized
		}
		for _, node := range k.nodes {
			if got := k.tryKey(node, key); got != want {
				k.t.Fatalf("the key %s got %d, want %d", key.id, got, want)
			}
		}
	}
}

// expectEveryDeliveryEnded also checks that the test has given a cause for each final status.
func (k *killRun) expectEveryDeliveryEnded() {
	counts := map[string]int{}
	for _, e := range k.events {
		var statuses map[*killDelivery]string
		testkit.WaitFor(k.t, patience, "the deliveries of "+e.id+" to end", func() bool {
			statuses = k.statuses(e)
			return !slices.ContainsFunc(e.deliveries, func(d *killDelivery) bool { return statuses[d] == "pending" })
		})
		for d, status := range statuses {
			counts[status]++
			caused := map[string]bool{"succeeded": k.receiver.accepted(d), "canceled": d.selected, "dead": e.erased || e.failures == killAlways}
			if !caused[status] {
				k.t.Errorf("%s is %s after %d requests, want a status with a cause: %v", d, status, k.receiver.of(d).count, caused)
			}
		}
	}
	k.t.Logf("%d events ended with the deliveries %v", len(k.events), counts)
}

// expectOwnersInOrder compares first arrivals, because a kill or a restore repeats requests.
func (k *killRun) expectOwnersInOrder() {
	latest := map[[2]string]*killDelivery{}
	for _, d := range k.deliveries() {
		e, first := d.event, k.receiver.of(d).first
		// A withdrawal lets the owner's next event start beside a request that is in flight.
		if !d.endpoint.ordered || e.owner == "" || e.delay > 0 || first == 0 || e.erased || d.canceled {
			continue
		}
		queue := [2]string{d.endpoint.id, e.owner}
		if before := latest[queue]; before != nil && k.receiver.of(before).first > first {
			k.t.Errorf("%s arrived before %s, want the order of publishing", d, before)
		}
		latest[queue] = d
	}
}
