package surfacetest

import (
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/surehook/surehook/internal/testkit"
)

const snapshotFile = "surface.txt"

// sections maps the first word of a line to the function that describes that part of the checkout.
var sections = map[string]func(*testing.T) facts{
	"cli":        commandFacts,
	"error":      errorCodeFacts,
	"go":         goFacts,
	"http":       httpFacts,
	"metric":     metricFacts,
	"python":     pythonFacts,
	"setting":    settingFacts,
	"typescript": typeScriptFacts,
}

// The subtests run in sequence, because each may write the snapshot.
func TestReleasedSurfaceIsKept(t *testing.T) {
	testkit.DependOnSources(t)
	update := os.Getenv("SUREHOOK_UPDATE_SURFACE") == "1"
	for section, describe := range sections {
		t.Run(section, func(t *testing.T) {
			if err := checkSection(snapshotFile, section, describe(t), update); err != nil {
				t.Error(err)
			}
		})
	}
}

// checkSection compares a section of a snapshot with the current facts, which lack the section's
// name. With update, it records the additions, unless the section has a break.
func checkSection(path, section string, current facts, update bool) error {
	content, err := os.ReadFile(path)
	if err != nil {
		return err
	}
	snapshot, recorded := facts{}, facts{}
	for line := range strings.Lines(string(content)) {
		line = strings.TrimSpace(line)
		snapshot.add(line)
		if fact, found := strings.CutPrefix(line, section+" "); found {
			recorded.add(fact)
		}
	}

	d := compare(recorded, current)
	switch {
	case len(d.breaks) > 0:
		return fmt.Errorf("these changes break programs that rely on the %s lines of %s:\n%s\n"+
			"Restore the old form, and add the new one beside it: see docs/contributing/compatibility.md",
			section, path, strings.Join(d.breaks, "\n"))
	case len(d.additions) == 0:
		return nil
	case !update:
		return fmt.Errorf("%s lacks these %s lines:\n%s\nIf they are meant to be permanent, run make surface",
			path, section, strings.Join(d.additions, "\n"))
	}
	for _, fact := range d.additions {
		snapshot.add(section, fact)
	}
	return os.WriteFile(path, []byte(strings.Join(snapshot.sorted(), "\n")+"\n"), 0o600)
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
