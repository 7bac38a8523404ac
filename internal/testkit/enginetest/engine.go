// Package enginetest opens stores and starts engines that close when a test ends.
// A package that uses PostgreSQL calls pgserver.Main from its TestMain.
package enginetest

import (
	"bytes"
	"context"
	"net/netip"
	"testing"
	"time"

	"github.com/surehook/surehook/engine"
)

// Loopback returns the AllowNetworks option for delivering to test receivers.
func Loopback() []netip.Prefix {
	return []netip.Prefix{netip.MustParsePrefix("127.0.0.0/8")}
}

// New returns an engine that is not started yet. By default it has a new SQLite
// store, a master key that is the same for all engines, and a source from Entropy.
func New(t testing.TB, opt engine.Options) *engine.Engine {
	t.Helper()
	if opt.Store == nil {
		opt.Store = SQLite(t)
	}
	if opt.MasterKeys == nil {
		opt.MasterKeys = [][]byte{bytes.Repeat([]byte{7}, 32)}
	}
	if opt.Entropy == nil {
		opt.Entropy = Entropy(t)
	}
	e, err := engine.New(opt)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
		defer cancel()
		if err := e.Stop(ctx); err != nil {
			t.Error(err)
		}
	})
	return e
}

// Start is like New, but also starts the engine.
func Start(t testing.TB, opt engine.Options) *engine.Engine {
	t.Helper()
	e := New(t, opt)
	if err := e.Start(t.Context()); err != nil {
		t.Fatal(err)
	}
	return e
}
