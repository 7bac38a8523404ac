package catalog

import (
	"context"
	"errors"
	"log/slog"
	"strconv"
	"sync"
	"testing"
	"time"

	"github.com/surehook/surehook/internal/testkit"
)

func TestTheCacheDropsTheLeastRecentlyUsed(t *testing.T) {
	var cache pageCache
	page := &response{body: make([]byte, cacheBytes/10)}
	for i := range 50 {
		cache.put(strconv.Itoa(i), page)
		if cache.get("0") == nil || cache.size > cacheBytes {
			t.Fatalf("after %d pages: %d bytes", i, cache.size)
		}
	}
	if cache.get("1") != nil || cache.get("49") == nil {
		t.Error("the wrong page was dropped")
	}
}

func TestRenderingKeepsToItsShareOfTime(t *testing.T) {
	testkit.Bubble(t, func(t *testing.T) {
		const cost, length = 50 * time.Millisecond, time.Minute
		g := newRenderer()
		var rendering time.Duration
		var clients sync.WaitGroup
		start := time.Now()
		for range 200 {
			clients.Go(func() {
				for time.Since(start) < length {
					_, _ = g.get(t.Context(), func() *response { return nil }, func() (*response, error) { // most are refused
						<-time.After(cost)
						rendering += cost
						return &response{}, nil
					})
					<-time.After(time.Second)
				}
			})
		}
		<-time.After(length / 2)
		if _, err := g.get(t.Context(), func() *response { return &response{} }, nil); err != nil || time.Since(start) != length/2 {
			t.Errorf("a cached page had to wait: %v", err)
		}
		clients.Wait()
		share := time.Duration(renderShare * float64(time.Since(start)))
		if rendering < share || rendering > share+renderBurst+cost {
			t.Errorf("rendered for %s of %s", rendering, time.Since(start))
		}
	})
}

func TestSnapshotsRecoverAfterAFailure(t *testing.T) {
	now := time.Now()
	failure := errors.New("the store is down")
	k := snapshots{now: func() time.Time { return now }, log: slog.New(slog.DiscardHandler),
		load:  func(context.Context) (contents, error) { return contents{}, failure },
		build: func(contents) *snapshot { return &snapshot{} }}
	for range 2 {
		if _, err := k.current(t.Context()); err == nil {
			t.Fatal("no error during the pause")
		}
		failure = nil
	}
	now = now.Add(failurePause)
	if s, err := k.current(t.Context()); s == nil {
		t.Fatal(err)
	}
}
