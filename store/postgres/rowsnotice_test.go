package postgres

import (
	"math"
	"testing"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/surehook/surehook/internal/core/storage"
)

func TestManyAnnouncedEndpointsDoNotStartAScan(t *testing.T) {
	const payloadLimit = 8000 // of PostgreSQL's NOTIFY
	keys := map[int64]bool{}
	for i := range int64(2*notifyMost + 1) {
		keys[math.MaxInt64-i] = true
	}
	notices := rowsNotices(keys)
	var s Store
	s.Watch(func(c storage.Change) {
		if c.Rows {
			t.Error("a notification asks for a scan")
		}
		for _, key := range c.Endpoints {
			delete(keys, key)
		}
	})
	for _, payload := range notices {
		if len(payload) >= payloadLimit {
			t.Errorf("a payload has %d bytes", len(payload))
		}
		s.heard(&pgconn.Notification{Payload: payload})
	}
	if len(keys) > 0 {
		t.Errorf("%d endpoints were not announced", len(keys))
	}
}
