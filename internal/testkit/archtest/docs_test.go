package archtest

import (
	"testing"

	"github.com/surehook/surehook/internal/config"
	"github.com/surehook/surehook/internal/testkit"
)

// The page of settings is generated; this is where a stale one shows.
func TestSettingsAreDocumented(t *testing.T) {
	testkit.DocSection(t, "../../../docs/configuration.md", "settings", config.Markdown())
}
