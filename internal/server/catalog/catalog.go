// Package catalog serves /catalog/: the public documentation of event types, and the same
// types as an OpenAPI document.
//
// A public catalog ignores credentials and cookies, so every response is the same for
// everyone. It is served from snapshots of the types and the default profile, and no
// request to it causes a query of its own. A private catalog has only the document, which needs an API key.
package catalog

import (
	"cmp"
	"context"
	"log/slog"
	"net/http"
	"net/netip"
	"net/url"
	"path"
	"strings"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/server/httperror"
	"github.com/surehook/surehook/internal/server/routetable"
	"github.com/surehook/surehook/internal/server/theme"
	"github.com/surehook/surehook/internal/server/typepage"
	"github.com/surehook/surehook/internal/service/access"
	"github.com/surehook/surehook/internal/service/customprofiles"
	"github.com/surehook/surehook/internal/service/eventtypes"
)

const (
	root         = "/catalog"
	documentName = "openapi.json"
	// assetFolder cannot be part of a type's name, because names have no tilde.
	assetFolder = "/~assets/"

	contentSecurityPolicy = "default-src 'none'; style-src 'self'; img-src 'self'; form-action 'self'; base-uri 'none'; frame-ancestors "
)

// Options configures a Catalog. Auth, EventTypes and Profiles are required.
type Options struct {
	Auth            *access.Authenticator
	EventTypes      *eventtypes.Service
	Profiles        *customprofiles.Service
	Public          bool
	Theme           theme.Theme
	SourceAddresses []netip.Prefix
	Prefix          string // the path under which a proxy serves the server, for links
	Logger          *slog.Logger
	Refused         func(limit string) // called when a rate limit refuses an API key; may be nil
}

// Catalog handles the requests below /catalog.
type Catalog struct {
	opt       Options
	base      string // the prefix, then /catalog
	reporter  httperror.Reporter
	mux       routetable.Mux
	documents documents

	// These are set only if the catalog is public.
	layout    *layout
	snapshots *snapshots
	renderer  *renderer
}

// New returns a Catalog. It fails if a public catalog's logo cannot be read.
func New(opt Options) (*Catalog, error) {
	opt.Logger = cmp.Or(opt.Logger, slog.New(slog.DiscardHandler))
	opt.Theme.Name = cmp.Or(opt.Theme.Name, theme.DefaultName)
	c := &Catalog{opt: opt, base: opt.Prefix + root, reporter: httperror.Reporter{Log: opt.Logger, Prefix: opt.Prefix, Refused: opt.Refused}}
	if !opt.Public {
		c.mux.HandleFunc("GET "+root+"/"+documentName, c.privateDocument)
		return c, nil
	}
	var err error
	if c.layout, err = newLayout(opt.Theme, c.base); err != nil {
		return nil, err
	}
	c.snapshots = &snapshots{load: c.load, build: c.newSnapshot, now: time.Now, log: opt.Logger}
	c.renderer = newRenderer()
	c.mux.HandleFunc("GET "+root, func(w http.ResponseWriter, r *http.Request) {
		http.Redirect(w, r, c.base+"/", http.StatusMovedPermanently)
	})
	c.mux.HandleFunc("GET "+root+assetFolder+"{file}", c.asset)
	c.mux.HandleFunc("GET "+root+"/"+documentName, c.public(publicDocument))
	c.mux.HandleFunc("GET "+root+"/{name...}", c.public(c.page))
	return c, nil
}

// Routes lists the methods and paths, as patterns of an http.ServeMux.
func (c *Catalog) Routes() []string { return c.mux.Patterns() }

// Before serves the catalog's routes in front of next. Paths must not have the prefix.
func (c *Catalog) Before(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if !c.takes(r.URL.Path) {
			next.ServeHTTP(w, r)
			return
		}
		h := w.Header()
		h.Set("Content-Security-Policy", contentSecurityPolicy+cmp.Or(strings.Join(c.opt.Theme.Frames, " "), "'none'"))
		h.Set("X-Content-Type-Options", "nosniff")
		h.Set("Referrer-Policy", "same-origin")
		h.Set("Cache-Control", "no-store")
		c.mux.ServeHTTP(w, r)
	})
}

