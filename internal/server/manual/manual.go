// Package manual serves the runbook, and the rest of the manual that it links to, so that an
// operator needs no other site during an outage. The pages need neither a key nor the store.
package manual

import (
	"io/fs"
	"net/http"
	"strings"
	"sync"
)

const (
	root = "/docs/"
	// stylesheet is beside the pages, so that a relative link also works under a path prefix.
	stylesheet = root + "manual.css"
	policy     = "default-src 'none'; style-src 'self'; base-uri 'none'; form-action 'none'; frame-ancestors 'none'"
)

// pages has a function for each path. It renders the page only once, because anyone may request it.
var pages = map[string]func() ([]byte, error){}

// Register adds the Markdown files of a directory. Call it only from an init function.
func Register(dir fs.FS) {
	names, _ := fs.Glob(dir, "*.md") // the pattern is valid
	for _, name := range names {
		pages[root+name] = sync.OnceValues(func() ([]byte, error) { return render(dir, name) })
	}
}

// Before serves the manual's paths, and passes other requests to next.
func Before(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if !takes(r) {
			next.ServeHTTP(w, r)
			return
		}
		w.Header().Set("X-Content-Type-Options", "nosniff")
		if r.URL.Path == stylesheet {
			w.Header().Set("Content-Type", "text/css; charset=utf-8")
			_, _ = w.Write(styles) // the client may have disconnected
			return
		}
		body, err := pages[r.URL.Path]()
		if err != nil {
			http.Error(w, "cannot render the manual", http.StatusInternalServerError)
			return
		}
		w.Header().Set("Content-Type", "text/html; charset=utf-8")
		w.Header().Set("Content-Security-Policy", policy)
		_, _ = w.Write(body) // likewise
	})
}

func takes(r *http.Request) bool {
	if !strings.HasPrefix(r.URL.Path, root) {
		return false
	}
	if r.Method != http.MethodGet && r.Method != http.MethodHead {
		return false
	}
	return r.URL.Path == stylesheet || pages[r.URL.Path] != nil
}
