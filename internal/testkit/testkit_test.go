package testkit

import (
	"os"
	"os/exec"
	"strings"
	"testing"
)

func TestMissingProgramFailsUnlessTheRunIsMinimal(t *testing.T) {
	if os.Getenv("TESTKIT_CHILD") != "" {
		Program(t, "no-such-program")
		return
	}
	for _, c := range []struct {
		short, extended, want string
		fails                 bool
	}{
		{"true", "", "--- SKIP", false},
		{"true", "1", installHint, true},
		{"false", "", installHint, true},
	} {
		cmd := exec.CommandContext(t.Context(), os.Args[0], "-test.v", "-test.run="+t.Name(), "-test.short="+c.short)
		cmd.Env = append(os.Environ(), "TESTKIT_CHILD=1", extendedEnv+"="+c.extended)
		if out, err := cmd.CombinedOutput(); (err != nil) != c.fails || !strings.Contains(string(out), c.want) {
			t.Errorf("%+v: %v\n%s", c, err, out)
		}
	}
}
