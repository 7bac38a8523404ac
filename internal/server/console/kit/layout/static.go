package layout

import (
	"crypto/sha256"
	"encoding/hex"
	"io/fs"
	"net/http"
	"path"

	"github.com/surehook/surehook/internal/server/typepage"
)

// staticFiles are the files under /static, by name. console.css joins the files in styles/
// in the order of their names.
var staticFiles = func() map[string][]byte {
	all := map[string][]byte{"typepage.css": typepage.StyleSheet}
	for _, name := range embeddedNames("static/*") {
		all[path.Base(name)] = embedded(name)
	}
	for _, name := range embeddedNames("styles/*.css") {
		all["console.css"] = append(all["console.css"], embedded(name)...)
	}
	return all
}()

func embeddedNames(pattern string) []string {
	names, _ := fs.Glob(files, pattern) // the pattern is valid
	return names
}

func embedded(name string) []byte {
	content, _ := files.ReadFile(name) // it was just listed
	return content
}

// versions are digests of the static files. They are part of each URL, so browsers may
// cache a file indefinitely.
var versions = func() map[string]string {
	digests := map[string]string{}
	for name, content := range staticFiles {
		sum := sha256.Sum256(content)
		digests[name] = hex.EncodeToString(sum[:6])
	}
	return digests
}()

// ServeStatic serves our own files.
func ServeStatic(w http.ResponseWriter, r *http.Request) {
	name := r.PathValue("file")
	b, found := staticFiles[name]
	media := map[string]string{".js": "text/javascript; charset=utf-8", ".css": "text/css; charset=utf-8", ".svg": "image/svg+xml"}[path.Ext(name)]
	if !found || media == "" {
		http.NotFound(w, r)
		return
	}
	w.Header().Set("Content-Type", media)
	if r.URL.Query().Get("v") == versions[name] {
		w.Header().Set("Cache-Control", "public, max-age=31536000, immutable")
	}
	_, _ = w.Write(b) // the client may have disconnected
}

// ServeEmbed serves the module that mounts the portal. A page of any origin may import it.
func ServeEmbed(w http.ResponseWriter, r *http.Request) {
	w.Header().Set("Access-Control-Allow-Origin", "*")
	w.Header().Set("Cross-Origin-Resource-Policy", "cross-origin")
	w.Header().Set("Cache-Control", "public, max-age=300")
	r.SetPathValue("file", "embed.js")
	ServeStatic(w, r)
}
