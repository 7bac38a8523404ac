// Package plugin is a Traefik middleware that logs an audit line for each request under /attack.
package plugin

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"strings"
)

// Config has no settings.
type Config struct{}

// CreateConfig is called by Traefik.
func CreateConfig() *Config { return &Config{} }

// New is called by Traefik.
func New(_ context.Context, next http.Handler, _ *Config, name string) (http.Handler, error) {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if !strings.HasPrefix(r.URL.Path, "/attack") {
			next.ServeHTTP(w, r)
			return
		}
		object, _ := json.Marshal(map[string]interface{}{
			"path":              r.URL.Path,
			"query":             r.URL.RawQuery,
			"action":            "block",
			"would_block_rules": []string{},
		})
		// Traefik logs a Yaegi plugin's output at DEBUG, without the middleware's name.
		fmt.Printf("%s middlewareName=%s\n", object, name)
		w.WriteHeader(http.StatusForbidden)
	}), nil
}
