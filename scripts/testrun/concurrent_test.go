package main

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/surehook/surehook/internal/testkit"
)

func TestATestIsConcurrentIfItOrItsHelpersStartAGoroutine(t *testing.T) {
	dir := t.TempDir()
	const source = `package a
func TestMain(m *testing.M) { go serve() }
func TestSequential(t *testing.T) { t.Parallel(); sequential() } // we go on
func TestStatement(t *testing.T) { go sequential() }
func TestGroup(t *testing.T) { wg.Go(sequential) }
func TestHelper(t *testing.T) { s.helper() }
func TestSubtest(t *testing.T) { t.Run("a", inner) }
func sequential() { sequential() }
func (s *site) helper() { go sequential() }
func inner(t *testing.T) { go sequential() }
`
	if err := os.WriteFile(filepath.Join(dir, "a_test.go"), []byte(source), 0o600); err != nil {
		t.Fatal(err)
	}
	got, err := concurrentTests(dir)
	if want := []string{"TestGroup", "TestHelper", "TestStatement", "TestSubtest"}; err != nil || !slices.Equal(got, want) {
		t.Errorf("got %q and %v, want %q", got, err, want)
	}
}

func TestConcurrentCodeIsRacedWholeAndInterfacesOnlyInPart(t *testing.T) {
	const module = "github.com/surehook/surehook/"
	want := []string{module + "engine", module + "store/postgres", module + "internal/core/egress", module + "internal/server/broker", module + "internal/app"}
	whole, partly, tests, err := selectConcurrent(t.Context(), append(slices.Clone(want), module+"internal/server/api", module+"internal/cli/apply"))
	if err != nil {
		t.Fatal(err)
	}
	if !slices.Equal(whole, want) || !slices.Equal(partly, []string{module + "internal/server/api"}) || len(tests) == 0 {
		t.Errorf("%q run whole, and %d tests of %q; want %q whole, and some tests of the API", whole, len(tests), partly, want)
	}
}

func TestOnlyTheConcurrentTestsOfAnInterfaceRun(t *testing.T) {
	testkit.DependOnSources(t)
	trace := filepath.Join(t.TempDir(), "trace")
	t.Setenv("FIXTURE_TRACE", trace)
	if out, err := runFixture(t, testkit.All, "-concurrent", "./testdata/fixture", "--", "-vet=off", "-count=1"); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	data, err := os.ReadFile(trace)
	if got := strings.TrimSpace(string(data)); err != nil || got != "TestConcurrent" {
		t.Errorf("ran %q (%v), want only TestConcurrent", got, err)
	}
}
