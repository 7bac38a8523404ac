package postgres_test

import (
	"context"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/jackc/pgx/v5/tracelog"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/engine"
	"github.com/surehook/surehook/internal/testkit/enginetest"
	"github.com/surehook/surehook/store/postgres"
)

// statementLog keeps the statements that pgx's own tracer reports.
type statementLog struct {
	mu         sync.Mutex
	statements []string
}

func (l *statementLog) Log(_ context.Context, _ tracelog.LogLevel, _ string, data map[string]any) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if sql, ok := data["sql"].(string); ok {
		l.statements = append(l.statements, sql)
	}
}

func (l *statementLog) has(text string) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return slices.ContainsFunc(l.statements, func(sql string) bool { return strings.Contains(sql, text) })
}

func TestATracerSeesReadsAndWrites(t *testing.T) {
	log := &statementLog{}
	store, err := postgres.Open(t.Context(), enginetest.Database(t), postgres.Options{Tracer: &tracelog.TraceLog{Logger: log, LogLevel: tracelog.LogLevelInfo}})
	check(t, err)
	t.Cleanup(func() { check(t, store.Close()) })
	e := enginetest.Start(t, engine.Options{Store: store})

	_, err = e.Publish(t.Context(), surehook.Event{Tenant: "acme", Type: "order.paid", Data: []byte(`{}`)})
	check(t, err)
	_, err = e.Store().ListAudit(t.Context(), "acme", surehook.Page{Limit: 1})
	check(t, err)
	for _, want := range []string{`INSERT INTO surehook.events`, `FROM surehook.audit`} {
		if !log.has(want) {
			t.Errorf("the tracer saw no statement with %s", want)
		}
	}
}
