package sqlite

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"path/filepath"
	"testing"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/storage"
	"github.com/surehook/surehook/internal/testkit/storetest"
	"github.com/surehook/surehook/store/internal/compression"
)

// order returns JSON of at least the given size, with realistic variety.
func order(r *rand.Rand, size int) []byte {
	out := []byte(`{"items":[`)
	for len(out) < size {
		out = fmt.Appendf(out, `{"sku":"SKU-%06d","name":"Article %d","quantity":%d,"price":{"amount":%d,"currency":"EUR"},"gift":%t},`,
			r.IntN(1e6), r.IntN(500), 1+r.IntN(9), r.IntN(1e5), r.IntN(4) == 0)
	}
	return append(out[:len(out)-1], `]}`...)
}

// noise returns data that cannot be compressed.
func noise(size int) []byte {
	out := make([]byte, size)
	_, _ = rand.NewChaCha8([32]byte{byte(size)}).Read(out)
	return out
}

func appendData(t *testing.T, s *Store, id string, data []byte, targets ...storage.Target) *surehook.Event {
	t.Helper()
	e := &surehook.Event{ID: id, Type: "a.b", Data: data}
	out, err := s.Append(t.Context(), storage.AppendRequest{Version: s.config.Load(), Items: []storage.Append{{Event: e, Targets: targets}}})
	if err != nil {
		t.Fatal(err)
	}
	if out[0].Err != nil {
		t.Fatal(out[0].Err)
	}
	return e
}

func TestCompressedDataIsReadBackExactly(t *testing.T) {
	s := reopenable(t, filepath.Join(t.TempDir(), "s.db"), Options{})()
	ep := &surehook.Endpoint{ID: "whk", Enabled: true}
	if err := s.CreateEndpoint(t.Context(), ep, 0, nil); err != nil {
		t.Fatal(err)
	}
	r := rand.New(rand.NewPCG(1, 2))
	frame, err := compression.Compress(order(r, 50_000))
	if err != nil {
		t.Fatal(err)
	}
	all := [][]byte{{}, frame.Data, noise(compression.MinSize), noise(100_000), order(r, 3<<20),
		bytes.Repeat([]byte("a"), compression.MinSize-1), bytes.Repeat([]byte("a"), compression.MinSize)}
	for range 30 {
		all = append(all, order(r, 1<<r.IntN(18)))
	}
	for i, data := range all {
		e := appendData(t, s, fmt.Sprint("e", i), data, storage.Target{EndpointKey: ep.Key})
		read, err := s.EventByKey(t.Context(), e.Key)
		if err != nil {
			t.Fatal(err)
		}
		claimed, err := storetest.ClaimOldest(t.Context(), s, ep.Key, 1, 1)
		if err != nil {
			t.Fatal(err)
		}
		listed, err := s.Payloads(t.Context(), []int64{e.Key}, 1)
		if err != nil {
			t.Fatal(err)
		}
		for path, got := range map[string][]byte{"read": read.Data, "claimed": claimed.Rows[0].Event.Data, "listed": listed[e.Key]} {
			if !bytes.Equal(got, data) {
				t.Errorf("event %d of %d bytes has changed when %s", i, len(data), path)
			}
		}
	}
}

func TestLargeEventsTakeAtMostHalfTheirSize(t *testing.T) {
	for _, size := range []int{4 << 10, 10 << 10, 100 << 10} {
		path := filepath.Join(t.TempDir(), "s.db")
		reopen := reopenable(t, path, Options{Sync: Normal})
		reopen()
		s := reopen()
		empty := fileSize(path)
		r := rand.New(rand.NewPCG(1, uint64(size)))
		const events = 100
		for i := range events {
			appendData(t, s, fmt.Sprint("e", i), order(r, size))
		}
		reopen()
		if each := (fileSize(path) - empty) / events; each > int64(size/2) {
			t.Errorf("an event of %d bytes takes %d", size, each)
		}
	}
}

