package storetest

import (
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/storage"
)

var runtimeTests = map[string]func(*env){
	"Optional/a store is either shared or a file": optionalParts,
	"CarryOver/needs a paused store":              carryOverNeedsPause,
	"Outbox/counts the events that are refused":   countRefusedEvents,
}

func optionalParts(e *env) {
	shared := e.s.Cluster() != nil
	_, knowsDisk := e.s.FreeDisk()
	e.same("the optional parts", []bool{e.s.NodeRegistry() != nil, e.s.Monitor() != nil, e.s.Timestamps() != nil, knowsDisk}, []bool{shared, !shared, !shared, !shared})
	e.same("the required parts", []bool{e.s.Credentials() != nil, e.s.Jobs() != nil, e.s.MaxTargets() > 0}, []bool{true, true, true})
}

// The steps need two stores with one history, so the tests of the command carry-over cover them.
func carryOverNeedsPause(e *env) {
	e.code(of(e.s.CarryFrom(e.ctx, e.s, storage.CarryOptions{DryRun: true})).err, surehook.Conflict)
	e.ok(e.s.Pause(e.ctx, "", &surehook.AuditEntry{Action: "installation.pause"}))
	carrier := of(e.s.CarryFrom(e.ctx, e.s, storage.CarryOptions{DryRun: true})).in(e)
	e.same("the changes that a store lacks of itself", len(of(carrier.Changes(e.ctx)).in(e)), 0)
}

func countRefusedEvents(e *env) {
	e.enqueue(e.person("acme", ""), e.person("acme", ""))
	e.same("before a refusal", of(e.s.CountRefusedEvents(e.ctx)).in(e), storage.RefusedEvents{})
	e.ok(e.s.DeferOutbox(e.ctx, []storage.Deferral{{ID: e.waiting()[0].ID, Wait: time.Minute}}))
	e.same("after it", of(e.s.CountRefusedEvents(e.ctx)).in(e), storage.RefusedEvents{Count: 1})
}
