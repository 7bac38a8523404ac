package postgres

import (
	"math/rand/v2"
	"testing"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/storage"
)

func TestClearingAnEventsDataErasesItsHeaders(t *testing.T) {
	o := newOutboxTest(t, Options{})
	_, version, err := storage.ChangedEndpoints(t.Context(), o.s, 0)
	if err != nil {
		t.Fatal(err)
	}
	ev := &surehook.Event{ID: "e", Type: "a", OccurredAt: time.Now(), Data: []byte("1"), Headers: map[string]string{"A": "private"}}
	if _, err := o.s.Append(t.Context(), storage.AppendRequest{Version: version, Items: []storage.Append{{Event: ev}}}); err != nil {
		t.Fatal(err)
	}
	stored := func() (headers string) {
		if err := o.admin.QueryRow(t.Context(), `SELECT headers FROM surehook.events`).Scan(&headers); err != nil {
			t.Fatal(err)
		}
		return headers
	}
	if got := stored(); got != `{"A":"private"}` {
		t.Fatalf("stored headers %q", got)
	}
	exec(t, o.dsn, `UPDATE surehook.events SET data = NULL WHERE data IS NOT NULL`)
	if got := stored(); got != "" {
		t.Errorf("the erasure left %q", got)
	}
}

func TestCompactionKeepsHeaders(t *testing.T) {
	const events, dataBytes = 12, 1 << 20
	o := newOutboxTest(t, Options{})
	_, version, err := storage.ChangedEndpoints(t.Context(), o.s, 0)
	if err != nil {
		t.Fatal(err)
	}
	data := make([]byte, dataBytes)
	_, _ = rand.NewChaCha8([32]byte{}).Read(data) // incompressible; it never fails
	for i := range int64(events) {
		ev := &surehook.Event{ID: "e" + itoa(i), Type: "a", OccurredAt: time.Now(), Data: data, Headers: map[string]string{"A": itoa(i)}}
		if _, err := o.s.Append(t.Context(), storage.AppendRequest{Version: version, Items: []storage.Append{{Event: ev}}}); err != nil {
			t.Fatal(err)
		}
	}
	exec(t, o.dsn, `UPDATE surehook.events SET data = NULL WHERE id <> 'e7'`)
	result, err := Compact(t.Context(), o.dsn, Options{})
	if err != nil {
		t.Fatal(err)
	}
	if result.After >= result.Before {
		t.Fatalf("nothing was rewritten: %+v", result)
	}
	kept, err := o.s.Event(t.Context(), nil, "e7")
	if err != nil {
		t.Fatal(err)
	}
	if kept.Headers["A"] != "7" {
		t.Errorf("headers after the compaction: %q", kept.Headers)
	}
}