// mostlyFree returns a store from which retention has removed all but the event "kept".
func mostlyFree(t *testing.T, path string) *Store {
	t.Helper()
	now := time.Now()
	s := reopenable(t, path, Options{Sync: Normal, Now: func() time.Time { return now }})()
	for i := range 40 {
		appendData(t, s, fmt.Sprint("e", i), noise(100_000))
	}
	if n, _, err := storetest.PruneCounts(s.Prune(t.Context(), storage.PruneRequest{Before: now.Add(time.Hour), Limit: 50})); n != 40 {
		t.Fatal(n, err)
	}
	appendData(t, s, "kept", order(rand.New(rand.NewPCG(1, 1)), 10_000))
	return s
}

func wantCompact(t *testing.T, path string) {
	t.Helper()
	if size := fileSize(path); size > 1_500_000 {
		t.Errorf("%s has %d bytes", filepath.Base(path), size)
	}
	e, err := reopenable(t, path, Options{})().Event(t.Context(), nil, "kept")
	if err != nil {
		t.Fatal(err)
	}
	if !bytes.Equal(e.Data, order(rand.New(rand.NewPCG(1, 1)), 10_000)) {
		t.Error("the remaining event has changed")
	}
}

func TestBackupsLeaveOutFreePages(t *testing.T) {
	dir := t.TempDir()
	path := filepath.Join(dir, "s.db")
	s := mostlyFree(t, path)
	inside, outside := filepath.Join(dir, "inside.db"), filepath.Join(dir, "outside #1%.db")
	if err := s.Backup(t.Context(), inside, nil); err != nil {
		t.Fatal(err)
	}
	if err := BackupFile(t.Context(), path, outside, nil); err != nil {
		t.Fatal(err)
	}
	wantCompact(t, inside)
	restored := filepath.Join(t.TempDir(), "s.db")
	if _, err := RestoreFile(t.Context(), outside, restored, false, nil); err != nil {
		t.Fatal(err)
	}
	wantCompact(t, restored)
	appendData(t, s, "later", []byte(`1`))
}

func TestCompactFile(t *testing.T) {
	path := filepath.Join(t.TempDir(), "s.db")
	if err := CompactFile(t.Context(), path); surehook.CodeOf(err) != surehook.NotFound {
		t.Errorf("without a store: %v", err)
	}
	s := mostlyFree(t, path)
	if err := CompactFile(t.Context(), path); surehook.CodeOf(err) != surehook.Conflict {
		t.Errorf("beside a server: %v", err)
	}
	if err := s.Close(); err != nil {
		t.Fatal(err)
	}
	reader, err := open(path, true, 1<<10, Full)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := reader.pageUsage(); err != nil {
		t.Fatal(err)
	}
	if err := CompactFile(t.Context(), path); surehook.CodeOf(err) != surehook.Conflict {
		t.Errorf("beside a reader: %v", err)
	}
	if err := reader.close(); err != nil {
		t.Fatal(err)
	}
	if err := CompactFile(t.Context(), path); err != nil {
		t.Fatal(err)
	}
	wantCompact(t, path)
}

func TestFreePagesCountAsFreeSpace(t *testing.T) {
	s := mostlyFree(t, filepath.Join(t.TempDir(), "s.db"))
	for free, accepts := range map[int64]bool{defaultFloor - 2<<20: true, defaultFloor - 8<<20: false} {
		p := space{floor: defaultFloor}
		p.free.Store(free)
		p.measureReusable(s)
		if err := p.check(); (err == nil) != accepts {
			t.Errorf("with 4 MB of free pages and %d MiB on the disk: %v", free>>20, err)
		}
	}
	p := space{floor: defaultFloor}
	p.free.Store(defaultFloor / 4)
	p.reusable.Store(1 << 30)
	if p.check() == nil {
		t.Error("free pages made up for a disk without room for the write-ahead log")
	}
}
