package cli_test

import (
	"strings"
	"testing"

	"github.com/surehook/surehook/internal/cli/kit"
	"github.com/surehook/surehook/internal/testkit/clitest"
)

func TestLikelyMistakesGetTheRightSpelling(t *testing.T) {
	for args, want := range map[string]string{
		"tenants create":               "did you mean surehook tenants put?",
		"tenants create a --name A":    "did you mean surehook tenants put?",
		"deliveries list --endpoint a": "did you mean surehook deliveries, without list?",
		"endpoints update a --url b":   "did you mean --new-url?",
		"endpoints create --url b":     "URL is an argument",
		"endpoints update a enable":    "did you mean --enable?",
		"endpoint list":                "did you mean surehook endpoints?",
		"publish":                      "did you mean surehook events publish?",
		"failed-deliveries":            "did you mean surehook dead-letters?",
		"health":                       "did you mean surehook status?",
		"events lsit":                  "did you mean surehook events list?",
		"events list --tenat a":        "did you mean --tenant?",
		"events list -tenant a":        "did you mean --tenant?",
		"serve --port 1":               "did you mean --listen?",
		"frobnicate":                   `"frobnicate" for "surehook"` + "\n",
		"events list --frobnicate":     "--frobnicate\n",
	} {
		code, stdout, stderr := clitest.Run(t, nil, "", strings.Fields(args)...)
		if code != kit.ExitUsage || stdout != "" || !strings.Contains(stderr, want) {
			t.Errorf("%s: exit %d with %q, want %d with %q on standard error", args, code, stdout+stderr, kit.ExitUsage, want)
		}
	}
}