func (c *Catalog) takes(path string) bool {
	if !c.opt.Public {
		return path == root+"/"+documentName
	}
	return path == root || strings.HasPrefix(path, root+"/")
}

// typeAddress returns the URL of a type's page. A name goes into the query if it is the
// document's, or if browsers and proxies would normalize it in a path.
func (c *Catalog) typeAddress(name string) string {
	if name == documentName || path.Clean("/"+name) != "/"+name {
		return c.base + "/?type=" + url.QueryEscape(name)
	}
	return c.base + "/" + name
}

// public turns a function of the current snapshot into a handler.
func (c *Catalog) public(respond func(*http.Request, *snapshot) (*response, error)) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		s, err := c.snapshots.current(r.Context())
		if err != nil {
			c.layout.unavailable.send(w, r)
			return
		}
		res, err := respond(r, s)
		if err != nil {
			res = c.failure(err)
		}
		res.send(w, r)
	}
}

func (c *Catalog) failure(err error) *response {
	switch surehook.CodeOf(err) {
	case surehook.NotFound:
		return c.layout.notFound
	case surehook.Unavailable:
		return c.layout.unavailable
	}
	c.opt.Logger.Error("failed to render the catalog", "error", err)
	return c.layout.failed
}

func (c *Catalog) asset(w http.ResponseWriter, r *http.Request) {
	cmp.Or(c.layout.assets[r.PathValue("file")], c.layout.notFound).send(w, r)
}

// page responds with the list, or with a type's page.
func (c *Catalog) page(r *http.Request, s *snapshot) (*response, error) {
	values := r.URL.Query()
	q := typepage.ParseQuery(values)
	name := cmp.Or(r.PathValue("name"), values.Get("type"))
	if name == "" {
		q = typepage.Query{Search: q.Search, Group: q.Group, From: q.From}
		return c.cached(r.Context(), s, "?"+q.Encode(), func() (*response, error) { return c.listPage(s, q) })
	}
	t, ok := s.byName[name]
	if !ok {
		return c.layout.notFound, nil
	}
	q = typepage.Query{At: q.At, From: q.From, Example: q.Example, Download: q.Download}
	page := typepage.Page{Type: t, Sender: s.sender, Address: c.typeAddress(name), Query: q}
	return c.cached(r.Context(), s, name+"?"+q.Encode(), func() (*response, error) { return c.typePage(s, page) })
}

// cached renders a response unless the snapshot has it already.
func (c *Catalog) cached(ctx context.Context, s *snapshot, key string, render func() (*response, error)) (*response, error) {
	return c.renderer.get(ctx, func() *response { return s.pages.get(key) }, func() (*response, error) {
		res, err := render()
		if err == nil {
			s.pages.put(key, res)
		}
		return res, err
	})
}

func (c *Catalog) listPage(s *snapshot, q typepage.Query) (*response, error) {
	view := pageView{Title: "Event types", IsList: true, Empty: len(s.types) == 0}
	var err error
	if view.Main, err = s.list.Render(q); err != nil {
		return nil, err
	}
	if view.Menu, err = s.list.GroupMenu(q.Group); err != nil {
		return nil, err
	}
	if q.Encode() == "" {
		if view.Guide, err = s.sender.Guide(); err != nil {
			return nil, err
		}
	}
	return c.layout.page(http.StatusOK, view)
}

func (c *Catalog) typePage(s *snapshot, page typepage.Page) (*response, error) {
	if page.Query.Download != "" {
		file, err := page.Download()
		if err != nil {
			return nil, err
		}
		return newResponse(jsonMedia, file), nil
	}
	view := pageView{Title: page.Type.Name, IsType: true}
	var err error
	if view.Main, err = page.Render(); err != nil {
		return nil, err
	}
	if view.Menu, err = s.list.TypeMenu(page.Type.Name); err != nil {
		return nil, err
	}
	return c.layout.page(http.StatusOK, view)
}
