package storetest

import (
	"bytes"
	"crypto/sha256"
	"sync"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/storage"
)

var sessionTests = map[string]func(*env){
	"Sessions/what is stored":           sessionKept,
	"Sessions/a link is taken up once":  sessionLink,
	"Sessions/use never goes back":      sessionUsed,
	"Sessions/expired ones are let go":  sessionExpired,
	"Standing/by viewer":                standing,
	"Stats/of all that a viewer sees":   statsOfAll,
	"Sessions/they outlive the process": sessionReopened,
}

func hashOf(token string) []byte {
	sum := sha256.Sum256([]byte(token))
	return sum[:]
}

func (e *env) session(token string, kind storage.SessionKind) *storage.Session {
	e.Helper()
	now := e.clock.Now()
	return &storage.Session{ID: e.id("ses"), Kind: kind, Hash: hashOf(token), KeyHash: hashOf("key"), Subject: "oidc:ann@example.com", Tenant: "acme", Permissions: []string{"read"},
		CreatedAt: now, UsedAt: now, ExpiresAt: now.Add(time.Hour)}
}

// heldSession reads a session as it is kept: times are in milliseconds.
func (e *env) heldSession(token string) *storage.Session {
	e.Helper()
	s, err := e.s.Session(e.ctx, hashOf(token))
	e.ok(err)
	return s
}

func sessionKept(e *env) {
	want := e.session("a", storage.SessionPortal)
	e.ok(e.s.OpenSession(e.ctx, want, nil, &surehook.AuditEntry{Action: "session.open", Target: want.ID}))
	e.same("read", e.heldSession("a"), want)
	e.code(e.s.OpenSession(e.ctx, want, nil, nil), surehook.Conflict)
	log, err := e.s.ListAudit(e.ctx, "", surehook.Page{Limit: 10})
	e.ok(err)
	e.same("audited", len(log) == 1 && log[0].Target == want.ID, true)
	for range 2 { // twice is fine
		e.ok(e.s.EndSession(e.ctx, want.Hash))
	}
	_, err = e.s.Session(e.ctx, want.Hash)
	e.code(err, surehook.NotFound)
}

func sessionReopened(e *env) {
	want := e.session("a", storage.SessionConsole)
	e.ok(e.s.OpenSession(e.ctx, want, nil, nil))
	e.reopen()
	e.same("read", e.heldSession("a"), want)
}

func sessionLink(e *env) {
	link := e.session("link", storage.SessionLink)
	e.ok(e.s.OpenSession(e.ctx, link, nil, nil))
	e.ok(e.s.OpenSession(e.ctx, e.session("other", storage.SessionConsole), nil, nil))
	e.code(e.s.OpenSession(e.ctx, e.session("x", storage.SessionPortal), hashOf("other"), nil), surehook.NotFound) // it is no link

	// Of many at once, one gets it.
	var wg sync.WaitGroup
	var mu sync.Mutex
	got := 0
	for _, token := range []string{"1", "2", "3", "4", "5", "6", "7", "8"} {
		s := e.session(token, storage.SessionPortal)
		wg.Go(func() {
			if err := e.s.OpenSession(e.ctx, s, link.Hash, nil); err == nil {
				mu.Lock()
				got++
				mu.Unlock()
			} else if surehook.CodeOf(err) != surehook.NotFound {
				e.Errorf("%v", err)
			}
		})
	}
	wg.Wait()
	e.same("sessions of one link", got, 1)
	_, err := e.s.Session(e.ctx, link.Hash)
	e.code(err, surehook.NotFound)
	e.same("the other one", bytes.Equal(e.heldSession("other").Hash, hashOf("other")), true)
}

func sessionUsed(e *env) {
	s := e.session("a", storage.SessionConsole)
	e.ok(e.s.OpenSession(e.ctx, s, nil, nil))
	later := e.clock.Now().Add(time.Minute)
	e.ok(e.s.UseSession(e.ctx, s.Hash, later))
	e.ok(e.s.UseSession(e.ctx, s.Hash, later.Add(-time.Second)))
	e.ok(e.s.UseSession(e.ctx, hashOf("nobody's"), later))
	e.same("used", e.heldSession("a").UsedAt, later)
}

func sessionExpired(e *env) {
	e.ok(e.s.OpenSession(e.ctx, e.session("old", storage.SessionConsole), nil, nil))
	e.clock.Advance(59 * time.Minute)
	e.ok(e.s.OpenSession(e.ctx, e.session("young", storage.SessionConsole), nil, nil))
	e.heldSession("old")
	e.clock.Advance(time.Minute)
	e.ok(e.s.OpenSession(e.ctx, e.session("new", storage.SessionConsole), nil, nil))
	_, err := e.s.Session(e.ctx, hashOf("old"))
	e.code(err, surehook.NotFound)
	e.heldSession("young")
}

