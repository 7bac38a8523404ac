package app

import (
	"errors"
	"net/http"
	"os"
	"path/filepath"
	"testing"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/client"
	"github.com/surehook/surehook/internal/config"
	relayconfig "github.com/surehook/surehook/internal/relay/config"
	"github.com/surehook/surehook/internal/testkit/receivertest"
	"github.com/surehook/surehook/store/sqlite"
)

func TestARestoredRelayReadsNothingUntilItIsResumed(t *testing.T) {
	require := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	const token = "the-relays-admin-token"
	env := func(string) (string, bool) { return token, true }
	dir, receiver := t.TempDir(), receivertest.New(t, nil)
	log := filepath.Join(dir, "access.log")
	require(os.WriteFile(log, nil, 0o600))
	file, err := relayconfig.Parse("r.yaml", []byte("sources: [{type: log_tail, path: "+log+", from_beginning: true}]\nrelay: {admin_token_env: T}\n"+
		"subscribers: [{id: siem, url: '"+receiver.URL+"', secret_env: S}]\n"), env)
	require(err)
	cfg := config.Default()
	cfg.Listen, cfg.Data = "127.0.0.1:0", filepath.Join(dir, "data")
	start := func() *App {
		a, err := Start(t.Context(), cfg, Options{Relay: &Relay{Config: file, Env: env}})
		require(err)
		return a
	}
	require(start().Stop(t.Context()))
	store, backup := filepath.Join(cfg.Data, StoreFile), filepath.Join(dir, "backup.db")
	require(sqlite.BackupFile(t.Context(), store, backup, nil))
	_, err = sqlite.RestoreFile(t.Context(), backup, store, true, nil)
	require(err)
	require(os.WriteFile(log, []byte(`INF {"action":"block","would_block_rules":[]}`+"\n"), 0o600))

	a := start()
	defer func() { require(a.Stop(t.Context())) }()
	address := "http://" + a.Addr.String()
	request, err := http.NewRequestWithContext(t.Context(), http.MethodGet, address+"/readyz", nil)
	require(err)
	ready, err := http.DefaultClient.Do(request)
	require(err)
	require(ready.Body.Close())
	events, err := a.Engine.Store().ListEvents(t.Context(), surehook.EventFilter{}, surehook.Page{Limit: 1})
	require(err)
	if ready.StatusCode != http.StatusServiceUnavailable || len(events) > 0 {
		t.Errorf("/readyz returned %d with %d events, want 503 and none", ready.StatusCode, len(events))
	}

	stranger, err := client.New(address, "another-token")
	require(err)
	if p, ok := errors.AsType[*client.Problem](stranger.Resume(t.Context())); !ok || p.Status != http.StatusUnauthorized {
		t.Errorf("resuming with a wrong token returned %v, want 401", p)
	}
	operator, err := client.New(address, token)
	require(err)
	require(operator.Resume(t.Context()))
	receiver.Wait(t, 1)
}
