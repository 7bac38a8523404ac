package storetest

import (
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/storage"
)

var mailTests = map[string]func(*env){
	"Mail/a message is claimed, retried, rejected and deleted": mailQueue,
}

func mailQueue(e *env) {
	e.ok(e.s.ActivateMail(e.ctx, days, days))
	ep := e.endpointOf("acme", "")
	gone := e.outcome(e.publish(true, ep)[0], surehook.DecisionFail)
	gone.Attempt.Code = surehook.Status410
	e.recordWith(storage.HealthRule{Gone: true}, gone)
	policy := storage.MailPolicy{Burst: 1, Interval: time.Hour, MaxItems: 9, Recipients: func(*surehook.Tenant) []string { return []string{"ops@example.com"} }}
	for range 2 { // the first call may only gather the notice
		e.clock.Advance(time.Minute)
		of(e.s.ComposeMail(e.ctx, policy)).in(e)
	}
	claim := func() *storage.MailMessage { return of(e.s.ClaimMail(e.ctx, time.Minute)).in(e) }
	failures := func(tenant string) []string {
		return each(of(e.s.MailFailures(e.ctx, tenant, 9)).in(e), func(m *storage.MailMessage) string { return m.Error })
	}
	m := claim()
	if m == nil {
		e.Fatal("a disabled endpoint caused no message")
	}
	e.same("the message", []any{m.Tenant, m.Recipient, m.Digest.Items[0].EndpointID}, []any{"acme", "ops@example.com", ep.ID})
	e.same("claimed twice", claim() != nil, false)

	e.ok(e.s.RetryMail(e.ctx, m.ID, time.Hour, "busy"))
	e.same("the failures", []any{failures("acme"), failures("other")}, []any{[]string{"busy"}, []string(nil)})
	e.clock.Advance(time.Hour)
	e.same("the attempts", claim().Attempts, 2)
	e.ok(e.s.RejectMail(e.ctx, m.ID, "unknown user"))
	e.clock.Advance(time.Hour)
	e.same("a rejected message is claimed", claim() != nil, false)
	e.ok(e.s.DeleteMail(e.ctx, m.ID))
	e.same("the failures after its deletion", failures(""), []string(nil))
}
