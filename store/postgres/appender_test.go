package postgres

import (
	"testing"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/storage"
	"github.com/surehook/surehook/internal/testkit"
)

func TestLargeEventsHaveTheirOwnQueue(t *testing.T) {
	testkit.Bubble(t, func(t *testing.T) {
		a := &appender{jobs: make(chan *appendJob), large: make(chan *appendJob)}
		for size, queue := range map[int]chan *appendJob{1 << 10: a.jobs, 1 << 20: a.large} {
			go func() { (<-queue).done <- nil }() // the wrong queue deadlocks, which fails the test
			items := []storage.Append{{Event: &surehook.Event{Data: make([]byte, size)}}}
			if err := a.submit(&appendJob{items: items, done: make(chan error, 1)}); err != nil {
				t.Fatal(err)
			}
		}
	})
}
