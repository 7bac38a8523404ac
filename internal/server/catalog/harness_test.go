package catalog_test

import (
	"context"
	"encoding/json"
	"html"
	"net/http"
	"net/http/httptest"
	"regexp"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/engine"
	"github.com/surehook/surehook/internal/core/storage"
	"github.com/surehook/surehook/internal/server/catalog"
	"github.com/surehook/surehook/internal/service"
	"github.com/surehook/surehook/internal/service/access"
	"github.com/surehook/surehook/internal/service/apitypes"
	"github.com/surehook/surehook/internal/service/eventtypes"
	"github.com/surehook/surehook/internal/testkit/enginetest"
)

const adminKey = "test-admin-key-0123456789"

// countingStore counts the reads that a request for the catalog could cause.
type countingStore struct {
	storage.Store
	reads atomic.Int64
	down  atomic.Bool
}

func (s *countingStore) EventTypes(ctx context.Context) ([]*surehook.EventType, error) {
	s.reads.Add(1)
	if s.down.Load() {
		return nil, surehook.Errorf(surehook.Unavailable, "the store is down")
	}
	return s.Store.EventTypes(ctx)
}

func (s *countingStore) KeyByHash(ctx context.Context, hash []byte) (*storage.APIKey, error) {
	s.reads.Add(1)
	return s.Store.KeyByHash(ctx, hash)
}

func (s *countingStore) Tenant(ctx context.Context, id string) (*surehook.Tenant, error) {
	s.reads.Add(1)
	return s.Store.Tenant(ctx, id)
}

// site is a catalog over a real engine. The engine is not started, and the service's clock
// stands still, so only requests read the store.
type site struct {
	*testing.T
	engine  *engine.Engine
	store   *countingStore
	svc     *service.Parts
	admin   *access.Principal
	catalog *catalog.Catalog
	elapsed atomic.Int64 // nanoseconds on the node's clock
}

func newSite(t *testing.T, engineOptions engine.Options, opt catalog.Options) *site {
	t.Helper()
	s := &site{T: t, store: &countingStore{Store: enginetest.SQLite(t)}}
	engineOptions.Store = s.store
	engineOptions.AllowNetworks = enginetest.Loopback()
	start := time.Now()
	engineOptions.Now = func() time.Time { return start.Add(time.Duration(s.elapsed.Load())) }
	s.engine = enginetest.New(t, engineOptions)
	_, _, err := access.EnsureAdminKey(t.Context(), s.engine, adminKey)
	s.check(err)
	s.svc = service.New(service.Options{Engine: s.engine, Now: engineOptions.Now})
	t.Cleanup(func() { s.svc.Close(context.Background()) })
	s.admin, err = s.svc.Auth.Authenticate(t.Context(), adminKey, "test")
	s.check(err)
	opt.Auth = s.svc.Auth
	opt.EventTypes = s.svc.EventTypes
	opt.Profiles = s.svc.Profiles
	s.catalog, err = catalog.New(opt)
	s.check(err)
	return s
}

func publicSite(t *testing.T) *site {
	t.Helper()
	return newSite(t, engine.Options{}, catalog.Options{Public: true})
}

func (s *site) check(err error) {
	s.Helper()
	if err != nil {
		s.Fatal(err)
	}
}

func (s *site) put(name, body string) {
	s.Helper()
	in := eventtypes.PutEventTypeRequest{ByName: apitypes.ByName{Name: name}}
	s.check(json.Unmarshal([]byte(body), &in.Body))
	_, err := s.svc.EventTypes.PutEventType(s.Context(), s.admin, in)
	s.check(err)
}

// get requests a path, with headers as pairs of a name and a value.
func (s *site) get(path string, header ...string) *httptest.ResponseRecorder {
	path, _, _ = strings.Cut(path, "#")
	r := httptest.NewRequestWithContext(s.Context(), http.MethodGet, path, nil)
	for i := 0; i < len(header); i += 2 {
		r.Header.Set(header[i], header[i+1])
	}
	w := httptest.NewRecorder()
	s.catalog.Before(http.NotFoundHandler()).ServeHTTP(w, r)
	return w
}

var (
	tags     = regexp.MustCompile(`<[^>]*>`)
	ownLinks = regexp.MustCompile(`(?:href|src|srcset)="(/[^"#]*)`)
)

func textOf(markup string) string { return html.UnescapeString(tags.ReplaceAllString(markup, "")) }

// sees checks a page's status and text. A text that starts with "!" must be absent.
func (s *site) sees(path string, texts ...string) {
	s.Helper()
	w := s.get(path)
	if w.Code != http.StatusOK {
		s.Fatalf("%s: status %d", path, w.Code)
	}
	for _, text := range texts {
		text, absent := strings.CutPrefix(text, "!")
		if strings.Contains(textOf(w.Body.String()), text) == absent {
			s.Errorf("%s: %q, absent: %v\n%.3000s", path, text, absent, textOf(w.Body.String()))
		}
	}
}

// crawl follows every link of the site, and returns the bodies by path.
func (s *site) crawl() map[string]string {
	s.Helper()
	bodies := map[string]string{}
	for queue := []string{"/catalog/"}; len(queue) > 0; queue = queue[1:] {
		path := queue[0]
		if _, seen := bodies[path]; seen {
			continue
		}
		w := s.get(path)
		if w.Code != http.StatusOK {
			s.Fatalf("%s: status %d", path, w.Code)
		}
		bodies[path] = w.Body.String()
		for _, match := range ownLinks.FindAllStringSubmatch(bodies[path], -1) {
			queue = append(queue, html.UnescapeString(match[1]))
		}
	}
	return bodies
}
