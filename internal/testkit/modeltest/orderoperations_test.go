package modeltest

import (
	"fmt"
	"math"
	"time"

	"github.com/surehook/surehook/internal/testkit/nodetest"
)

func (w *orderWorld) operations() []func(*round) {
	operations := []func(*round){w.trickle, w.replayDuringRequest, w.replayDuringFlow, w.pause, w.changeURL,
		w.toggleOrdering, w.restartOne, w.killOne, w.killAll}
	if w.schema == "" {
		return operations // SQLite has no row locks
	}
	return append(operations, w.lockOwner, w.lockNextDelivery)
}

// trickle publishes each event while the outcome of the previous one is being recorded, or
// after that. No later event can make up for a lost notification.
func (w *orderWorld) trickle(r *round) {
	w.t.Log("single events follow the backlog")
	r.held.release()
	r.publishers.Wait()
	for range 25 {
		h := w.holdAt(r.first, len(r.first.events)+1)
		w.publish(w.newEvents(r.owners[:1], 1)[0], w.random.IntN(len(w.nodes)))
		w.awaitHold(h)
		h.release()
		if w.random.IntN(4) == 0 {
			w.settle(r.first)
		}
	}
}

func (w *orderWorld) replayDuringRequest(r *round) { w.replay(r, 0) }

// replayDuringFlow allows one request before each replayed event, because a node may have claimed it already.
func (w *orderWorld) replayDuringFlow(r *round) {
	r.held.release()
	for range 4 {
		replayed := w.replay(r, 1)
		w.await("the outcome of the replay", func() bool { return !w.pendingBefore(r.first, r.held.sequence)[replayed] })
	}
}

// replay replays an event before the held one, and returns its number.
func (w *orderWorld) replay(r *round, allowed int) int {
	replay := &pendingReplay{sequence: r.held.sequence - 1 - w.random.IntN(2), allowed: allowed}
	w.t.Logf("replay event %d, which %d requests may precede", replay.sequence, allowed)
	var ev *ownedEvent
	w.locked(func() {
		ev = r.first.bySequence[replay.sequence]
		ev.responses = 0
		r.first.replay = replay
	})
	w.anyNode().Call("POST", r.path+"/replay", fmt.Sprintf(`{"ids":[%q]}`, ev.id))
	w.locked(func() { replay.returned = true })
	return replay.sequence
}

// patchEverywhere returns when every node knows of a change.
func (w *orderWorld) patchEverywhere(r *round, body string) {
	w.t.Log("change the endpoint:", body)
	for _, n := range w.nodes {
		n.Call("PATCH", r.path, body)
	}
}

func (w *orderWorld) pause(r *round) {
	w.patchEverywhere(r, `{"paused":true}`)
	w.locked(func() { r.first.paused = true })
	w.finishHeld(r)
	r.publishers.Wait()
	w.locked(func() { r.first.paused = false })
	w.anyNode().Call("PATCH", r.path, `{"paused":false}`)
}

// finishHeld lets the held request succeed, and waits until that is recorded.
func (w *orderWorld) finishHeld(r *round) {
	w.locked(func() { r.first.bySequence[r.held.sequence].failures = 0 })
	r.held.release()
	w.await("the outcome of the held request", func() bool { return len(w.pendingBefore(r.first, r.held.sequence+1)) == 0 })
}

func (w *orderWorld) changeURL(r *round) {
	path := fmt.Sprint("/after-", r.held.sequence)
	w.patchEverywhere(r, fmt.Sprintf(`{"url":%q,"enabled":true}`, w.url+path))
	w.locked(func() { r.first.path = path })
}

// toggleOrdering expects order among the events that are published after it is on again.
func (w *orderWorld) toggleOrdering(r *round) {
	drain := w.random.IntN(2) == 0
	w.t.Log("turn ordering off and on; the backlog drains in between:", drain)
	w.locked(func() {
		for _, o := range r.owners {
			o.unordered = math.MaxInt
			o.inFlight = nil
		}
	})
	r.held.release()
	w.anyNode().Call("PATCH", r.path, `{"ordering":"none"}`)
	r.publishers.Wait()
	if drain {
		w.settle(r.owners...)
	}
	w.anyNode().Call("PATCH", r.path, `{"ordering":"sequence"}`)
	w.locked(func() {
		for _, o := range r.owners {
			o.unordered = len(o.events)
		}
	})
	w.publishLive(r, r.owners)
}

