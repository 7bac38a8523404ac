// Package docs embeds the manual, which the server serves under /docs/. It has no API.
package docs

import (
	"embed"

	"github.com/surehook/surehook/internal/server/manual"
)

//go:embed *.md
var pages embed.FS

// Only a package in this directory can embed the pages, and an exported name here would be public.
func init() { manual.Register(pages) }