func standing(e *env) {
	eps := e.world() // one deleted endpoint of t1's among them
	e.ok(e.s.DeleteEndpoint(e.ctx, eps["deleted"].ID, nil))
	change := func(name string, f func(*surehook.Endpoint)) {
		_, err := e.s.UpdateEndpoint(e.ctx, storage.EndpointChange{ID: eps[name].ID, Change: func(ep *surehook.Endpoint) error { f(ep); return nil }})
		e.ok(err)
	}
	d := e.publish(true, eps["t1"], eps["t2"], eps["platform"], eps["p"])
	e.record(e.outcome(d[0], surehook.DecisionRetry), e.outcome(d[1], surehook.DecisionFail), e.outcome(d[2], surehook.DecisionComplete))
	change("q", func(ep *surehook.Endpoint) { ep.Limits.Paused = true })
	change("t3", func(ep *surehook.Endpoint) { ep.Enabled, ep.Limits.Paused = false, true })
	e.endpoint(func(ep *surehook.Endpoint) {
		ep.Sentinel = &surehook.Sentinel{Until: forever, Status: surehook.SentinelActive}
	}) // isn't counted
	for of, want := range map[surehook.Viewer]storage.EndpointCounts{
		{}:                {Healthy: 2, Unproven: 1, Degraded: 2, Paused: 1, Disabled: 1, Pending: 2, DeadLetters: 1},
		{Tenant: "t1"}:    {Degraded: 1, Pending: 1},
		{Tenant: "t2"}:    {Degraded: 1, DeadLetters: 1},
		{Tenant: "t3"}:    {Disabled: 1},
		{Partner: "p"}:    {Healthy: 1, Unproven: 1, Degraded: 1, Pending: 2},
		{Partner: "q"}:    {Paused: 1, Degraded: 1, DeadLetters: 1},
		{Tenant: "other"}: {},
	} {
		got, err := e.s.CountEndpoints(e.ctx, of)
		e.ok(err)
		e.same("standing of "+of.Tenant+of.Partner, got, want)
	}

	e.ok(e.s.PutPartner(e.ctx, &surehook.Partner{ID: "p", Suspended: true}, false, nil))
	e.ok(e.s.PutTenant(e.ctx, &surehook.Tenant{ID: "t2", Partner: "q", Suspended: new(true)}, nil))
	e.same("the counts during suspensions", of(e.s.CountEndpoints(e.ctx, surehook.Viewer{})).in(e),
		storage.EndpointCounts{Healthy: 1, Held: 3, Paused: 1, Disabled: 1, Pending: 2, DeadLetters: 1})
	e.same("the held endpoints", len(of(e.s.ListEndpoints(e.ctx, surehook.EndpointFilter{State: surehook.Held}, surehook.Page{Limit: 9})).in(e)), 3)
}

func statsOfAll(e *env) {
	eps := e.world()
	start := e.clock.Now()
	d := e.publish(true, eps["t1"], eps["t2"], eps["platform"])
	e.record(e.outcome(d[0], surehook.DecisionRetry), e.outcome(d[1], surehook.DecisionFail), e.outcome(d[2], surehook.DecisionComplete))
	note := e.outcome(storage.Delivery{EventKey: d[0].EventKey, EndpointKey: eps["t1"].Key}, surehook.DecisionRecordOnly)
	note.Attempt.Test = true
	e.record(note)
	e.clock.Advance(90 * time.Minute)
	e.record(e.outcome(e.claimOne(eps["t1"]), surehook.DecisionComplete))
	for _, c := range []struct {
		f           storage.StatsFilter
		first, then int64
	}{
		{storage.StatsFilter{}, 3, 1},
		{storage.StatsFilter{For: surehook.Viewer{Tenant: "t1"}}, 1, 1},
		{storage.StatsFilter{For: surehook.Viewer{Tenant: "t2"}}, 1, 0},
		{storage.StatsFilter{For: surehook.Viewer{Partner: "p"}}, 1, 1},
		{storage.StatsFilter{For: surehook.Viewer{Tenant: "t3"}}, 0, 0},
		{storage.StatsFilter{Endpoint: eps["t1"].Key, For: surehook.Viewer{Tenant: "t1"}}, 1, 1},
		{storage.StatsFilter{Endpoint: eps["t1"].Key, For: surehook.Viewer{Tenant: "t2"}}, 0, 0},
	} {
		got, err := e.s.AttemptStats(e.ctx, c.f, start, start.Add(2*time.Hour), time.Hour)
		e.ok(err)
		e.same("buckets", len(got), 2)
		e.same("attempts", []int64{got[0].Attempts, got[1].Attempts}, []int64{c.first, c.then})
	}
}
