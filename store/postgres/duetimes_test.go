package postgres

import (
	"fmt"
	"testing"
	"time"

	"github.com/surehook/surehook/internal/core/storage"
)

func TestClampPausesBetweenPagesUntilItFindsAWrongTime(t *testing.T) {
	const deliveries = 1100 // three pages
	dsn := migrated(t)
	s := reopenable(t, dsn, Options{})()
	var items []storage.Append
	for i := range deliveries {
		item := of(fmt.Sprint("e", i), "")[0]
		item.Event.DeliverAt = time.Now().Add(time.Hour)
		item.Targets = []storage.Target{{EndpointKey: 1}}
		items = append(items, item)
	}
	_, err := s.Append(t.Context(), storage.AppendRequest{Version: 0, Items: items})
	must(t, err)
	check := func(wantMoved int64, wantPauses int) {
		t.Helper()
		pauses := 0
		moved, err := s.ClampDueTimes(t.Context(), func() error {
			pauses++
			return nil
		})
		if err != nil || moved != wantMoved || pauses != wantPauses {
			t.Errorf("moved %d due times with %d pauses, want %d with %d: %v", moved, pauses, wantMoved, wantPauses, err)
		}
	}
	check(0, 2)
	exec(t, dsn, `UPDATE surehook.pending SET due = due + 60000`)
	check(deliveries, 0)
}
