package storetest

import (
	"strings"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/storage"
)

var headerTests = map[string]func(*env){
	"Headers/survive a restart, in reads, claims and pulls": headersStored,
	"Headers/belong to their own event of a batch":          headersInBatch,
	"Headers/wait with their event behind the outbox":       headersQueued,
	"Headers/are not part of the content":                   headersOfDuplicate,
	"Headers/are erased with the data":                      headersErased,
	"Headers/count against byte limits":                     headersCounted,
}

func someHeaders() map[string]string {
	return map[string]string{"X-GitHub-Event": "push", "x_note": "<\"é\"\t\\>", "X-Empty": ""}
}

func (e *env) eventWith(headers map[string]string) *surehook.Event {
	ev := e.event()
	ev.Headers = headers
	return ev
}

func (e *env) storedHeaders(key int64) map[string]string {
	e.Helper()
	ev, err := e.s.EventByKey(e.ctx, key)
	e.ok(err)
	return ev.Headers
}

func headersStored(e *env) {
	ep, inbox := e.endpoint(), e.endpoint(own)
	key := e.publishEvent(e.eventWith(someHeaders()), false, ep, inbox)[0].EventKey
	e.reopen()
	e.same("read", e.storedHeaders(key), someHeaders())
	e.same("claimed", e.claim(ep, 10).Rows[0].Event.Headers, someHeaders())
	e.same("pulled", e.pull(inbox.Key, 0, 10).Items[0].Event.Headers, someHeaders())
}

func headersInBatch(e *env) {
	want := []map[string]string{nil, someHeaders(), nil, {"A": "b"}, nil}
	var items []storage.Append
	for _, headers := range want {
		items = append(items, storage.Append{Event: e.eventWith(headers)})
	}
	for i, out := range e.append(items...) {
		e.ok(out.Err)
		e.same("headers", e.storedHeaders(out.EventKey), want[i])
	}
}

func headersQueued(e *env) {
	e.enqueue(e.owned("", "o"))
	ev := e.owned("", "o")
	ev.Headers = someHeaders()
	e.same("queued", e.append(storage.Append{Event: ev})[0].Queued, true)
	_, out := e.fanOut()
	e.same("fanned out", len(out), 2)
	e.same("headers", e.storedHeaders(out[1].EventKey), someHeaders())
}

func headersOfDuplicate(e *env) {
	first, again := e.eventWith(someHeaders()), e.eventWith(map[string]string{"X-Retry": "2"})
	again.ID = first.ID
	key := e.append(storage.Append{Event: first})[0].EventKey
	e.same("duplicate", e.append(storage.Append{Event: again})[0].Duplicate, true)
	e.same("the first headers stay", e.storedHeaders(key), someHeaders())
}

func headersErased(e *env) {
	var keys []int64
	for _, identity := range []string{"by-key", "by-identity", "kept"} {
		ev := e.person("t", identity)
		ev.Headers = someHeaders()
		keys = append(keys, e.append(storage.Append{Event: ev})[0].EventKey)
	}
	e.erase(storage.Erasure{Keys: keys[:1]}, 10)
	e.erase(storage.Erasure{Tenant: "t", Identity: "by-identity"}, 10)
	for i, want := range []map[string]string{nil, nil, someHeaders()} {
		e.same("headers", e.storedHeaders(keys[i]), want)
	}
}

func headersCounted(e *env) {
	const valueBytes = 1000
	ep, inbox := e.endpoint(), e.endpoint(own)
	for range 3 {
		e.publishEvent(e.eventWith(map[string]string{"A": strings.Repeat("x", valueBytes)}), false, ep, inbox)
	}
	claimed, err := ClaimOldest(e.ctx, e.s, ep.Key, 10, valueBytes)
	e.ok(err)
	e.same("claimed", len(claimed.Rows), 1)
	pulled, err := e.s.Pull(e.ctx, inbox.Key, 0, 10, valueBytes)
	e.ok(err)
	e.same("pulled", len(pulled.Items), 1)
}
