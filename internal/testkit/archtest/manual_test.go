package archtest

import (
	"fmt"
	"os"
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/surehook/surehook/internal/testkit"
)

const (
	architecturePage = "docs/ARCHITECTURE.md"

	// A page is long if it has this many words outside code blocks, and this many sections.
	longPageWords    = 800
	longPageSections = 4

	contentsMarker = "<!-- generated: contents -->"
)

var (
	sectionHeading = regexp.MustCompile(`(?m)^(###?) (.*)`)
	generatedList  = regexp.MustCompile(`(?s)` + contentsMarker + `.*?<!-- end -->`)
)

func isUserPage(page string) bool { return path.Dir(page) == "docs" && page != architecturePage }

func isContributorPage(page string) bool {
	return strings.HasPrefix(page, "docs/") && strings.Contains(page, ".md") && !isUserPage(page)
}

func TestUsersPagesDoNotLinkToContributorsPages(t *testing.T) {
	for _, page := range filesEndingIn(t, ".md") {
		if !isUserPage(page) {
			continue
		}
		for _, target := range linksOf(t, page) {
			if name, _, _ := strings.Cut(target, "#"); isContributorPage(name) {
				t.Errorf("%s links to %s; state what a user needs in the manual itself", page, target)
			}
		}
	}
}

func TestContentsAreDocumented(t *testing.T) {
	for _, page := range filesEndingIn(t, ".md") {
		if !strings.HasPrefix(page, "docs/") && page != "bench/README.md" {
			continue
		}
		if strings.HasPrefix(page, "docs/adr/") || page == "docs/README.md" {
			continue
		}
		text := generatedList.ReplaceAllString(prose(t, page), "")
		headings := sectionHeading.FindAllStringSubmatch(text, -1)
		if page == "docs/alerts.md" { // its table of alerts is the index of the subsections
			headings = slices.DeleteFunc(headings, func(h []string) bool { return h[1] == "###" })
		}
		listed := strings.Contains(fileText(t, page), contentsMarker)
		long := len(strings.Fields(text)) >= longPageWords && len(headings) >= longPageSections
		if !listed && !long {
			continue
		}
		file := "../../../" + page
		if !listed && os.Getenv("SUREHOOK_UPDATE_DOCS") == "1" {
			insertContents(t, file, fileText(t, page))
		}
		testkit.DocSection(t, file, "contents", contentsOf(headings))
	}
}

// insertContents puts an empty list of contents before a page's first section.
func insertContents(t *testing.T, file, text string) {
	t.Helper()
	text = strings.Replace(text, "\n## ", "\n"+contentsMarker+"\n<!-- end -->\n\n## ", 1)
	if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
}

// contentsOf gives each section one line, which also names its subsections.
func contentsOf(headings [][]string) string {
	var list strings.Builder
	separator := "- "
	for _, h := range headings {
		level := h[1]
		title := h[2]
		anchor := anchorOf(title)
		if level == "##" {
			fmt.Fprintf(&list, "\n- [%s](#%s)", title, anchor)
			separator = ": "
			continue
		}
		fmt.Fprintf(&list, "%s[%s](#%s)", separator, title, anchor)
		separator = " · "
	}
	return list.String()
}
