package console

import (
	"fmt"
	"net/http"

	"github.com/surehook/surehook/internal/server/theme"
)

// themeCSS gives the accent color to the portal's pages.
func (s *site) themeCSS(w http.ResponseWriter, _ *http.Request) {
	w.Header().Set("Content-Type", "text/css; charset=utf-8")
	if s.portal() {
		fmt.Fprint(w, s.opt.Theme.CSS())
	}
}

func (s *site) logoFile(logo []byte) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		if !s.portal() || len(logo) == 0 {
			http.NotFound(w, r)
			return
		}
		w.Header().Set("Content-Type", theme.LogoType(logo))
		w.Header().Set("Cache-Control", "max-age=3600")
		_, _ = w.Write(logo) // the reader may have gone
	}
}
