package postgres

import (
	"bytes"
	"errors"
	"fmt"
	"math/rand/v2"
	"testing"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/storage"
	"github.com/surehook/surehook/internal/testkit/storetest"
	"github.com/surehook/surehook/store/internal/compression"
)

// orderJSON returns JSON of at least the given size, which compresses to about a sixth.
func orderJSON(r *rand.Rand, size int) []byte {
	out := []byte(`[`)
	for len(out) < size {
		out = fmt.Appendf(out, `{"sku":"SKU-%06d","name":"Article %d","quantity":%d,"price":{"amount":%d,"currency":"EUR"},"gift":%t},`,
			r.IntN(1e6), r.IntN(500), 1+r.IntN(9), r.IntN(1e5), r.IntN(4) == 0)
	}
	return append(out[:len(out)-1], ']')
}

func appendData(t *testing.T, s *Store, id string, data []byte, targets ...storage.Target) *surehook.Event {
	t.Helper()
	e := &surehook.Event{ID: id, Type: "a.b", Data: data}
	out, err := s.Append(t.Context(), storage.AppendRequest{Version: 0, Items: []storage.Append{{Event: e, Targets: targets, Check: storage.CheckNone}}})
	if err != nil || out[0].Err != nil {
		t.Fatal(err, out)
	}
	return e
}

// downgradeNodes makes the registered nodes read only the formats before the given one.
func downgradeNodes(t *testing.T, dsn string, format int) {
	t.Helper()
	previous := itoa(int64(format - 1))
	exec(t, dsn, `UPDATE surehook.counters SET value = `+previous+` WHERE name = 'format'; UPDATE surehook.nodes SET format = `+previous)
}

func TestEveryReaderReturnsTheOriginalData(t *testing.T) {
	s := reopenable(t, migrated(t), Options{})()
	ctx := t.Context()
	pushed := &surehook.Endpoint{ID: "whk", Enabled: true}
	if err := s.CreateEndpoint(ctx, pushed, 0, nil); err != nil {
		t.Fatal(err)
	}
	pulled := inboxed(t, s)
	r := rand.New(rand.NewPCG(1, 2))
	frame, err := compression.Compress(orderJSON(r, 50_000))
	if err != nil {
		t.Fatal(err)
	}
	all := [][]byte{{}, frame.Data, orderJSON(r, 3<<20), bytes.Repeat([]byte("a"), compression.MinSize)}
	for range 30 {
		all = append(all, orderJSON(r, 1<<r.IntN(18)))
	}
	for i, data := range all {
		e := appendData(t, s, fmt.Sprint("e", i), data, storage.Target{EndpointKey: pushed.Key}, storage.Target{EndpointKey: pulled.Key})
		byKey, keyErr := s.EventByKey(ctx, e.Key)
		byID, idErr := s.Event(ctx, nil, e.ID)
		claimed, claimErr := storetest.ClaimOldest(ctx, s, pushed.Key, 1, 1)
		page, pullErr := s.Pull(ctx, pulled.Inbox, 0, 1, 1)
		listed, listErr := s.Payloads(ctx, []int64{e.Key}, 1)
		if err := errors.Join(keyErr, idErr, claimErr, pullErr, listErr); err != nil {
			t.Fatal(err)
		}
		for path, got := range map[string][]byte{"read by key": byKey.Data, "read by ID": byID.Data, "claimed": claimed.Rows[0].Event.Data,
			"pulled": page.Items[0].Event.Data, "listed": listed[e.Key]} {
			if got == nil || !bytes.Equal(got, data) {
				t.Errorf("event %d of %d bytes has changed when %s", i, len(data), path)
			}
		}
		if _, err := s.pool.Exec(ctx, `DELETE FROM surehook.pending`); err != nil {
			t.Fatal(err)
		}
	}
}

func TestBudgetsCountTheOriginalSize(t *testing.T) {
	s := reopenable(t, migrated(t), Options{})()
	ctx := t.Context()
	ep := &surehook.Endpoint{ID: "whk", Enabled: true}
	if err := s.CreateEndpoint(ctx, ep, 0, nil); err != nil {
		t.Fatal(err)
	}
	const size = 100_000
	var keys []int64
	for i := range 4 {
		keys = append(keys, appendData(t, s, fmt.Sprint("e", i), bytes.Repeat([]byte("1"), size)).Key)
	}
	if listed, err := s.Payloads(ctx, keys, 2*size); err != nil || len(listed) != 2 {
		t.Errorf("listed %d payloads, want 2: %v", len(listed), err)
	}
	if _, err := s.Replay(ctx, ep.Key, keys, nil); err != nil {
		t.Fatal(err)
	}
	if claimed, err := storetest.ClaimOldest(ctx, s, ep.Key, 10, 2*size); err != nil || len(claimed.Rows) != 2 {
		t.Errorf("claimed %d replayed events, want 2: %v", len(claimed.Rows), err)
	}
}

