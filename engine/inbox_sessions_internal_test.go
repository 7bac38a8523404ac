package engine

import (
	"path/filepath"
	"testing"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/engine/internal/configcache"
	"github.com/surehook/surehook/engine/internal/fanout"
	"github.com/surehook/surehook/engine/internal/inbox"
	"github.com/surehook/surehook/engine/internal/lifecycle"
	"github.com/surehook/surehook/store/sqlite"
)

// directWriter stands in for the configuration cache.
type directWriter struct {
	configcache.Writer
	refreshes int
}

func (*directWriter) Write(write func() error) error  { return write() }
func (w *directWriter) Refresh(...*surehook.Endpoint) { w.refreshes++ }

func TestClosingASessionNotifiesItsDependentsOnce(t *testing.T) {
	t.Parallel()
	ctx := t.Context()
	store, err := sqlite.Open(ctx, filepath.Join(t.TempDir(), "surehook.db"), sqlite.Options{})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = store.Close() })
	config := &directWriter{}
	ended := 0
	ss := &sessions{store: store, config: config, signals: &inbox.Signals{}, trimmer: &inbox.Trimmer{Store: store, Index: fanout.New()},
		gate: lifecycle.NewGate(), idle: func() time.Duration { return time.Hour }, audit: newAuditFunc(time.Now), storeNow: time.Now, monotonic: time.Now, ended: func() { ended++ }}
	scope := SessionScope{Tenant: "acme"}
	session, err := ss.OpenSession(ctx, scope, "agent", false, Actor{})
	if err != nil {
		t.Fatal(err)
	}
	reader, cancel := ss.signals.Subscribe(session.Key)
	defer cancel()
	for range 2 {
		if err := ss.CloseSession(ctx, scope, session.ID, Actor{}); err != nil {
			t.Fatal(err)
		}
	}
	if len(reader) != 1 || config.refreshes != 1 || ended != 1 {
		t.Errorf("%d signals, %d refreshes and %d calls of ended; want one of each", len(reader), config.refreshes, ended)
	}
	if _, err := ss.liveInbox(ctx, scope, session.ID); surehook.CodeOf(err) != surehook.NotAlive {
		t.Errorf("the closed session's inbox: %v", err)
	}
}
