package catalog

import (
	"bytes"
	_ "embed"
	"html/template"
	"net/http"
	"slices"

	"github.com/surehook/surehook/internal/server/theme"
	"github.com/surehook/surehook/internal/server/typepage"
)

var (
	//go:embed layout.html
	layoutSource string
	//go:embed catalog.css
	styleSheet []byte
)

// layout is the branded frame of the public pages. Its exported fields are for the template.
type layout struct {
	Name                   string
	Base                   string
	Styles, Logo, DarkLogo string // URLs; a logo's is empty if there is none

	template *template.Template
	assets   map[string]*response // by file name

	notFound, unavailable, failed *response
}

// pageView is the content of one page.
type pageView struct {
	Title          string
	IsList, IsType bool
	Empty          bool   // the list has no types at all
	Message        string // of an error page
	Menu           template.HTML
	Main           template.HTML
	Guide          template.HTML
}

func newLayout(t theme.Theme, base string) (*layout, error) {
	logo, darkLogo, err := t.ReadLogos()
	if err != nil {
		return nil, err
	}
	l := &layout{Name: t.Name, Base: base, assets: map[string]*response{}}
	l.Styles = l.addAsset("catalog.css", "text/css; charset=utf-8", slices.Concat(styleSheet, typepage.StyleSheet, []byte(t.CSS())))
	l.Logo = l.addAsset("logo", theme.LogoType(logo), logo)
	l.DarkLogo = l.addAsset("logo-dark", theme.LogoType(darkLogo), darkLogo)
	if l.template, err = template.New("").Parse(layoutSource); err != nil {
		return nil, err
	}
	if l.notFound, err = l.page(http.StatusNotFound, pageView{Title: "Not found", Message: "This page does not exist."}); err != nil {
		return nil, err
	}
	if l.unavailable, err = l.page(http.StatusServiceUnavailable, pageView{Title: "Temporarily unavailable", Message: "Try again in a few seconds."}); err != nil {
		return nil, err
	}
	l.failed, err = l.page(http.StatusInternalServerError, pageView{Title: "Something went wrong", Message: "Try again later."})
	return l, err
}

// addAsset returns the file's URL, or "" if it is empty. The URL changes with the content.
func (l *layout) addAsset(name, media string, body []byte) string {
	if len(body) == 0 {
		return ""
	}
	l.assets[name] = newResponse(media, body)
	return l.Base + assetFolder + name + "?v=" + digest(body)
}

func (l *layout) page(status int, view pageView) (*response, error) {
	var body bytes.Buffer
	if err := l.template.Execute(&body, map[string]any{"Site": l, "Page": view}); err != nil {
		return nil, err
	}
	res := newResponse(htmlMedia, bytes.Clone(body.Bytes())) // without the buffer's spare capacity
	res.status = status
	return res, nil
}
