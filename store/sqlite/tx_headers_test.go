package sqlite

import (
	"testing"

	"github.com/surehook/surehook"
)

func TestTheOutboxStoresValidHeaders(t *testing.T) {
	s := txStore(t, Options{})
	add := func(name string) error {
		return s.Tx(t.Context(), func(tx *Tx) error {
			_, err := tx.Enqueue(surehook.Event{Type: "a", Data: []byte("1"), Headers: map[string]string{name: "acme"}})
			return err
		})
	}
	if err := add("Cookie"); surehook.CodeOf(err) != surehook.InvalidRequest {
		t.Errorf("a credential: %v", err)
	}
	if err := add("X-Shop"); err != nil {
		t.Fatal(err)
	}
	rows, err := s.ReadOutbox(t.Context(), 10)
	if err != nil || len(rows) != 1 {
		t.Fatalf("%d rows, %v", len(rows), err)
	}
	if got := rows[0].Event.Headers; got["X-Shop"] != "acme" {
		t.Errorf("headers %q", got)
	}
}
