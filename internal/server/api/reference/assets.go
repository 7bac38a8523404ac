package reference

import (
	"compress/gzip"
	"embed"
	"fmt"
	"hash/crc32"
	"io"
	"io/fs"
	"net/http"
	"strings"
	"time"

	swaggerui "github.com/swaggest/swgui/v5/static"
	"golang.org/x/net/http/httpguts"
)

//go:embed assets
var files embed.FS

// Assets returns the handlers of the page's files, by their names under /docs/.
func Assets() map[string]http.Handler {
	const script, style = "text/javascript; charset=utf-8", "text/css; charset=utf-8"
	return map[string]http.Handler{
		"reference.js":   asset{files, "assets/reference.js", script},
		"reference.css":  asset{files, "assets/reference.css", style},
		"swagger-ui.js":  asset{swaggerui.FS, "swagger-ui-bundle.js.gz", script},
		"swagger-ui.css": asset{swaggerui.FS, "swagger-ui.css.gz", style},
	}
}

type asset struct {
	files             fs.FS
	path, contentType string
}

// ServeHTTP streams the file, because anyone can request it without an API key.
func (a asset) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	if err := a.serve(w, r); err != nil {
		http.Error(w, "cannot read the embedded file", http.StatusInternalServerError)
	}
}

func (a asset) serve(w http.ResponseWriter, r *http.Request) error {
	file, err := a.files.Open(a.path)
	if err != nil {
		return err
	}
	defer func() { _ = file.Close() }()
	h := w.Header()
	h.Set("Content-Type", a.contentType)
	h.Set("Cache-Control", "no-cache")
	h.Set("Vary", "Accept-Encoding")
	if strings.HasSuffix(a.path, ".gz") {
		if !httpguts.HeaderValuesContainsToken(r.Header["Accept-Encoding"], "gzip") {
			plain, err := gzip.NewReader(file)
			if err == nil {
				_, _ = io.Copy(w, plain) //nolint:gosec // the file is embedded, so only a disconnect can fail this
			}
			return err
		}
		h.Set("Content-Encoding", "gzip")
	}
	sum := crc32.NewIEEE()
	if _, err := io.Copy(sum, file); err != nil {
		return err
	}
	h.Set("ETag", fmt.Sprintf(`"%x"`, sum.Sum32()))
	http.ServeContent(w, r, "", time.Time{}, file.(io.ReadSeeker)) // rewinds the file
	return nil
}
