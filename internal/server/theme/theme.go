// Package theme holds the operator's branding, which the portal and the public catalog share.
package theme

import (
	"bytes"
	"errors"
	"fmt"
	"net/http"
	"os"
)

// DefaultName is the name of a theme that sets none.
const DefaultName = "Webhooks"

const maxLogo = 256 << 10

// Theme is the portal's appearance.
type Theme struct {
	Name     string   // DefaultName if empty
	Logo     string   // the path of a PNG, JPEG, WebP or SVG file; empty: no logo
	DarkLogo string   // replaces Logo in dark mode; empty: none
	Accent   string   // a color, #rrggbb; empty: ours
	Frames   []string // origins that may show the portal in a frame; empty: none
}

// ReadLogos returns the content of the logo files, which is empty for a logo that is not set.
func (t Theme) ReadLogos() (light, dark []byte, err error) {
	if t.DarkLogo != "" && t.Logo == "" {
		return nil, nil, errors.New("portal-logo-dark requires portal-logo")
	}
	if light, err = readLogo(t.Logo); err != nil {
		return nil, nil, err
	}
	if dark, err = readLogo(t.DarkLogo); err != nil {
		return nil, nil, fmt.Errorf("portal-logo-dark: %w", err)
	}
	return light, dark, nil
}

func readLogo(path string) ([]byte, error) {
	if path == "" {
		return nil, nil
	}
	b, err := os.ReadFile(path)
	if err != nil {
		return nil, fmt.Errorf("cannot read the portal logo: %w", err)
	}
	if len(b) > maxLogo {
		return nil, fmt.Errorf("the portal logo is %d bytes; the limit is %d", len(b), maxLogo)
	}
	if LogoType(b) == "" { // the logo is public, so any other kind of file must be rejected
		return nil, errors.New("the portal logo must be a PNG, JPEG, WebP or SVG file")
	}
	return b, nil
}

// LogoType returns an image's media type, or "" if it is not a supported image.
func LogoType(b []byte) string {
	switch media := http.DetectContentType(b); {
	case media == "image/png", media == "image/jpeg", media == "image/webp":
		return media
	case bytes.Contains(b, []byte("<svg")):
		return "image/svg+xml" // pages show it only as an image, so its scripts never run
	}
	return ""
}
