package storetest

import (
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/storage"
)

var sourceTests = map[string]func(*env){
	"Sources/a repeated report counts once":                 reportSources,
	"Sources/a refusal is listed once, until it is removed": sourceRefusals,
	"Sources/an erasure covers earlier refusals":            erasedRefusals,
	"Sources/one node has a lease":                          sourceLease,
	"OutboxRoles/change only from the expected role":        outboxRoles,
}

var orders = storage.SourceID{Name: "orders", Type: "kafka"}

func reportSources(e *env) {
	counts := storage.SourceCounts{Accepted: 3}
	reports := []storage.SourceReport{
		{SourceID: orders, Node: storage.SourceNode{Source: orders.Name, ID: "node", Counts: counts}},
		{SourceID: storage.SourceID{Name: "table", Type: "outbox"}, Node: storage.SourceNode{Source: "table", ID: "node"}, Watched: true},
	}
	list := func() []storage.SourceTotals {
		totals, _, err := e.s.ListSources(e.ctx, time.Minute)
		e.ok(err)
		return totals
	}
	e.ok(e.s.ReportSources(e.ctx, reports))
	e.ok(e.s.ReportSources(e.ctx, reports))
	e.ok(e.s.ProbeSource(e.ctx, orders.Name))
	e.same("the totals", list(), []storage.SourceTotals{{SourceID: orders, Counts: counts}, {SourceID: reports[1].SourceID}})
	e.same("the watched source's report", of(e.s.WatchedSources(e.ctx)).in(e)["table"], e.clock.Now())

	e.clock.Advance(2 * time.Hour)
	e.ok(e.s.ExpireSources(e.ctx, storage.SourceRetention{Sources: time.Hour, Nodes: time.Hour, Refusals: time.Hour}))
	e.same("after the expiry", list(), []storage.SourceTotals{{SourceID: reports[1].SourceID}})
	retire := func(verdict error) error {
		return e.s.RetireSource(e.ctx, "table", time.Minute, func([]storage.SourceNode) error { return verdict }, nil)
	}
	e.code(retire(surehook.Errorf(surehook.Conflict, "it is running")), surehook.Conflict)
	e.ok(retire(nil))
	e.code(retire(nil), surehook.NotFound)
}

// refuse lists a whole message of a tenant, and returns how many entries are new.
func (e *env) refuse(digest, tenant string) int64 {
	e.Helper()
	refusal := storage.SourceRefusal{Digest: digest, Tenant: tenant, Reason: "invalid", Body: []byte("body"), Size: 4, Envelope: []byte("{}")}
	limits := storage.RefusalLimits{WholeBytes: 1 << 20, WholeMessages: 9, Newest: 9}
	return of(e.s.AddRefusals(e.ctx, orders, []storage.SourceRefusal{refusal}, limits)).in(e).Added
}

func (e *env) refusalDigests() []string {
	e.Helper()
	return of(e.s.RefusalDigests(e.ctx, orders.Name, days)).in(e)
}

func sourceRefusals(e *env) {
	e.same("added", []int64{e.refuse("a", ""), e.refuse("a", ""), e.refuse("b", ""), e.refuse("c", "")}, []int64{1, 0, 1, 1})
	page := of(e.s.Refusals(e.ctx, orders.Name, days, surehook.Page{Limit: 2})).in(e)
	e.same("the newest", each(page, func(r storage.SourceRefusal) string { return r.Digest }), []string{"c", "b"})
	kept := of(e.s.Refusal(e.ctx, orders.Name, "a", days)).in(e)
	e.same("the message", []any{kept.Whole, string(kept.Body), string(kept.Envelope)}, []any{true, "body", "{}"})
	e.same("the usage", of(e.s.RefusalUsage(e.ctx)).in(e), map[string]storage.RefusalUsage{orders.Name: {Bytes: 18, Messages: 3}})

	e.ok(e.s.RemoveRefusals(e.ctx, orders.Name, []string{"a"}))
	e.same("discarded", of(e.s.DiscardRefusals(e.ctx, orders.Name, []string{"a", "b"}, &surehook.AuditEntry{Action: "source.discard"})).in(e), int64(1))
	e.same("the remaining ones", e.refusalDigests(), []string{"c"})
}

func erasedRefusals(e *env) {
	e.refuse("known", "acme")
	e.refuse("earlier", "")
	e.ok(e.s.EraseRefusals(e.ctx, "acme"))
	e.ok(e.s.NoteErasedIdentity(e.ctx, "other", "ann"))
	e.refuse("later", "")
	e.same("the remaining ones", e.refusalDigests(), []string{"earlier", "later"})

	erasures := of(e.s.SourceErasures(e.ctx, orders.Name)).in(e)
	for digest, want := range map[string][]bool{"earlier": {true, true, false}, "later": {false, false, false}} {
		key := of(e.s.Refusal(e.ctx, orders.Name, digest, days)).in(e).Key
		e.same("covered: "+digest, []bool{erasures.Cover(key, "acme", ""), erasures.Cover(key, "other", "ann"), erasures.Cover(key, "other", "bob")}, want)
	}
}

func sourceLease(e *env) {
	take := func(node string, duration time.Duration) bool {
		return of(e.s.TakeSourceLease(e.ctx, orders.Name, node, duration)).in(e)
	}
	e.same("taken, refused and renewed", []bool{take("a", time.Second), take("b", time.Second), take("a", time.Second)}, []bool{true, false, true})
	e.clock.Advance(2 * time.Second)
	e.same("taken after its end", take("b", time.Second), true)
	take("b", 0)
	e.same("taken after its release", take("a", time.Second), true)
}

func outboxRoles(e *env) {
	table := storage.OutboxRef{Source: "table", Address: "one"}
	change := func(from, to storage.OutboxRole) storage.OutboxRole {
		return of(e.s.ChangeOutboxRole(e.ctx, table, from, to)).in(e)
	}
	e.same("from the stored role", change(storage.RoleNew, storage.RoleExcluded), storage.RoleExcluded)
	e.same("from another role", change(storage.RoleNew, storage.RoleReader), storage.RoleExcluded)
	e.ok(e.s.TakeOverOutbox(e.ctx, table, &surehook.AuditEntry{Action: "source.take_over"}))
	e.same("after a takeover", of(e.s.OutboxRole(e.ctx, table)).in(e), storage.RoleAppointed)
	e.same("at another address", of(e.s.OutboxRole(e.ctx, storage.OutboxRef{Source: "table", Address: "two"})).in(e), storage.RoleNew)

	e.same("an empty store has an endpoint", of(e.s.HasEndpoint(e.ctx)).in(e), false)
	e.endpoint()
	e.same("it has one now", of(e.s.HasEndpoint(e.ctx)).in(e), true)
}
