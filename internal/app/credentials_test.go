package app

import (
	"crypto/rand"
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/config"
	"github.com/surehook/surehook/internal/core/secret/credential"
	"github.com/surehook/surehook/internal/core/secret/seal"
	"github.com/surehook/surehook/internal/testkit/enginetest"
	"github.com/surehook/surehook/internal/testkit/pgserver"
)

const (
	urlWithToken    = "https://hooks.example.com/in?token=planted"
	headerWithToken = "Bearer planted"
)

func requireNoError(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func storeWithClearTextCredentials(t *testing.T, database string) config.Config {
	cfg, _ := filled(t, database, 0)
	store := mustOpen(t, cfg)
	ep := &surehook.Endpoint{ID: "whk_1", URL: urlWithToken, Headers: map[string]string{"Authorization": headerWithToken}}
	requireNoError(t, store.CreateEndpoint(t.Context(), ep, 0, nil))
	requireNoError(t, store.Close())
	return cfg
}

func requireSealedUnderCurrentKey(t *testing.T, cfg config.Config) {
	t.Helper()
	store := mustOpen(t, cfg)
	ep, err := store.Endpoint(t.Context(), "whk_1")
	requireNoError(t, err)
	requireNoError(t, store.Close())
	if stored := fmt.Sprint(ep.URL, ep.Headers); strings.Contains(stored, "planted") {
		t.Fatalf("stored in clear text: %s", stored)
	}
	keys, err := seal.ReadKeys(filepath.Join(cfg.Data, KeyFile))
	requireNoError(t, err)
	ring, err := seal.NewKeyring(rand.Reader, keys[0])
	requireNoError(t, err)
	requireNoError(t, credential.Open(ring, ep))
	if ep.URL != urlWithToken || ep.Headers["Authorization"] != headerWithToken {
		t.Fatalf("opened as %s, %v", ep.URL, ep.Headers)
	}
}

func TestRotateMasterSealsAndResealsCredentials(t *testing.T) {
	enginetest.EachStore(t, func(t *testing.T, database string) {
		cfg := storeWithClearTextCredentials(t, database)
		for range 2 {
			out, err := RotateMaster(t.Context(), cfg, false, nil, nil)
			if err != nil || !out.NewKey || out.Removed != 1 {
				t.Fatalf("%+v, %v", out, err)
			}
			requireSealedUnderCurrentKey(t, cfg)
		}
	})
}

func TestMoveSealsCredentialsBeforeCopying(t *testing.T) {
	cfg := storeWithClearTextCredentials(t, "")
	cfg.Database = pgserver.Database(t)
	_, err := Move(t.Context(), cfg, "", nil)
	requireNoError(t, err)
	requireSealedUnderCurrentKey(t, cfg)
}
