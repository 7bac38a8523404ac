package archtest

import (
	"os"
	"strings"
	"testing"

	"github.com/surehook/surehook/internal/config"
	"github.com/surehook/surehook/internal/testkit"
)

func TestSettingsAreDocumented(t *testing.T) {
	const path = "../../../docs/configuration.md"
	page, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	unlisted := map[string]string{}
	const headerLines = 2
	for _, line := range strings.Split(strings.TrimSpace(config.Markdown()), "\n")[headerLines:] {
		name, row := settingRow(t, line)
		unlisted[name] = row
	}
	for _, group := range config.Groups {
		rows := []string{"| Setting | Default | Description |", "|---|---|---|"}
		for _, name := range group.Names {
			row, ok := unlisted[name]
			if !ok {
				t.Fatalf("the group %s has %s, which is not a setting or is in two groups", group.ID, name)
			}
			rows = append(rows, row)
			delete(unlisted, name)
		}
		testkit.DocSection(t, path, "settings-"+group.ID, strings.Join(rows, "\n"))
		if !strings.Contains(string(page), "\n### "+group.Title+"\n") {
			t.Errorf("%s has no heading %q, which is the group's title in the help", path, group.Title)
		}
	}
	for name := range unlisted {
		t.Errorf("the setting %s is in no table of the manual: add it to config.Groups", name)
	}
}

// settingRow shortens a row of --print-settings. The page states how a flag's
// variable is named instead of listing it, so every variable must follow that rule.
func settingRow(t *testing.T, line string) (setting, row string) {
	t.Helper()
	const none = "–"
	cells := strings.SplitN(strings.TrimPrefix(line, "| "), " | ", 4)
	name, variable, fallback, rest := cells[0], cells[1], cells[2], cells[3]
	if name == none {
		name = variable
	} else if want := strings.ToUpper(strings.NewReplacer("--", "SUREHOOK_", "-", "_").Replace(name)); variable != want {
		t.Errorf("%s has the variable %s, but the manual implies %s", name, variable, want)
	}
	if fallback == none {
		fallback = ""
	}
	setting = strings.ReplaceAll(strings.TrimPrefix(strings.Trim(variable, "`"), config.Prefix), "_", "-")
	return strings.ToLower(setting), "| " + name + " | " + fallback + " | " + rest
}
