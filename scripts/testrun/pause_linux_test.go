package main

import (
	"testing"

	"github.com/surehook/surehook/internal/testkit"
)

func TestPausesReachATestAndItsChild(t *testing.T) {
	testkit.Slow(t)
	testkit.DependOnSources(t)
	out, err := runFixture(t, testkit.All, "-pauses", "--", "-vet=off", "-count=1", "-timeout=2m", "-run", "TestResumed", "./testdata/fixture")
	if err != nil {
		t.Errorf("the paused test did not pass: %v", err)
	}
	wantOutput(t, out, "1 passed, 0 failed", "Processes were paused")
}