func TestCompressedDataDoesNotWidenTheRowsThatListsRead(t *testing.T) {
	s := reopenable(t, migrated(t), Options{})()
	r := rand.New(rand.NewPCG(1, 2))
	const events = 200
	original := 0
	for i := range events {
		original += len(appendData(t, s, fmt.Sprint("e", i), orderJSON(r, 8000+r.IntN(8000))).Data)
	}
	var rows, total int
	err := s.pool.QueryRow(t.Context(), `SELECT sum(pg_relation_size(relid)), sum(pg_table_size(relid)) FROM pg_partition_tree('surehook.events')`).Scan(&rows, &total)
	if err != nil {
		t.Fatal(err)
	}
	if rows > events*300 || total > original/3 {
		t.Errorf("%d events of %d bytes take %d bytes, %d of them in their rows", events, original, total, rows)
	}
}

func TestLargeEventsAreListedWithTheirSubjectEndpoint(t *testing.T) {
	s := reopenable(t, migrated(t), Options{})()
	data := bytes.Repeat([]byte("1"), 10_000)
	appendData(t, s, "e", data)
	notice := &surehook.Event{ID: "notice", Type: "a.b", About: "whk_1", Data: data}
	if _, err := s.Append(t.Context(), storage.AppendRequest{Version: 0, Items: []storage.Append{{Event: notice}}}); err != nil {
		t.Fatal(err)
	}
	listed, err := s.ListEvents(t.Context(), surehook.EventFilter{}, surehook.Page{Limit: 10})
	if err != nil || len(listed) != 2 || listed[0].About != "whk_1" || listed[1].About != "" {
		t.Errorf("listed %+v: %v", listed, err)
	}
}

func TestADamagedEventIsAnError(t *testing.T) {
	dsn := migrated(t)
	s := reopenable(t, dsn, Options{})()
	e := appendData(t, s, "e", bytes.Repeat([]byte("1"), 1<<20))
	exec(t, dsn, `UPDATE surehook.events SET original_size = 10000`)
	if _, err := s.EventByKey(t.Context(), e.Key); surehook.CodeOf(err) != surehook.Conflict {
		t.Errorf("got %v, want a conflict", err)
	}
}

func TestDataThatPostgreSQLCannotReadAffectsOnlyItsEvent(t *testing.T) {
	dsn := migrated(t)
	s := reopenable(t, dsn, Options{})()
	ep := &surehook.Endpoint{ID: "whk", Enabled: true}
	if err := s.CreateEndpoint(t.Context(), ep, 0, nil); err != nil {
		t.Fatal(err)
	}
	data := orderJSON(rand.New(rand.NewPCG(1, 2)), 100_000)
	appendData(t, s, "lost", data, storage.Target{EndpointKey: ep.Key})
	// A TOAST table can be changed only while it passes for an ordinary one.
	exec(t, dsn, `DO $$ DECLARE toast regclass := (SELECT c.reltoastrelid FROM surehook.events e JOIN pg_class c ON c.oid = e.tableoid); BEGIN
		UPDATE pg_class SET relkind = 'r' WHERE oid = toast;
		EXECUTE format('DELETE FROM %s', toast);
		UPDATE pg_class SET relkind = 't' WHERE oid = toast;
	END $$`)
	appendData(t, s, "sound", data, storage.Target{EndpointKey: ep.Key})
	claimed, err := storetest.ClaimOldest(t.Context(), s, ep.Key, 10, 1<<20)
	if err != nil || len(claimed.Rows) != 2 {
		t.Fatalf("claimed %d rows, want 2: %v", len(claimed.Rows), err)
	}
	for _, r := range claimed.Rows {
		if e := r.Event; (e.Damaged != "") != (e.ID == "lost") || bytes.Equal(e.Data, data) != (e.ID == "sound") {
			t.Errorf("%s has %d bytes and the damage %q, want damage only for the lost event", e.ID, len(e.Data), e.Damaged)
		}
	}
	lost, err := storage.AllowDamaged(s.Event(t.Context(), nil, "lost"))
	if err != nil {
		t.Fatalf("got %v, want the event without its data", err)
	}
	if erased, err := s.Erase(t.Context(), storage.Erasure{Keys: []int64{lost.Key}}, 1, nil); err != nil || erased.Events != 1 {
		t.Errorf("erased %d events, want 1: %v", erased.Events, err)
	}
}
