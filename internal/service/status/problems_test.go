package status

import (
	"os"
	"reflect"
	"regexp"
	"slices"
	"testing"
)

// A problem's runbook_url has its code as the anchor.
func TestEveryProblemCodeHasARunbookSection(t *testing.T) {
	page, err := os.ReadFile("../../../docs/alerts.md")
	if err != nil {
		t.Fatal(err)
	}
	codes := append([]string{ProblemSourceFailing, ProblemRefusalsAtRisk, ProblemOutboxRowsRefused}, NodeProblemCodes...)
	field, _ := reflect.TypeFor[ServerProblem]().FieldByName("Code")
	described := regexp.MustCompile(`paused|[a-z]+(?:_[a-z]+)+`).FindAllString(field.Tag.Get("doc"), -1)
	slices.Sort(codes)
	slices.Sort(described)
	if !slices.Equal(codes, described) {
		t.Errorf("the API describes the codes %v, want %v", described, codes)
	}
	for _, code := range codes {
		if remedies[code] == "" {
			t.Errorf("%s has no remedy", code)
		}
		section := regexp.MustCompile("\n### `" + code + "`\n(?:[^#\n].*\n|\n)*").Find(page)
		if !regexp.MustCompile(`(?s)\*\*Confirm:\*\*.*\*\*Fix:\*\*`).Match(section) {
			t.Errorf("docs/alerts.md has no section on %s that says how to confirm and fix it", code)
		}
	}
}