// restartOne expects that the other nodes finish the work of a node that has stopped.
func (w *orderWorld) restartOne(r *round) {
	n := w.anyCurrentNode()
	w.t.Log("restart the node at", n.Addr)
	r.held.release()
	n.Stop()
	if len(w.nodes) > 1 {
		r.publishers.Wait()
		w.settle(r.owners...)
	}
	n.Start()
}

func (w *orderWorld) killOne(r *round) { w.killDuringFlow(r, w.anyCurrentNode()) }
func (w *orderWorld) killAll(r *round) { w.killDuringFlow(r, w.current...) }

// killDuringFlow kills at a random point between two requests, or during one.
func (w *orderWorld) killDuringFlow(r *round, nodes ...*nodetest.Node) {
	r.held.release()
	<-time.After(time.Duration(w.random.IntN(10_000)) * time.Microsecond)
	w.kill(nodes)
}

// kill starts the nodes again, which frees their deliveries.
func (w *orderWorld) kill(nodes []*nodetest.Node) {
	w.locked(func() { w.killed = true })
	for _, n := range nodes {
		w.t.Log("kill the node at", n.Addr)
		n.Kill()
	}
	for _, n := range nodes {
		n.Launch()
	}
	for _, n := range nodes {
		n.WaitStarted()
	}
}

// leaveToOldNode makes the previous release continue from rows that this version has written.
func (w *orderWorld) leaveToOldNode(r *round) {
	w.setDelivering(false)
	w.publishLive(r, r.owners)
	w.trickle(r)
	w.settle(r.owners...)
	w.setDelivering(true)
}

// upgrade kills the old node during a request, so that this version continues from its rows.
func (w *orderWorld) upgrade(r *round, old *nodetest.Node) {
	w.setDelivering(false)
	later := w.holdAt(r.first, r.held.sequence+5)
	defer later.release()
	r.held.release()
	w.awaitHold(later)
	old.Upgrade()
	w.kill([]*nodetest.Node{old})
}

// setDelivering kills this version's nodes to change the setting. They accept events either way.
func (w *orderWorld) setDelivering(delivering bool) {
	w.t.Log("this version delivers:", delivering)
	for _, n := range w.current {
		n.Env = append(n.Env, fmt.Sprint("SUREHOOK_DELIVER=", delivering))
	}
	w.kill(w.current)
}

// lockOwner expects that only the owner's new events wait.
func (w *orderWorld) lockOwner(r *round) {
	w.t.Log("lock the row of", r.first.name)
	unlock := w.lockRow(r, `SELECT 1 FROM surehook.owners WHERE owner = $1 FOR UPDATE`, r.first.name)
	defer unlock()
	w.publishLive(r, r.owners[:1])
	r.held.release()
	w.serveOthers(r)
	w.await("the locked owner's backlog", func() bool { return len(w.pendingBefore(r.first, math.MaxInt32)) == 0 })
}

// lockNextDelivery expects that a sequence does not skip a locked delivery, and that nothing else waits for it.
func (w *orderWorld) lockNextDelivery(r *round) {
	next := w.holdAt(r.first, r.held.sequence+1)
	defer next.release()
	w.t.Log("lock the delivery of event", next.sequence)
	var key int64
	var id string
	w.check(w.db.QueryRow(`SELECT key, id FROM surehook.events WHERE owner = $1 AND sequence = $2`, r.first.name, next.sequence).Scan(&key, &id))
	unlock := w.lockRow(r, `SELECT 1 FROM surehook.pending WHERE event_key = $1 FOR UPDATE`, key)
	w.finishHeld(r)
	w.serveOthers(r)
	unlock()
	// Nothing announces the end of a lock. The replay saves waiting for the repair job.
	r.mayStrand = true
	w.anyNode().Call("POST", r.path+"/replay", fmt.Sprintf(`{"ids":[%q]}`, id))
}

func (w *orderWorld) lockRow(r *round, query string, arg any) (unlock func()) {
	r.publishers.Wait()
	tx, err := w.db.BeginTx(w.t.Context(), nil)
	w.check(err)
	w.check(tx.QueryRow(query, arg).Scan(new(int)))
	return func() { w.check(tx.Rollback()) }
}

// serveOthers expects that every node accepts, and the endpoint receives, the events of all owners but the first.
func (w *orderWorld) serveOthers(r *round) {
	others := r.allOwners[1:]
	for i, ev := range w.newEvents(others, 9) {
		w.publish(ev, i)
	}
	w.settle(others...)
}
