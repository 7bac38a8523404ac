package console

import (
	"bytes"
	"crypto/sha256"
	"embed"
	"encoding/hex"
	"errors"
	"fmt"
	"html/template"
	"io/fs"
	"net/http"
	"path"
	"strings"
	"sync"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/server/httperror"
	"github.com/surehook/surehook/internal/server/typepage"
	"github.com/surehook/surehook/internal/service"
	"github.com/surehook/surehook/internal/service/operation"
)

//go:embed templates static
var files embed.FS

// pages are the templates, each with the layout around it. Each is parsed on first
// use: together they take 10 MB, which every garbage collection would have to scan.
type pages map[string]func() (*template.Template, error)

func parseTemplates(words glossary, portal bool) (pages, error) {
	layout, err := template.New("").Funcs(funcs).Funcs(words.funcs(portal)).ParseFS(files, "templates/layout.html", "templates/parts.html")
	if err != nil {
		return nil, err
	}
	names, err := fs.Glob(files, "templates/*.html")
	if err != nil {
		return nil, err
	}
	out := make(pages)
	for _, name := range names {
		base := path.Base(name)
		if base == "layout.html" || base == "parts.html" {
			continue
		}
		out[base] = sync.OnceValues(func() (*template.Template, error) {
			t, err := layout.Clone()
			if err != nil {
				return nil, err
			}
			if _, err := t.ParseFS(files, name); err != nil {
				return nil, err
			}
			makeInert(t)
			return t, nil
		})
	}
	return out, nil
}

// execute renders one of a page's templates.
func (p pages) execute(b *bytes.Buffer, page, name string, x view) error {
	parse, ok := p[page]
	if !ok {
		return fmt.Errorf("unknown page template %s", page)
	}
	t, err := parse()
	if err != nil {
		return fmt.Errorf("parsing page template %s: %w", page, err)
	}
	return t.ExecuteTemplate(b, name, x)
}

// typeStyles is the static file that package typepage provides.
const typeStyles = "typepage.css"

func staticFile(name string) ([]byte, error) {
	if name == typeStyles {
		return typepage.StyleSheet, nil
	}
	return files.ReadFile("static/" + name)
}

// versions of the static files: they are kept by browsers for ever under a name
// that changes with their content.
var versions = func() map[string]string {
	out := make(map[string]string)
	entries, err := fs.ReadDir(files, "static")
	if err != nil {
		panic(err) // embedded
	}
	names := []string{typeStyles}
	for _, e := range entries {
		names = append(names, e.Name())
	}
	for _, name := range names {
		b, err := staticFile(name)
		if err != nil {
			panic(err)
		}
		sum := sha256.Sum256(b)
		out[name] = hex.EncodeToString(sum[:6])
	}
	return out
}()

// view is what a template sees.
type view struct {
	Prefix  string // the path of the public URL
	Base    string // the start of links: root, and in the portal the tenant's tag
	Portal  bool
	Theme   Theme
	HasLogo bool
	Look    look
	Return  string // the portal link's return URL
	Version string
	Path    string
	Form    string // the token that goes with each form
	Key     *surehook.APIKey
	Live    bool // a session is there
	Done    string
	Data    any

	HasSources bool // the menu links to them

	root string          // Prefix, then "/console" or "/portal"
	used map[string]bool // the portal's optional sections that have content

	tenants map[string]string // labels by ID
}

// Section tells the menu where a page belongs.
func (v view) Section() string {
	section, _, _ := strings.Cut(strings.TrimPrefix(strings.TrimPrefix(v.Path, v.root), "/"), "/")
	return section
}

// Static is the address of one of our own files.
func (v view) Static(name string) string {
	return v.root + "/static/" + name + "?v=" + versions[name]
}

// May tells whether the session's key has a permission.
func (v view) May(perm string) bool { return v.Key != nil && (&visit{key: v.Key}).may(perm) }

// Platform tells a session that sees everybody's.
func (v view) Platform() bool { return v.Key != nil && (&visit{key: v.Key}).platform() }

// Admin tells a session that manages the platform.
func (v view) Admin() bool { return v.Platform() && v.May(surehook.PermAdmin) }

// EditsCatalog reports whether the session may change event types.
func (v view) EditsCatalog() bool { return v.allowed(operation.PutEventType) }

// OpensPortals reports whether the session may create portal links.
func (v view) OpensPortals() bool { return v.allowed(operation.CreatePortalLink) }

func (v view) allowed(op *operation.Spec) bool {
	return v.Key != nil && (&service.Principal{Key: v.Key}).Allowed(op)
}

// Manage tells a session that changes endpoints.
func (v view) Manage() bool { return v.May(surehook.PermWebhooksManage) }

// Supplier is who gives tenants what the portal has not.
func (v view) Supplier() string {
	if v.Theme.Name == unnamed {
		return "the platform"
	}
	return v.Theme.Name
}

// With is the view of a part of a page.
func (v view) With(data any) view {
	v.Data = data
	return v
}

