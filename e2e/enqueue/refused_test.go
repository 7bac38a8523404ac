package enqueue

import (
	"context"
	"os"
	"regexp"
	"slices"
	"testing"

	"github.com/surehook/surehook/engine"
	"github.com/surehook/surehook/internal/service"
	"github.com/surehook/surehook/internal/service/status"
	"github.com/surehook/surehook/internal/testkit/enginetest"
	"github.com/surehook/surehook/internal/testkit/receivertest"
)

func TestTheRunbookDeliversAnEventThatWasEnqueuedWithoutItsTenant(t *testing.T) {
	dsn := enginetest.Database(t)
	e := enginetest.Start(t, engine.Options{Store: enginetest.Postgres(t, dsn), AllowNetworks: enginetest.Loopback()})
	svc := service.New(service.Options{Engine: e})
	t.Cleanup(func() { svc.Close(context.Background()) })
	receiver := receivertest.New(t, nil)
	_, _, err := e.CreateWebhook(t.Context(), engine.Webhook{Tenant: "acme", URL: receiver.URL}, engine.Actor{})
	must(t, err)

	must(t, execute(t, dsn, `SELECT surehook.enqueue('a.b', '1', id => 'forgotten'),
		surehook.enqueue('a.b', '2', 'the platform'), surehook.enqueue('a.b', '3', 'acme', 'named')`))
	enginetest.RunJob(t, e, "outbox")
	if id := receiver.Wait(t, 1)[0].ID(); id != "named" {
		t.Fatalf("the receiver got %s, want the event that names its tenant", id)
	}
	problems := svc.Status.NodeProblems()
	if !slices.ContainsFunc(problems, func(p status.StatusProblem) bool { return p.Code == status.ProblemEnqueuedRefused }) {
		t.Errorf("the problems are %+v, want %s", problems, status.ProblemEnqueuedRefused)
	}

	runbook, err := os.ReadFile("../../docs/alerts.md")
	must(t, err)
	remedy := regexp.MustCompile(`UPDATE surehook.outbox SET tenant = 'acme'.* event_id = `).Find(runbook)
	must(t, execute(t, dsn, string(remedy)+`'forgotten'`))
	enginetest.RunJob(t, e, "outbox")
	if id := receiver.Wait(t, 2)[1].ID(); id != "forgotten" {
		t.Errorf("after the remedy, the receiver got %s, want the repaired event", id)
	}
}
