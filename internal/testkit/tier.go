package testkit

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"sync"
	"testing"
)

// TierEnv names the variable that selects the tier. Nothing else decides which tests run:
// not -short, not a build tag, and not the programs that happen to be installed.
const TierEnv = "TEST_TIER"

// A test that is left to a higher tier has these attributes in the output of go test -json.
const (
	TierAttr   = "tier"
	ReasonAttr = "reason"
)

// ReducedAttr marks a test that is skipped or does less work under the race detector.
// make test-all then runs it without the detector too.
const ReducedAttr = "reduced"

// A Tier is a set of tests. Each tier includes the lower ones.
type Tier int

// The tiers, and the commands that select them.
const (
	Basic    Tier = iota // go test: needs only Go
	Standard             // make test: adds the tests that call Essential
	All                  // make test-all: adds slow tests, and tests that need other programs
	Proof                // make proof: uses the full workloads
	Install              // make test-install: adds the checks that need root
)

var tierNames = []string{"basic", "standard", "all", "proof", "install"}

func (tier Tier) String() string { return tierNames[tier] }

// Selected returns the tier of this run. It panics on an unknown name, which must not
// pass as a run with fewer tests.
func Selected() Tier {
	name := os.Getenv(TierEnv)
	if name == "" {
		return Basic
	}
	index := slices.Index(tierNames, name)
	if index < 0 {
		panic(fmt.Sprintf("%s=%s: use one of %s", TierEnv, name, strings.Join(tierNames, ", ")))
	}
	return Tier(index)
}

// Require is the gate: it skips the test unless this run includes the tier. Call it before
// the test starts a subtest, because make test-all runs a skipped test again as a whole.
// A benchmark runs only on request, and is never skipped.
func Require(t testing.TB, tier Tier, reason string) {
	t.Helper()
	if _, benchmark := t.(*testing.B); benchmark {
		return
	}
	if Selected() >= tier {
		return
	}
	t.Attr(TierAttr, tier.String())
	t.Attr(ReasonAttr, reason)
	t.Skipf("%s: runs with %s=%s", reason, TierEnv, tier)
}

// essential holds the names of the tests that called Essential.
var essential sync.Map

// Essential keeps a test and its subtests in make test, even if they call Slow or need PostgreSQL.
// It must be called before them.
func Essential(t testing.TB) {
	essential.Store(t.Name(), true)
}

// costlyTier returns the tier of a test that is slow or needs PostgreSQL.
func costlyTier(t testing.TB) Tier {
	parts := strings.Split(t.Name(), "/")
	for i := range parts {
		if _, found := essential.Load(strings.Join(parts[:i+1], "/")); found {
			return Standard
		}
	}
	return All
}

// Slow leaves a test that takes many seconds to make test-all.
func Slow(t testing.TB) {
	t.Helper()
	Require(t, costlyTier(t), "slow")
}

// NeedsPostgres leaves a test that needs PostgreSQL to make test-all.
func NeedsPostgres(t testing.TB) {
	t.Helper()
	Require(t, costlyTier(t), "PostgreSQL")
}

// Needs leaves a test that needs anything else, such as the network, to make test-all.
func Needs(t testing.TB, what string) {
	t.Helper()
	Require(t, All, what)
}

// SkipUnderRace skips a test that the race detector would only slow down or distort.
func SkipUnderRace(t testing.TB, reason string) {
	t.Helper()
	if Race {
		t.Attr(ReducedAttr, "skipped")
		t.Skip("not under the race detector: " + reason)
	}
}

// Full reports whether tests use their full workloads and seed ranges, as in make proof.
func Full() bool {
	return Selected() >= Proof
}

// Size chooses a test's workload: full in make proof, and otherwise small. The small size
// must still fail on the fault that the test guards against.
func Size[T any](small, full T) T {
	if Full() {
		return full
	}
	return small
}

// RaceSize chooses a smaller workload under the race detector, which needs every code path
// but not every case.
func RaceSize[T any](t testing.TB, underRace, normal T) T {
	if Race {
		t.Attr(ReducedAttr, "smaller")
		return underRace
	}
	return normal
}
