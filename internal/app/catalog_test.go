package app

import (
	"net/http"
	"net/url"
	"strings"
	"testing"

	"github.com/surehook/surehook/internal/config"
)

func TestTheCatalogIsPrivateByDefault(t *testing.T) {
	a, base := hooked(t, func(*config.Config) {})
	for _, c := range []struct {
		path, key string
		want      int
	}{
		{"/catalog/", a.AdminKey, http.StatusNotFound},
		{"/catalog/openapi.json", "", http.StatusUnauthorized},
		{"/catalog/openapi.json", a.AdminKey, http.StatusOK},
	} {
		if status, body := get(t, base+c.path, c.key); status != c.want {
			t.Errorf("%s: %d, want %d: %s", c.path, status, c.want, body)
		}
	}
}

func TestThePublicCatalogIsServedWhereverTheConsoleIs(t *testing.T) {
	for name, change := range map[string]func(*config.Config){
		"off":         func(c *config.Config) { c.Console = false },
		"own address": func(c *config.Config) { c.ConsoleListen = "127.0.0.1:0" },
	} {
		t.Run(name, func(t *testing.T) {
			a, base := hooked(t, func(c *config.Config) {
				c.PublicCatalog = true
				c.PortalName = "Example Pay"
				c.PublicURL = &url.URL{Scheme: "https", Host: "example.com", Path: "/hooks"}
				change(c)
			})
			pages := []string{base + "/catalog/", base + "/hooks/catalog/"}
			if a.ConsoleAddr != nil {
				pages = append(pages, "http://"+a.ConsoleAddr.String()+"/hooks/catalog/")
			}
			for _, page := range pages {
				status, body := get(t, page, "")
				if status != http.StatusOK || !strings.Contains(body, `href="/hooks/catalog/"><span>Example Pay`) {
					t.Errorf("%s: %d %s", page, status, body)
				}
			}
		})
	}
}
