package testkit

import (
	"os"
	"os/exec"
	"regexp"
	"strings"
	"testing"
)

const childEnv = "TESTKIT_CHILD"

// runAsChild runs the current test in a new process with the given tier, and returns its output.
func runAsChild(t *testing.T, tier string, args ...string) (string, error) {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), os.Args[0], append(args, "-test.v", "-test.run=^"+t.Name()+"$")...)
	cmd.Env = append(os.Environ(), childEnv+"=1", TierEnv+"="+tier)
	out, err := cmd.CombinedOutput()
	return string(out), err
}

func runGatedSubtests(t *testing.T) {
	t.Run("plain", func(*testing.T) {})
	t.Run("essential", func(t *testing.T) {
		Essential(t)
		t.Run("slow", func(t *testing.T) { Slow(t) })
		t.Run("postgres", func(t *testing.T) { NeedsPostgres(t) })
		t.Run("network", func(t *testing.T) { Needs(t, "the network") })
	})
	t.Run("essentially", func(t *testing.T) { Slow(t) })
	t.Run("postgres", func(t *testing.T) { NeedsPostgres(t) })
	t.Run("root", func(t *testing.T) { Require(t, Install, "root") })
}

func TestEachTierIncludesTheLowerOnes(t *testing.T) {
	if os.Getenv(childEnv) != "" {
		runGatedSubtests(t)
		return
	}
	skips := regexp.MustCompile(`--- SKIP: \w+/(\S+)`)
	for tier, want := range map[string]string{
		"":         "essential/slow essential/postgres essential/network essentially postgres root",
		"standard": "essential/network essentially postgres root",
		"all":      "root",
		"proof":    "root",
		"install":  "",
	} {
		for _, short := range []string{"-test.short=false", "-test.short=true"} {
			out, err := runAsChild(t, tier, short)
			var skipped []string
			for _, match := range skips.FindAllStringSubmatch(out, -1) {
				skipped = append(skipped, match[1])
			}
			if err != nil {
				t.Errorf("tier %q: %v\n%s", tier, err, out)
			}
			if got := strings.Join(skipped, " "); got != want {
				t.Errorf("tier %q with %s skipped %q, want %q", tier, short, got, want)
			}
		}
	}
}

func TestMissingProgramOrUnknownTierFails(t *testing.T) {
	if os.Getenv(childEnv) != "" {
		Program(t, "no-such-program")
		return
	}
	for tier, want := range map[string]string{"all": installHint, "everything": "use one of basic, standard, all"} {
		out, err := runAsChild(t, tier)
		if err == nil {
			t.Errorf("tier %q passed", tier)
		}
		if !strings.Contains(out, want) {
			t.Errorf("tier %q: want %q in\n%s", tier, want, out)
		}
	}
}