func (s *site) view(r *http.Request, data any) view {
	return view{Prefix: s.opt.Prefix, Base: s.linkBase(r), root: s.base, Portal: s.portal(), Theme: s.opt.Theme, HasLogo: len(s.logo) > 0, Version: s.opt.Version, Path: r.URL.Path,
		Look: requestLook(r), Return: s.returnURL(r),
		Done: done[r.URL.Query().Get("done")], Data: data}
}

// show answers with a page.
func (v *visit) show(name string, data any) error { return v.showAs(http.StatusOK, name, data) }

func (v *visit) showAs(status int, name string, data any) error {
	x := v.view(v.r, data)
	x.Form, x.Key, x.Live = formToken(v.token), v.key, true
	// The menu and the labels need more calls, which would fail too.
	mayCall := status < http.StatusInternalServerError && status != http.StatusTooManyRequests
	if v.portal() && mayCall {
		x.used = v.usedSections()
	}
	if mayCall {
		x.HasSources = !v.portal() && v.hasSources()
		x.tenants = v.tenantLabels(data)
	}
	return v.write(v.w, status, name, "layout", x)
}

// part answers with a part of a page.
func (v *visit) part(page, name string, data any) error {
	x := v.view(v.r, data)
	x.Form, x.Key, x.Live = formToken(v.token), v.key, true
	return v.write(v.w, http.StatusOK, page, name, x)
}

// render answers who has no session.
func (s *site) render(w http.ResponseWriter, r *http.Request, status int, name string, data any) {
	if err := s.write(w, status, name, "layout", s.view(r, data)); err != nil {
		s.log.Error("failed to render page", "page", name, "error", err)
	}
}

// write makes the whole page before its first byte goes out: half a page would hide
// that something went wrong.
func (s *site) write(w http.ResponseWriter, status int, page, name string, x view) error {
	var b bytes.Buffer
	if err := s.pages.execute(&b, page, name, x); err != nil {
		return err
	}
	w.Header().Set("Content-Type", "text/html; charset=utf-8")
	w.WriteHeader(status)
	_, _ = w.Write(b.Bytes()) // the reader may have gone
	return nil
}

// errorPage is what a failed request shows.
type errorPage struct {
	Status    int
	Title     string
	Detail    string
	RequestID string
	Kept      *kept // the form that was sent, if it is worth sending again
	SignIn    bool  // that needs a session first
}

// fail answers with an error.
func (v *visit) fail(err error) {
	if errors.Is(err, errGone) {
		return
	}
	p := v.describe(err)
	switch {
	case p.Status >= http.StatusInternalServerError:
		p.Kept = v.keep(v.r)
	case p.Status == http.StatusNotFound && v.r.Method == http.MethodPost && !errors.Is(err, errNothing):
		p.Detail = "No changes were made. This item does not exist, or was deleted after you opened the page."
	case errors.Is(err, errForm) && !v.portal(): // there the session before may have been another tenant's
		if p.Kept = v.keep(v.r); p.Kept != nil {
			p.Detail = "No changes were made because the form was opened in a different session. Check who you are signed in as, then resubmit."
		}
	}
	if e := v.showAs(p.Status, "error.html", p); e != nil {
		v.log.Error("failed to render page", "page", "error.html", "error", e)
	}
}

// refuse is fail for who has no session.
func (s *site) refuse(w http.ResponseWriter, r *http.Request, err error) {
	p := s.describe(err)
	s.render(w, r, p.Status, "error.html", p)
}

func (s *site) describe(err error) errorPage {
	if p, ok := errors.AsType[*problem](err); ok {
		return errorPage{Status: p.Status, Title: http.StatusText(p.Status), Detail: p.Detail, RequestID: p.RequestID}
	}
	status := http.StatusInternalServerError
	if e, ok := errors.AsType[*surehook.Error](err); ok {
		status = httperror.StatusOf(e.Code)
		if status != http.StatusInternalServerError {
			return errorPage{Status: status, Title: http.StatusText(status), Detail: e.Message}
		}
	}
	s.log.Error("failed to render page", "error", err)
	more := " See the server log for details."
	if s.portal() {
		more = " Try again later."
	}
	return errorPage{Status: status, Title: http.StatusText(status), Detail: "Something went wrong." + more}
}

// static serves our own files.
func (s *site) static(w http.ResponseWriter, r *http.Request) {
	name := r.PathValue("file")
	b, err := staticFile(name)
	media := map[string]string{".js": "text/javascript; charset=utf-8", ".css": "text/css; charset=utf-8", ".svg": "image/svg+xml"}[path.Ext(name)]
	if err != nil || media == "" {
		http.NotFound(w, r)
		return
	}
	w.Header().Set("Content-Type", media)
	if r.URL.Query().Get("v") == versions[name] {
		w.Header().Set("Cache-Control", "public, max-age=31536000, immutable")
	}
	_, _ = w.Write(b) //nolint:gosec // our own file; the reader may have gone
}
