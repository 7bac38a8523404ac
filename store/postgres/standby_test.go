package postgres

import (
	"context"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/storage"
	"github.com/surehook/surehook/internal/testkit"
	"github.com/surehook/surehook/internal/testkit/pgserver"
	"github.com/surehook/surehook/internal/testkit/storetest"
)

// own starts a server for one test, which may change and stop it.
func own(t *testing.T) *pgserver.Server {
	t.Helper()
	testkit.NeedsPostgres(t)
	pg, err := pgserver.Start(t.Context(), pgserver.Config{Settings: map[string]string{"fsync": "off"}})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := pg.Close(); err != nil {
			t.Error(err)
		}
	})
	return pg
}

// cancelWaits cuts every wait for a synchronous standby short until done, as an
// administrator might.
func cancelWaits(t *testing.T, dsn string, done <-chan struct{}) (cut int) {
	t.Helper()
	conn, err := pgx.Connect(t.Context(), dsn)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = conn.Close(context.Background()) }()
	for {
		select {
		case <-done:
			return cut
		case <-time.After(20 * time.Millisecond):
		}
		var n int
		if err := conn.QueryRow(t.Context(), `SELECT count(pg_cancel_backend(pid)) FROM pg_stat_activity WHERE wait_event = 'SyncRep'`).Scan(&n); err != nil {
			t.Fatal(err)
		}
		cut += n
	}
}

// The server calls a commit a success whose wait for the standby was cut short.
// To a publisher it is one that nobody can vouch for, and so is a repeat of it.
func TestACommitThatNoStandbyHasIsNone(t *testing.T) {
	pg := own(t)
	dsn := pg.DSN("postgres")
	s, err := Open(t.Context(), dsn, Options{})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(s.die)
	e := &surehook.Endpoint{ID: "whk", Enabled: true}
	if err := s.CreateEndpoint(t.Context(), e, 0, nil); err != nil {
		t.Fatal(err)
	}
	if _, err := s.Append(t.Context(), storage.AppendRequest{Version: 1, Items: of("first", "")}); err != nil { // later events are direct appends
		t.Fatal(err)
	}
	if err := pg.SetSettings(t.Context(), map[string]string{"synchronous_standby_names": "nobody"}); err != nil {
		t.Fatal(err)
	}
	publish := func(owner string) ([]storage.Appended, error) {
		return s.Append(t.Context(), storage.AppendRequest{Version: 1, Items: []storage.Append{{Event: &surehook.Event{ID: "e" + owner, Owner: owner, Type: "a.b", Data: []byte(`{}`)},
			Targets: []storage.Target{{EndpointKey: e.Key, Owned: true}}}}})
	}
	refused := map[string]func() error{
		"an event":          func() error { _, err := publish(""); return err },
		"its repeat":        func() error { _, err := publish(""); return err },
		"one of an owner":   func() error { _, err := publish("o"); return err },
		"that one's repeat": func() error { _, err := publish("o"); return err },
		"a change":          func() error { return s.CreateKey(t.Context(), &storage.APIKey{ID: "key", Hash: []byte{1}}, nil) },
		"outcomes": func() error {
			a := &surehook.Attempt{ID: newAttemptID(time.Now().UnixMilli()), EventKey: 1, EndpointKey: e.Key, Number: 1, Status: surehook.AttemptFailed, CreatedAt: time.Now()}
			_, err := s.Record(t.Context(), storage.RecordRequest{Outcomes: []storage.Outcome{{Delivery: storage.Delivery{EventKey: 1, EndpointKey: e.Key}, Decision: surehook.DecisionRecordOnly, Attempt: a}}})
			return err
		},
	}
	for _, what := range []string{"an event", "its repeat", "one of an owner", "that one's repeat", "a change", "outcomes"} {
		done := make(chan struct{})
		go func() {
			defer close(done)
			if err := refused[what](); surehook.CodeOf(err) != surehook.Unavailable {
				t.Errorf("%s: %v", what, err)
			}
		}()
		if cancelWaits(t, dsn, done) == 0 {
			t.Errorf("%s: nothing waited for the standby", what)
		}
	}
	if err := pg.SetSettings(t.Context(), map[string]string{"synchronous_standby_names": ""}); err != nil {
		t.Fatal(err)
	}
	for _, owner := range []string{"", "o"} {
		out, err := publish(owner)
		if err != nil || !out[0].Duplicate {
			t.Errorf("%+v, %v", out, err)
		}
	}
	// Nothing is held that no lane knows of.
	for end := time.Now().Add(time.Minute); ; {
		c, err := storetest.ClaimOldest(t.Context(), s, e.Key, 10, 1<<20)
		if err == nil && len(c.Rows) == 2 {
			break
		}
		if time.Now().After(end) {
			t.Fatalf("%+v, %v", c, err)
		}
		<-time.After(20 * time.Millisecond)
	}
}
