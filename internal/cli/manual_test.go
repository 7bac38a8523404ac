package cli_test

import (
	"testing"

	"github.com/surehook/surehook/internal/testkit"
	"github.com/surehook/surehook/internal/testkit/clitest"
)

func TestQuickStart(t *testing.T) { clitest.NewTutorial(t).Follow("README.md") }

func TestManualExamples(t *testing.T) {
	clitest.NewTutorial(t).Follow("docs/getting-started.md", "docs/publishing.md", "docs/cloudevents.md", "docs/retries.md", "docs/replay.md",
		"docs/retention.md", "docs/erasure.md", "docs/concepts.md", "docs/catalog.md", "docs/apply.md")
}

func TestMigrationGuide(t *testing.T) {
	testkit.Program(t, "openssl")
	clitest.NewTutorial(t).Follow("docs/migrating.md")
}

func TestWalkthroughs(t *testing.T) {
	for name, section := range map[string]string{
		"sentinels":  "docs/sentinels.md#try-it",
		"mcp events": "docs/mcp-events.md#try-it",
		"relay":      "docs/relay.md#try-it",
		"pylota":     "docs/pylota.md#try-it",
	} {
		t.Run(name, func(t *testing.T) { clitest.NewTutorial(t).Follow(section) })
	}
}
