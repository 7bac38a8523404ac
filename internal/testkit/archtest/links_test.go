package archtest

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

var (
	relativeLink = regexp.MustCompile(`\]\(([\w./-]*)(?:#([\w-]+))?\)`)
	heading      = regexp.MustCompile(`(?m)^#+ (.*)`)
	punctuation  = regexp.MustCompile(`[^\w -]`)
	fencedCode   = regexp.MustCompile("(?s)```.*?```")
)

func prose(t *testing.T, path string) string {
	text, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	return fencedCode.ReplaceAllString(string(text), "")
}

func hasAnchor(page, anchor string) bool {
	for _, h := range heading.FindAllStringSubmatch(page, -1) {
		if strings.ReplaceAll(punctuation.ReplaceAllString(strings.ToLower(h[1]), ""), " ", "-") == anchor {
			return true
		}
	}
	return false
}

func TestDocumentationLinksResolve(t *testing.T) {
	for _, dir := range []string{".", "docs", "docs/adr", "bench", "examples/*"} {
		pages, _ := filepath.Glob("../../../" + dir + "/*.md")
		if len(pages) == 0 {
			t.Errorf("%s has no pages", dir)
		}
		for _, page := range pages {
			for _, link := range relativeLink.FindAllStringSubmatch(prose(t, page), -1) {
				target := page
				if link[1] != "" {
					target = filepath.Join(filepath.Dir(page), link[1])
				}
				if _, err := os.Stat(target); err != nil || link[2] != "" && !hasAnchor(prose(t, target), link[2]) {
					t.Errorf("%s has a broken link %s", page, link[0][1:])
				}
			}
		}
	}
}
