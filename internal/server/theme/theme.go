// Package theme holds the operator's branding, which the portal and the public catalog share.
package theme

import (
	"bytes"
	"errors"
	"fmt"
	"net/http"
	"os"
	"regexp"
	"strconv"
)

// DefaultName is the name of a theme that sets none.
const DefaultName = "Webhooks"

const maxLogo = 256 << 10

// Theme is how tenants see their portal.
type Theme struct {
	Name     string   // DefaultName if empty
	Logo     string   // a file, PNG, JPEG, WebP or SVG; empty: none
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
	if LogoType(b) == "" { // whoever has the address may read it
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
		return "image/svg+xml" // which no page runs: it is shown as a picture alone
	}
	return ""
}

var hexColor = regexp.MustCompile(`^#[0-9a-fA-F]{6}$`)

// CSS sets the accent color, if there is one. Text on it is black or white, whichever
// has more contrast.
func (t Theme) CSS() string {
	if !hexColor.MatchString(t.Accent) {
		return ""
	}
	on := "#ffffff"
	if luminance(t.Accent) > 0.179 {
		on = "#000000"
	}
	return fmt.Sprintf(":root{--brand:%s;--on-brand:%s}\n", t.Accent, on)
}

// luminance is the relative luminance of a colour, as WCAG has it.
func luminance(c string) float64 {
	part := func(i int) float64 {
		n, err := strconv.ParseUint(c[i:i+2], 16, 8)
		if err != nil {
			return 0
		}
		v := float64(n) / 255
		if v <= 0.04045 {
			return v / 12.92
		}
		x := (v + 0.055) / 1.055
		return x * x * (0.6 + 0.4*x) // x^2.4, near enough to choose between two
	}
	return 0.2126*part(1) + 0.7152*part(3) + 0.0722*part(5)
}
