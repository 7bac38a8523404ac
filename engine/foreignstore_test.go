package engine_test

import (
	"strings"
	"testing"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/engine"
	"github.com/surehook/surehook/internal/testkit/enginetest"
	"github.com/surehook/surehook/store/postgres"
	"github.com/surehook/surehook/store/sqlite"
)

func TestNewRefusesAWrappedStore(t *testing.T) {
	type (
		interfaceWrapper struct{ surehook.Store }
		sqliteWrapper    struct{ *sqlite.Store }
		postgresWrapper  struct{ *postgres.Store }
		// Comparing two values of this type would panic.
		uncomparableWrapper struct {
			*sqlite.Store
			_ []string
		}
	)
	store := enginetest.SQLite(t)
	for name, wrapper := range map[string]surehook.Store{
		"embeds the interface":           interfaceWrapper{store},
		"embeds an engine's store":       interfaceWrapper{enginetest.New(t, engine.Options{Store: store}).Store()},
		"embeds the SQLite store":        sqliteWrapper{store},
		"is a pointer to such a type":    &sqliteWrapper{store},
		"embeds the PostgreSQL store":    postgresWrapper{&postgres.Store{}},
		"has fields that do not compare": uncomparableWrapper{Store: store},
	} {
		_, err := engine.New(engine.Options{Store: wrapper, MasterKeys: [][]byte{make([]byte, 32)}})
		if err == nil || !strings.Contains(err.Error(), "wrapped and custom stores are not supported") {
			t.Errorf("a wrapper that %s: got %v, want a refusal", name, err)
		}
	}
}

func TestNewRefusesAMissingStore(t *testing.T) {
	for _, store := range []surehook.Store{nil, (*sqlite.Store)(nil), (*postgres.Store)(nil)} {
		if _, err := engine.New(engine.Options{Store: store}); err == nil || !strings.Contains(err.Error(), "a store is required") {
			t.Errorf("%T: got %v, want a refusal", store, err)
		}
	}
}
