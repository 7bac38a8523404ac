package deploy

import (
	"os"
	"regexp"
	"slices"
	"testing"
)

func TestOperationsGuideCoversEveryAlert(t *testing.T) {
	find := func(file, pattern string) (names []string) {
		text, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		for _, m := range regexp.MustCompile(pattern).FindAllSubmatch(text, -1) {
			names = append(names, string(m[1]))
		}
		slices.Sort(names)
		return names
	}
	alerts, documented := find("prometheus/rules.yml", `alert: (\w+)`), find("../docs/operations.md", "(?m)^\\| `(Surehook\\w+)`")
	if len(alerts) == 0 || !slices.Equal(alerts, documented) {
		t.Errorf("alerts: %v\ndocumented: %v", alerts, documented)
	}
}
