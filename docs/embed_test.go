package docs

import (
	"io/fs"
	"net/http"
	"net/http/httptest"
	"regexp"
	"strings"
	"testing"

	"github.com/surehook/surehook/internal/server/manual"
)

func request(t *testing.T, method, path string) *httptest.ResponseRecorder {
	t.Helper()
	w := httptest.NewRecorder()
	manual.Before(http.NotFoundHandler()).ServeHTTP(w, httptest.NewRequestWithContext(t.Context(), method, path, nil))
	return w
}

var link = regexp.MustCompile(`<(?:a|link rel="stylesheet"|img) (?:href|src)="([^"]*)"`)

func TestEveryLinkOfTheServedManualWorks(t *testing.T) {
	names, err := fs.Glob(pages, "*.md")
	if err != nil {
		t.Fatal(err)
	}
	checked := 0
	for _, name := range names {
		for _, m := range link.FindAllStringSubmatch(request(t, http.MethodGet, "/docs/"+name).Body.String(), -1) {
			target, anchor, _ := strings.Cut(m[1], "#")
			if strings.Contains(target, ":") {
				continue
			}
			if target == "" {
				target = name
			}
			checked++
			page := request(t, http.MethodGet, "/docs/"+target)
			if page.Code != http.StatusOK {
				t.Errorf("%s links to %s, which has status %d, want 200", name, m[1], page.Code)
			} else if anchor != "" && !strings.Contains(page.Body.String(), ` id="`+anchor+`"`) {
				t.Errorf("%s links to %s, but that page has no such heading", name, m[1])
			}
		}
	}
	if checked < 10*len(names) {
		t.Errorf("%d pages have only %d links, want the manual's links to be kept", len(names), checked)
	}
}

func TestLinksToOtherFilesKeepTheirText(t *testing.T) {
	page := request(t, http.MethodGet, "/docs/alerts.md").Body.String()
	for _, want := range []string{"<title>Alerts and problems · Surehook</title>", "Copy rules.yml to"} {
		if !strings.Contains(page, want) {
			t.Errorf("the runbook lacks %q", want)
		}
	}
}

func TestOtherRequestsArePassedOn(t *testing.T) {
	for _, r := range [][2]string{
		{http.MethodGet, "/docs"}, {http.MethodGet, "/docs/reference.css"}, {http.MethodGet, "/docs/embed.go"},
		{http.MethodGet, "/docs/../README.md"}, {http.MethodGet, "/alerts.md"}, {http.MethodPost, "/docs/alerts.md"},
	} {
		if got := request(t, r[0], r[1]).Code; got != http.StatusNotFound {
			t.Errorf("%s %s has status %d, want the next handler's 404", r[0], r[1], got)
		}
	}
}
