package deploy

import (
	"os"
	"regexp"
	"strings"
	"testing"
)

const (
	runbookPage = "../docs/alerts.md"
	runbookURL  = "https://github.com/surehook/surehook/blob/main/docs/alerts.md#"
)

var (
	// The heading of a condition is an alert's name or a problem's code, in backticks.
	conditionHeading = regexp.MustCompile("^#+ `(\\w+)`\n")
	anyHeading       = regexp.MustCompile(`(?m)^#+ `)
	alertName        = regexp.MustCompile(`\bSurehook[A-Z]\w*`)
	// A row of the look-up table has the alert, its anchor and its severity.
	lookupRow = regexp.MustCompile("(?m)^\\| \\[`(\\w+)`\\]\\(#(\\w+)\\) \\| (\\w+) \\|")
)

func shippedAlerts(t *testing.T) []rule {
	t.Helper()
	alerts := rules(t)
	if len(alerts) == 0 {
		t.Fatalf("%s has no alerts", rulesFile)
	}
	return alerts
}

func readRunbook(t *testing.T) string {
	t.Helper()
	page, err := os.ReadFile(runbookPage)
	if err != nil {
		t.Fatal(err)
	}
	return string(page)
}

// conditionSections returns the section of each condition, with its heading, by anchor.
func conditionSections(page string) map[string]string {
	sections := map[string]string{}
	headings := anyHeading.FindAllStringIndex(page, -1)
	for i, heading := range headings {
		end := len(page)
		if i+1 < len(headings) {
			end = headings[i+1][0]
		}
		section := page[heading[0]:end]
		if m := conditionHeading.FindStringSubmatch(section); m != nil {
			sections[strings.ToLower(m[1])] = section
		}
	}
	return sections
}

func TestEveryAlertLinksToItsRunbookSection(t *testing.T) {
	sections := conditionSections(readRunbook(t))
	for _, alert := range shippedAlerts(t) {
		url := alert.Annotations["runbook_url"]
		anchor, ok := strings.CutPrefix(url, runbookURL)
		if !ok {
			t.Errorf("%s has the runbook_url %q, want one that starts with %s", alert.Alert, url, runbookURL)
			continue
		}
		section, ok := sections[anchor]
		if !ok {
			t.Errorf("%s links to #%s, but %s has no such section", alert.Alert, anchor, runbookPage)
			continue
		}
		for _, want := range []string{"`" + alert.Alert + "`", "\n\n**Confirm:** ", "\n\n**Fix:** "} {
			if !strings.Contains(section, want) {
				t.Errorf("%s links to #%s, which lacks %q", alert.Alert, anchor, want)
			}
		}
	}
}

func TestTheRunbookNamesOnlyAlertsThatExist(t *testing.T) {
	exists := map[string]bool{}
	for _, alert := range shippedAlerts(t) {
		exists[alert.Alert] = true
	}
	for _, name := range alertName.FindAllString(readRunbook(t), -1) {
		if !exists[name] {
			t.Errorf("%s names %s, which is not in %s", runbookPage, name, rulesFile)
		}
	}
}

func TestTheRunbooksTableMatchesTheRules(t *testing.T) {
	type row struct{ url, severity string }
	rows := map[string]row{}
	for _, m := range lookupRow.FindAllStringSubmatch(readRunbook(t), -1) {
		rows[m[1]] = row{url: runbookURL + m[2], severity: m[3]}
	}
	for _, alert := range shippedAlerts(t) {
		want := row{url: alert.Annotations["runbook_url"], severity: alert.Labels["severity"]}
		if got := rows[alert.Alert]; got != want {
			t.Errorf("the table's row for %s has %+v, want %+v", alert.Alert, got, want)
		}
	}
}
