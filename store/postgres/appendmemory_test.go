package postgres

import (
	"fmt"
	"math"
	"math/rand/v2"
	"runtime"
	"testing"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/storage"
	"github.com/surehook/surehook/internal/testkit"
)

// pgx needs two copies of the data: the encoded parameters and the message. Data that
// does not compress must cost no more.
func TestAppendCopiesALargeBatchOnlyTwice(t *testing.T) {
	testkit.SkipUnderRace(t, "it changes what is allocated")
	const events, size, rounds = 300, 16 << 10, 5
	s := reopenable(t, migrated(t), Options{})()
	noise := make([]byte, size)
	_, _ = rand.NewChaCha8([32]byte{}).Read(noise)
	least := math.Inf(1)
	for round := range rounds {
		items := make([]storage.Append, events)
		for i := range items {
			event := &surehook.Event{ID: fmt.Sprint("e", round*events+i), Type: "a.b", Data: noise}
			items[i] = storage.Append{Event: event, Targets: []storage.Target{{EndpointKey: 1}}}
		}
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		_, err := s.Append(t.Context(), storage.AppendRequest{Version: 0, Items: items})
		runtime.ReadMemStats(&after)
		must(t, err)
		least = min(least, float64(after.TotalAlloc-before.TotalAlloc)/(events*size))
	}
	if stored := s.countRows(t, `surehook.events WHERE data = $1`, noise); stored != rounds*events {
		t.Fatalf("stored %d events, want %d", stored, rounds*events)
	}
	if least > 2.5 {
		t.Errorf("a batch allocates %.1f times the size of its data, want about 2", least)
	}
}
