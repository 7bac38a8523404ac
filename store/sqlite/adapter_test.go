package sqlite

import (
	"errors"
	"maps"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/storage"
	"github.com/surehook/surehook/store/internal/admin"
)

// SQLite ignores a partial index unless the translated statement repeats its condition.
func TestSharedStatementsUseTheirIndexes(t *testing.T) {
	s, ctx := openFile(t, migratedFile(t), Options{FreeFloor: -1}), t.Context()
	_, err := s.ForgetPullSessions(ctx, time.Hour, 10)
	plans := make(map[string]string)
	if err := errors.Join(err,
		s.CreateEndpoint(ctx, &surehook.Endpoint{ID: "whk_limited", Tenant: "acme"}, 5, nil),
		s.SaveResponse(ctx, "scope", "key", []byte("hash"), []byte("response")),
		s.OpenSession(ctx, &storage.Session{Hash: []byte("session"), KeyHash: []byte("key")}, nil, nil),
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

func TestQueryReadsNullAsZero(t *testing.T) {
	s := openFile(t, migratedFile(t), Options{FreeFloor: -1})
	const sql = `SELECT 1, 'text', 3, 4, true, x'62', '["item"]', 5, 'encoded'
		UNION ALL SELECT 2, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL ORDER BY 1`
	type values struct {
		Text    string
		Int     int
		Int64   int64
		Bool    bool
		Bytes   []byte
		List    []string
		Time    time.Time
		Encoded string
	}
	var position int
	var v values
	encoded := admin.Encoded{Decode: func(text string, null bool) error {
		v.Encoded = text
		if null != (text == "") {
			t.Errorf("Decode got %q and null = %t, want null only without text", text, null)
		}
		return nil
	}}
	dest := []any{&position, &v.Text, &v.Int, &v.Int64, &v.Bool, &v.Bytes, &v.List, &v.Time, encoded}
	var rows []values
	err := adminDB{s}.Read(t.Context(), func(tx admin.Tx) error {
		rows = nil
		return tx.Query(sql, nil, dest, func() { rows = append(rows, v) })
	})
	if err != nil {
		t.Fatal(err)
	}
	want := []values{{"text", 3, 4, true, []byte("b"), []string{"item"}, at(5), "encoded"}, {}}
	if !reflect.DeepEqual(rows, want) {
		t.Errorf("got the rows %+v, want %+v", rows, want)
	}
}

// The subquery for the first version beyond the page is NULL here.
func TestFeedReturnsChangesThatFitInAPage(t *testing.T) {
	s := openFile(t, migratedFile(t), Options{FreeFloor: -1})
	feed := admin.NewShared(adminDB{s})
	for _, id := range []string{"whk_first", "whk_second"} {
		since, err := feed.ConfigVersion(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		if err := s.CreateEndpoint(t.Context(), &surehook.Endpoint{ID: id}, 0, nil); err != nil {
			t.Fatal(err)
		}
		var changed []string
		_, err = feed.VisitChanges(t.Context(), since, func(page []*surehook.Endpoint) {
			for _, e := range page {
				changed = append(changed, e.ID)
			}
		})
		if err != nil {
			t.Fatal(err)
		}
		if !reflect.DeepEqual(changed, []string{id}) {
			t.Errorf("got the changed endpoints %v, want only %s", changed, id)
		}
	}
}
