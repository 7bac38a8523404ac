package svix_test

import (
	"context"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/engine"
	"github.com/surehook/surehook/internal/core/messagelog"
	"github.com/surehook/surehook/internal/core/storage"
	"github.com/surehook/surehook/internal/service"
	"github.com/surehook/surehook/internal/service/access"
	usecase "github.com/surehook/surehook/internal/service/svix"
	"github.com/surehook/surehook/internal/testkit/enginetest"
	"github.com/surehook/surehook/internal/testkit/storetest"
)

// agingApp is an application behind a service with its own clock, which scans 3 rows a page.
type agingApp struct {
	*usecase.Service
	t      *testing.T
	store  storage.Store
	caller *access.Principal
	hours  atomic.Int64 // ahead of the real time
}

func newAgingApp(t *testing.T, dsn string) *agingApp {
	a := &agingApp{t: t, store: enginetest.Open(t, dsn), caller: &access.Principal{Key: &storage.APIKey{Permissions: []string{"read", "events:write"}}}}
	if err := a.store.PutTenant(t.Context(), &surehook.Tenant{ID: "a"}, nil); err != nil {
		t.Fatal(err)
	}
	core := service.New(service.Options{Engine: enginetest.Start(t, engine.Options{Store: a.store}), LookThrough: 3,
		Now: func() time.Time { return time.Now().Add(time.Duration(a.hours.Load()) * time.Hour) }})
	t.Cleanup(func() { core.Close(context.Background()) })
	a.Service = core.Svix
	return a
}

func (a *agingApp) publish(key string, in usecase.MessageInput) *surehook.Event {
	in.EventType, in.Payload = "t", []byte("{}")
	ev, err := a.CreateMessage(a.t.Context(), a.caller, usecase.CreateMessageRequest{App: "a", IdempotencyKey: key, Body: in})
	if err != nil {
		a.t.Fatal(err)
	}
	return ev
}

func TestMessageKeysAndPayloadsExpire(t *testing.T) {
	enginetest.EachStore(t, func(t *testing.T, dsn string) {
		a := newAgingApp(t, dsn)
		first := a.publish("k", usecase.MessageInput{EventID: new("u"), RetentionHours: new(12)})
		for _, hours := range []int64{11, 13} {
			a.hours.Store(hours)
			got, err := a.GetMessage(t.Context(), a.caller, usecase.MessagePath{App: "a", Message: "u"})
			if repeat := a.publish("k", usecase.MessageInput{}).ID == first.ID; err != nil || repeat != (hours < 12) || (got.Data != nil) != repeat {
				t.Errorf("after %d hours: repeat %v, %+v, %v", hours, repeat, got, err)
			}
		}
		if _, _, err := storetest.PruneCounts(a.store.PruneTenant(t.Context(), "a", storage.PruneRequest{Before: time.Now().Add(time.Hour), Limit: 10})); err != nil {
			t.Fatal(err)
		}
		log := a.store
		for _, key := range messagelog.Keys(first) {
			if _, err := log.KeyHolder(t.Context(), key); surehook.CodeOf(err) != surehook.NotFound {
				t.Errorf("%s outlived its event: %v", key, err)
			}
		}
	})
}

func TestTheLongestRetentionPeriodIsStoredToo(t *testing.T) {
	ev := newAgingApp(t, "").publish("", usecase.MessageInput{RetentionDays: new(90)})
	if got := ev.Message.RetentionHours; got != 90*24 {
		t.Errorf("the period is %d hours, want 90 days, because --retain can be longer", got)
	}
}

func TestMessageSearchResumesAfterItsScanLimit(t *testing.T) {
	enginetest.EachStore(t, func(t *testing.T, dsn string) {
		a := newAgingApp(t, dsn)
		for _, tag := range "x-x----x" {
			a.publish("", usecase.MessageInput{Tags: []string{string(tag)}})
		}
		for backward, want := range map[bool][]int{false: {1, 1, 1}, true: {2, 0, 1}} {
			q := usecase.MessageQuery{MessagePath: usecase.MessagePath{App: "a"}, Filter: surehook.MessageFilter{Tag: "x"}, Backward: backward}
			var sizes []int
			for done := false; !done && len(sizes) < 10; {
				page, err := a.ListMessages(t.Context(), a.caller, q)
				if err != nil {
					t.Fatal(err)
				}
				sizes, done, q.Iterator = append(sizes, len(page.Items)), page.Done, page.Resume
			}
			if !slices.Equal(sizes, want) {
				t.Errorf("backward %v: pages of %v, want %v", backward, sizes, want)
			}
		}
	})
}
