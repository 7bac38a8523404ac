package sqlite

import (
	"crypto/rand"
	"errors"
	"path/filepath"
	"testing"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/messagelog"
	"github.com/surehook/surehook/internal/core/storage"
)

func TestRequestKeysStayUniqueAcrossIndexingAndRestarts(t *testing.T) {
	path, keys := filepath.Join(t.TempDir(), "keys.db"), make([]string, maxBufferedKeys+4096)
	for i := range keys {
		keys[i] = rand.Text()
	}
	publish := func(s *Store, stride int, want error) {
		var batch []storage.Append
		for i := 0; i < len(keys); i += stride {
			batch = append(batch, storage.Append{Event: &surehook.Event{ID: rand.Text(), Tenant: "a", OccurredAt: time.Now(), Message: &surehook.Message{RequestKey: keys[i]}}})
		}
		out, err := s.Append(t.Context(), storage.AppendRequest{Version: s.config.Load(), Items: batch})
		if err != nil {
			t.Fatal(err)
		}
		for i, a := range out {
			if !errors.Is(a.Err, want) {
				t.Fatalf("key %d: %v, want %v", i*stride, a.Err, want)
			}
		}
	}
	for run, stride := range []int{37, 41} {
		s, err := Open(t.Context(), path, Options{FreeFloor: -1})
		if err != nil {
			t.Fatal(err)
		}
		if run == 0 {
			publish(s, 1, nil)
			if s.w.c.requestKeys.size == len(keys) {
				t.Error("a full buffer was not indexed")
			}
		}
		publish(s, stride, messagelog.ErrKeyTaken)
		if err := s.Close(); err != nil {
			t.Fatal(err)
		}
	}
}
