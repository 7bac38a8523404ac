package storetest

import (
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/storage"
)

var deletionTests = map[string]func(*env){
	"Deletion/removes one tenant's events without a trace":       deleteEvents,
	"Deletion/erases what a deleted endpoint has left":           eraseRemains,
	"Deletion/other nodes learn that a claimed event was erased": countErasures,
	"Deletion/forgets expired responses":                         expireResponses,
	"PayloadExpiry/finds the payloads whose period has ended":    expiredPayloads,
}

func deleteEvents(e *env) {
	ep := e.endpoint()
	own, foreign := e.person("acme", "ann"), e.person("other", "bob")
	own.Owner = "order"
	e.publishEvent(own, false, ep)
	e.publishEvent(foreign, false, ep)
	e.same("the tenant of an identity", of(e.s.TenantOfIdentity(e.ctx, "ann")).in(e), "acme")
	e.same("has data before", of(e.s.HasData(e.ctx, "acme")).in(e), true)

	e.same("deleted", of(e.s.DeleteEvents(e.ctx, storage.Erasure{Tenant: "acme"}, nil)).in(e).Events, 1)
	e.same("has data afterward", of(e.s.HasData(e.ctx, "acme")).in(e), false)
	e.code(of(e.s.EventByKey(e.ctx, own.Key)).err, surehook.NotFound)
	e.same("the payloads that are left", of(e.s.Payloads(e.ctx, []int64{own.Key, foreign.Key}, 1<<20)).in(e), map[int64][]byte{foreign.Key: foreign.Data})

	e.ok(e.s.DeleteOwners(e.ctx, "acme"))
	next := e.owned("acme", "order")
	e.publishEvent(next, false)
	e.same("the owner's next sequence number", next.Sequence, int64(1))
}

func countErasures(e *env) {
	claimed := e.publish(true, e.endpoint())[0]
	before := of(e.s.ErasureCount(e.ctx)).in(e)
	e.erase(storage.Erasure{Keys: []int64{claimed.EventKey}}, 9)
	e.same("the count has risen", of(e.s.ErasureCount(e.ctx)).in(e) > before, e.s.Cluster() != nil)
}

func eraseRemains(e *env) {
	deleted := func(tenant string) int64 {
		ep := e.endpoint(func(ep *surehook.Endpoint) { ep.Tenant, ep.Description = tenant, "personal" })
		e.ok(e.s.DeleteEndpoint(e.ctx, ep.ID, nil))
		return ep.Key
	}
	keys := []int64{deleted("acme"), deleted("other")}
	e.ok(e.s.EraseRemains(e.ctx, "acme"))
	e.same("the descriptions", each(keys, func(key int64) string { return of(e.s.Tombstone(e.ctx, key)).in(e).Description }), []string{"", "personal"})
}

func expireResponses(e *env) {
	save := func(key string) { e.ok(e.s.SaveResponse(e.ctx, "scope", key, []byte("request"), []byte("response"))) }
	const age = 25 * time.Hour
	save("old")
	e.clock.Advance(age)
	save("new")
	e.same("more remain", of(e.s.ExpireResponses(e.ctx)).in(e), false)
	e.clock.Advance(-age) // the old response would be valid again, if it were still stored
	for key, want := range map[string]string{"old": "", "new": "response"} {
		_, response, err := e.s.ReserveRequest(e.ctx, "scope", key, []byte("request"))
		e.ok(err)
		e.same("the response to "+key, string(response), want)
	}
}

func expiredPayloads(e *env) {
	ep, brief := e.endpoint(), e.event()
	brief.Message = &surehook.Message{RetentionHours: 1}
	e.publishEvent(brief, false, ep)
	e.publish(false, ep)
	expired := func(age time.Duration, after storage.ExpiredPayload) []storage.ExpiredPayload {
		return of(e.s.ExpiredPayloads(e.ctx, e.clock.Now().Add(age), after)).in(e)
	}
	want := storage.ExpiredPayload{Event: brief.Key, OccurredAt: brief.OccurredAt, End: brief.OccurredAt.Add(time.Hour), Pending: []int64{ep.Key}}
	e.same("within the period", len(expired(time.Minute, storage.ExpiredPayload{})), 0)
	e.same("after the period", expired(days, storage.ExpiredPayload{}), []storage.ExpiredPayload{want})
	e.same("the next page", len(expired(days, want)), 0)
}
