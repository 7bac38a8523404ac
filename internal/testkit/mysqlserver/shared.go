package mysqlserver

import (
	"context"
	"crypto/rand"
	"strings"
	"sync"
	"testing"

	"github.com/surehook/surehook/internal/testkit"
)

// shared is removed by its guard when the tests have ended, so it needs no TestMain.
var shared = sync.OnceValues(func() (*Server, error) {
	return Start(context.Background(), Config{})
})

// Shared returns the server that all tests in this binary use. A test that kills a server or
// changes its global settings calls New instead. Both leave the test to make test-all.
func Shared(t testing.TB) *Server {
	t.Helper()
	testkit.Needs(t, "MariaDB")
	s, err := shared()
	if err != nil {
		t.Fatal(err)
	}
	return s
}

// New starts a server for one test, with further arguments such as "--read-only".
func New(t testing.TB, options ...string) *Server {
	t.Helper()
	testkit.Needs(t, "MariaDB")
	s, err := Start(t.Context(), Config{Options: options})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := s.Close(); err != nil {
			t.Error(err)
		}
	})
	return s
}

// Database creates an empty database, and returns its name. It lasts as long as the server,
// because dropping it would wait for every open transaction.
func (s *Server) Database(t testing.TB) string {
	t.Helper()
	name := "app_" + strings.ToLower(rand.Text())
	if err := s.Exec(t.Context(), "CREATE DATABASE "+name); err != nil {
		t.Fatal(err)
	}
	return name
}
