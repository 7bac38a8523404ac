package sqlite

import (
	"errors"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/surehook/surehook"
)

// SQLite ignores a partial index unless the translated statement repeats its condition.
func TestSharedStatementsUseTheirIndexes(t *testing.T) {
	s, ctx := openFile(t, migratedFile(t), Options{FreeFloor: -1}), t.Context()
	_, err := s.ForgetPullSessions(ctx, time.Hour, 10)
	plans := make(map[string]string)
	if err := errors.Join(err,
		s.CreateEndpoint(ctx, &surehook.Endpoint{ID: "whk_limited", Tenant: "acme"}, 5, nil),
		s.Remember(ctx, "scope", "key", []byte("hash"), []byte("response")),
		s.OpenSession(ctx, &surehook.Session{Hash: []byte("session"), KeyHash: []byte("key")}, nil, nil),
		s.OpenPullSession(ctx, &surehook.PullSession{ID: "agent"}, time.Hour, false, nil),
		s.bare(func(c *conn) error { return explainAll(c, plans) }),
	); err != nil {
		t.Fatal(err)
	}
	all := strings.Join(slices.Collect(maps.Values(plans)), "")
	for _, index := range []string{"endpoints_scope", "endpoints_inbox", "pending_due", "idempotency_age", "sessions_expires", "pull_sessions_live"} {
		if !strings.Contains(all, index) {
			t.Errorf("no statement uses %s:\n%s", index, all)
		}
	}
}
