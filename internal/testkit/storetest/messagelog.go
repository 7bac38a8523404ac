package storetest

import (
	"time"

	"github.com/oklog/ulid/v2"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/attemptlog"
	"github.com/surehook/surehook/internal/core/messagelog"
	"github.com/surehook/surehook/internal/core/storage"
)

var messageLogTests = map[string]func(*env){
	"MessageLog/lists and counts one tenant's messages":       listMessages,
	"MessageLog/finds, expunges and resends an attempt":       messageAttempts,
	"MessageLog/a uid has one holder in each tenant":          messageKeys,
	"MessageLog/lists only tasks":                             listTasks,
	"History/searches attempts, and summarizes recent events": searchHistory,
}

func listMessages(e *env) {
	ep := e.endpointOf("acme", "")
	waiting, canceled := e.person("acme", ""), e.person("acme", "")
	e.publishEvent(waiting, false, ep)
	e.publishEvent(canceled, false, ep)
	e.publishEvent(e.person("other", ""), false, e.endpointOf("other", ""))
	of(e.s.CancelDeliveries(e.ctx, []storage.CancelTarget{{Event: canceled.Key, Endpoint: ep.Key}}, nil)).in(e)

	search := messagelog.Search{Tenant: "acme", Limit: 9, ScanLimit: 100}
	e.same("the messages", each(of(e.s.Messages(e.ctx, search)).in(e).Rows, func(m *messagelog.Message) string { return m.ID }), []string{canceled.ID, waiting.ID})
	search.Endpoint = ep.Key
	e.same("unattempted and canceled", []int64{of(e.s.CountUnattempted(e.ctx, search)).in(e), of(e.s.CountCanceled(e.ctx, search)).in(e)}, []int64{1, 1})
}

func messageAttempts(e *env) {
	ep := e.endpointOf("acme", "")
	d := e.publishEvent(e.person("acme", ""), true, ep)[0]
	resend := func() bool { return of(e.s.Resend(e.ctx, ep.Key, d.EventKey, nil)).in(e) }
	e.same("resent while it is claimed", resend(), false)
	id := ulid.MustNew(ulid.Timestamp(e.clock.Now()), nil)
	o := e.outcome(d, surehook.DecisionComplete)
	o.Attempt.ID, o.Attempt.Response = "dlv_"+id.String(), []byte("personal")
	e.record(o)

	search := messagelog.Search{Tenant: "acme", Event: d.EventKey, Limit: 9, ScanLimit: 100}
	e.same("the attempt's key", of(e.s.AttemptKey(e.ctx, search, id)).in(e), o.Attempt.Key)
	e.ok(e.s.ExpungeResponse(e.ctx, o.Attempt, nil))
	responses := each(of(e.s.MessageAttempts(e.ctx, search)).in(e).Rows, func(a *messagelog.Attempt) string { return string(a.Response) })
	e.same("the responses", responses, []string{messagelog.Expunged})
	e.same("resent after its success", resend(), true)
	e.same("the new delivery is manual", e.claimOne(ep).Manual, true)
}

func messageKeys(e *env) {
	publish := func(tenant string) storage.Appended {
		ev := e.person(tenant, "")
		ev.Message = &surehook.Message{UID: "invoice"}
		return e.append(storage.Append{Event: ev})[0]
	}
	e.tenant("acme", "p")
	e.tenant("other", "")
	own, foreign := publish("acme").EventKey, publish("other").EventKey
	e.code(publish("acme").Err, surehook.Conflict)
	key := messagelog.UIDKey("acme", "invoice")
	e.same("the holder", of(e.s.KeyHolder(e.ctx, key)).in(e), own)
	e.same("all holders", of(e.s.UIDHolders(e.ctx, "", "invoice", 9)).in(e), []int64{foreign, own})
	e.same("a partner's holders", of(e.s.UIDHolders(e.ctx, "p", "invoice", 9)).in(e), []int64{own})
	e.ok(e.s.ReleaseKey(e.ctx, key, own))
	e.ok(publish("acme").Err)
}

func listTasks(e *env) {
	ep := e.endpointOf("acme", "")
	e.job(ep)
	task := &surehook.Replay{ID: e.id("rpl"), EndpointKey: e.endpointOf("acme", "").Key, Status: surehook.TaskRecover, Task: &surehook.MessageFilter{Tenant: "acme"}}
	e.ok(e.s.CreateReplay(e.ctx, task, nil))
	for kind, want := range map[string][]string{"": {task.ID}, surehook.TaskRecover: {task.ID}, surehook.TaskPurge: nil} {
		tasks := of(e.s.Tasks(e.ctx, messagelog.Search{Limit: 9}, kind, nil)).in(e)
		e.same("tasks of the kind "+kind, each(tasks, func(r *surehook.Replay) string { return r.ID }), want)
	}
}

func searchHistory(e *env) {
	ep := e.endpoint()
	own, foreign := e.person("acme", ""), e.person("other", "")
	foreign.ID = own.ID
	succeeded := e.outcome(e.publishEvent(own, true, ep)[0], surehook.DecisionComplete)
	failed := e.outcome(e.publishEvent(foreign, true, ep)[0], surehook.DecisionRetry)
	e.record(succeeded, failed)

	found, resume, err := e.s.SearchAttempts(e.ctx, attemptlog.Filter{Endpoint: ep.Key, HTTPStatus: 503}, surehook.Page{Limit: 9}, 100)
	e.ok(err)
	e.same("the matching attempts", []any{each(found, func(a surehook.Attempt) int64 { return a.EventKey }), resume}, []any{[]int64{foreign.Key}, int64(0)})
	e.same("the other tenants with the ID", of(storage.OtherTenants(e.ctx, e.s, own)).in(e), []string{"other"})
	e.same("a limit of one tenant", len(of(e.s.EventTenants(e.ctx, own.ID, 1)).in(e)), 1)
	e.same("a tenant's recent events", of(e.s.RecentTypes(e.ctx, surehook.Viewer{Tenant: "acme"}, 9)).in(e)[own.Type].Events, int64(1))
	delays := of(e.s.RecentDelays(e.ctx, surehook.Viewer{}, 9)).in(e)
	e.same("the delays", each(delays, func(d storage.Delay) time.Duration { return d.Delay }), []time.Duration{succeeded.Attempt.Duration})

	e.clock.Advance(time.Hour)
	e.record(e.outcome(e.claimOne(ep), surehook.DecisionComplete))
	e.replay(ep, own.Key)
	e.record(e.outcome(e.claimOne(ep), surehook.DecisionComplete))
	delays = of(e.s.RecentDelays(e.ctx, surehook.Viewer{}, 9)).in(e)
	e.same("the delays after a retry and a repeat", each(delays, func(d storage.Delay) time.Duration { return d.Delay }),
		[]time.Duration{time.Hour + succeeded.Attempt.Duration, succeeded.Attempt.Duration})
}
