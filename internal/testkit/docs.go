package testkit

import (
	"os"
	"strings"
	"testing"
)

// DocSection checks that a Markdown file has content between the lines
// "<!-- generated: NAME -->" and "<!-- end -->". With SUREHOOK_UPDATE_DOCS=1, which
// make docs sets, it rewrites the section instead.
func DocSection(t testing.TB, path, name, content string) {
	t.Helper()
	page, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	begin, end := "<!-- generated: "+name+" -->", "<!-- end -->"
	before, rest, _ := strings.Cut(string(page), begin)
	current, after, found := strings.Cut(rest, end)
	content = strings.TrimSpace(content)
	switch {
	case !found:
		t.Errorf("%s has no section between %s and %s", path, begin, end)
	case strings.TrimSpace(current) == content:
	case os.Getenv("SUREHOOK_UPDATE_DOCS") != "1":
		t.Errorf("section %q of %s is out of date: run make docs", name, path)
	default:
		if err := os.WriteFile(path, []byte(before+begin+"\n\n"+content+"\n\n"+end+after), 0o600); err != nil {
			t.Fatal(err)
		}
	}
}
