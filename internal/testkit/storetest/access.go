package storetest

import (
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/storage"
)

var accessTests = map[string]func(*env){
	"Holds/report suspensions and the pause":            holds,
	"TenantAccess/ends only one tenant's sessions":      endTenantSessions,
	"TenantAccess/offboarding lets a tenant be deleted": offboard,
	"AuditLog/deletes old entries":                      pruneAuditLog,
}

func holds(e *env) {
	none := of(e.s.Holds(e.ctx, storage.Holds{})).in(e)
	e.same("at first", []any{none.Tenants, none.Pause}, []any{[]string(nil), (*storage.Pause)(nil)})

	e.ok(e.s.PutTenant(e.ctx, &surehook.Tenant{ID: "acme", Suspended: new(true)}, nil))
	e.ok(e.s.Pause(e.ctx, "first", &surehook.AuditEntry{Actor: "key_1", Action: "installation.pause"}))
	e.ok(e.s.Pause(e.ctx, "second", &surehook.AuditEntry{Actor: "key_2", Action: "installation.pause"}))
	held := of(e.s.Holds(e.ctx, none)).in(e)
	e.same("the holds", []any{held.Tenants, held.Pause.Reason, held.Pause.By}, []any{[]string{"acme"}, "first", "key_1"})

	ep, ev := e.endpoint(), e.event()
	e.publishEvent(ev, false, ep)
	e.clock.Advance(time.Hour)
	e.publish(false, ep)
	e.same("the oldest pending event", of(e.s.OldestPending(e.ctx)).in(e), []storage.OldestPending{{Endpoint: ep.Key, OccurredAt: ev.OccurredAt, StartedAt: ev.CreatedAt}})

	e.ok(e.s.Resume(e.ctx, &surehook.AuditEntry{Action: "installation.resume"}))
	e.same("paused after Resume", of(e.s.Holds(e.ctx, held)).in(e).Pause != nil, false)
}

func (e *env) openSession(token, tenant string, kind storage.SessionKind) {
	e.Helper()
	session := e.session(token, kind)
	session.Tenant = tenant
	e.ok(e.s.OpenSession(e.ctx, session, nil, nil))
}

func endTenantSessions(e *env) {
	e.openSession("link", "acme", storage.SessionLink)
	e.openSession("portal", "acme", storage.SessionPortal)
	e.openSession("app", "acme", storage.SessionAppToken)
	e.openSession("other", "other", storage.SessionPortal)
	expiry := func(token string) time.Time { return of(e.s.Session(e.ctx, hashOf(token))).in(e).ExpiresAt }
	original, soon := expiry("other"), e.clock.Now().Add(time.Minute)

	e.ok(e.s.ExpirePortal(e.ctx, "acme", soon))
	e.code(of(e.s.Session(e.ctx, hashOf("link"))).err, surehook.NotFound)
	e.same("after ExpirePortal", []time.Time{expiry("portal"), expiry("app")}, []time.Time{soon, original})
	e.ok(e.s.ExpireSessions(e.ctx, storage.SessionAppToken, "acme", nil, soon, nil))
	e.same("after ExpireSessions", expiry("app"), soon)

	e.ok(e.s.EndTenantSessions(e.ctx, "acme"))
	e.code(of(e.s.Session(e.ctx, hashOf("portal"))).err, surehook.NotFound)
	e.code(of(e.s.Session(e.ctx, hashOf("app"))).err, surehook.NotFound)
	e.same("another tenant's session", expiry("other"), original)
}

func offboard(e *env) {
	e.tenant("acme", "")
	own, foreign := e.key("acme"), e.key("other")
	e.endpointOf("acme", "")
	e.openSession("portal", "acme", storage.SessionPortal)
	e.code(e.s.CheckTenantDeletion(e.ctx, "acme"), surehook.Conflict)

	ended := of(e.s.Offboard(e.ctx, "acme", "", &surehook.AuditEntry{Action: "tenant.offboard", Target: "acme"})).in(e)
	e.same("the counts", ended, storage.Offboarded{Keys: 1, Sessions: 1, Endpoints: 1})
	e.ok(e.s.CheckTenantDeletion(e.ctx, "acme"))
	valid := of(e.s.ValidKeys(e.ctx, []string{own.ID, foreign.ID})).in(e)
	e.same("the valid keys", each(valid, func(k *storage.APIKey) string { return k.ID }), []string{foreign.ID})
}

func pruneAuditLog(e *env) {
	e.ok(e.s.Audit(e.ctx, &surehook.AuditEntry{At: e.clock.Now(), Action: "old", Target: "x"}))
	e.clock.Advance(2 * time.Hour)
	e.ok(e.s.Audit(e.ctx, &surehook.AuditEntry{At: e.clock.Now(), Action: "new", Target: "x"}))
	next := of(e.s.PruneAuditLog(e.ctx, e.clock.Now().Add(-time.Hour), 0, 100)).in(e)
	e.same("the entries", e.actions("x"), []string{"new"})
	e.same("where a second step ends", of(e.s.PruneAuditLog(e.ctx, e.clock.Now().Add(-time.Hour), next, 100)).in(e), int64(0))
}
