package sqlite

import (
	"sync/atomic"
	"testing"
	"time"
)

// An event is published just after PendingCount reads the clock, so its due time is later than that reading.
func TestPendingCountDoesNotCallADueDeliveryWaiting(t *testing.T) {
	start := time.Now()
	var elapsed atomic.Int64
	var afterReading atomic.Pointer[func()]
	now := func() time.Time {
		reading := start.Add(time.Duration(elapsed.Load()))
		if f := afterReading.Swap(nil); f != nil {
			(*f)()
		}
		return reading
	}
	s := openFile(t, migratedFile(t), Options{Now: now, FreeFloor: -1})
	afterReading.Store(new(func() {
		elapsed.Store(int64(time.Second))
		if _, err := add(t, s, "evt_1", 2, false); err != nil {
			t.Error(err)
		}
	}))

	during, err := s.PendingCount(t.Context())
	if err != nil || during.Waiting != 0 {
		t.Errorf("while the event is published, the count is %+v, want nothing waiting: %v", during, err)
	}
	after, err := s.PendingCount(t.Context())
	if err != nil || after.Due != 1 {
		t.Errorf("afterward the count is %+v, want one due: %v", after, err)
	}
}
