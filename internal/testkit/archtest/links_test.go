package archtest

import (
	"io/fs"
	"os"
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"
)

var (
	markdownLink  = regexp.MustCompile(`\]\(([^)\s]+)[^)]*\)`)
	pageReference = regexp.MustCompile(`\bdocs/(?:[\w/-]+\.md(?:#[\w-]+)?|adr/\d{4})`)
	heading       = regexp.MustCompile(`(?m)^#+ (.*)`)
	punctuation   = regexp.MustCompile(`[^\w -]`)
	fencedCode    = regexp.MustCompile("(?s)```.*?```")
	inlineCode    = regexp.MustCompile("`[^`\n]*`")

	repository = os.DirFS("../../..")
)

// filesEndingIn lists the repository's own files that have one of the suffixes.
func filesEndingIn(t *testing.T, suffixes ...string) []string {
	t.Helper()
	var names []string
	err := fs.WalkDir(repository, ".", func(name string, entry fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		if slices.Contains([]string{".git", ".venv", "node_modules", "bin", "dist", "testdata"}, entry.Name()) && entry.IsDir() {
			return fs.SkipDir
		}
		if slices.ContainsFunc(suffixes, func(suffix string) bool { return strings.HasSuffix(name, suffix) }) && !entry.IsDir() {
			names = append(names, name)
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	if len(names) == 0 {
		t.Fatalf("no file ends in %v", suffixes)
	}
	return names
}

func fileText(t *testing.T, name string) string {
	t.Helper()
	text, err := fs.ReadFile(repository, name)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

func prose(t *testing.T, page string) string {
	t.Helper()
	return fencedCode.ReplaceAllString(fileText(t, page), "")
}

// linksOf returns the targets of a page's relative links, as paths from the repository's root with any anchor.
func linksOf(t *testing.T, page string) []string {
	t.Helper()
	var targets []string
	for _, link := range markdownLink.FindAllStringSubmatch(inlineCode.ReplaceAllString(prose(t, page), ""), -1) {
		switch target := link[1]; {
		case strings.Contains(target, ":"): // a URL
		case strings.HasPrefix(target, "#"):
			targets = append(targets, page+target)
		default:
			targets = append(targets, path.Join(path.Dir(page), target))
		}
	}
	return targets
}

func anchorOf(title string) string {
	return strings.ReplaceAll(punctuation.ReplaceAllString(strings.ToLower(title), ""), " ", "-")
}

// resolves reports whether a file exists and has the heading that the target's anchor names.
func resolves(t *testing.T, target string) bool {
	t.Helper()
	name, anchor, anchored := strings.Cut(target, "#")
	if _, err := fs.Stat(repository, name); err != nil {
		return false
	}
	if !anchored {
		return true
	}
	for _, h := range heading.FindAllStringSubmatch(prose(t, name), -1) {
		if anchorOf(h[1]) == anchor {
			return true
		}
	}
	return false
}

func TestDocumentationLinksResolve(t *testing.T) {
	for _, page := range filesEndingIn(t, ".md") {
		for _, target := range linksOf(t, page) {
			if !resolves(t, target) {
				t.Errorf("%s has a broken link to %s", page, target)
			}
		}
	}
}

// Messages, comments and templates name pages by their path, or a design decision by its number.
func TestPagesNamedInSourcesExist(t *testing.T) {
	sources := filesEndingIn(t, ".go", ".html", ".tmpl", ".tpl", ".js", ".yaml", ".yml", ".json", ".txt", ".sh", ".sql", ".md", ".service", "Makefile", "Dockerfile")
	for _, source := range sources {
		for _, reference := range pageReference.FindAllString(fileText(t, source), -1) {
			if decisions, _ := fs.Glob(repository, reference+"-*.md"); len(decisions) > 0 {
				continue
			}
			if !resolves(t, reference) {
				t.Errorf("%s refers to %s, which does not exist", source, reference)
			}
		}
	}
}

func TestEveryPageIsInItsIndex(t *testing.T) {
	for _, page := range filesEndingIn(t, ".md") {
		index := path.Join(path.Dir(page), "README.md")
		if !strings.HasPrefix(page, "docs/") || page == index {
			continue
		}
		if page == architecturePage {
			index = "docs/contributing/README.md"
		}
		if !slices.Contains(linksOf(t, index), page) {
			t.Errorf("%s does not list %s", index, page)
		}
	}
}
