package sqlite

import (
	"context"
	"testing"

	"github.com/surehook/surehook/internal/testkit/budgettest"
)

func TestRequestsLeaveReservedConnections(t *testing.T) {
	s, err := Open(t.Context(), migratedFile(t), Options{FreeFloor: -1})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := s.Close(); err != nil {
			t.Error(err)
		}
	})
	budgettest.CheckReservedConnections(t, budgettest.Store{Store: s, Cheap: 3, Expensive: 3, Read: func(ctx context.Context, hold func()) error {
		return s.read(ctx, func(*conn) error {
			hold()
			return nil
		})
	}})
}
