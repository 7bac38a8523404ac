package catalog_test

import (
	"fmt"
	"maps"
	"net/http"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/engine"
	"github.com/surehook/surehook/internal/core/schema/apidoc"
	"github.com/surehook/surehook/internal/server/catalog"
	"github.com/surehook/surehook/internal/server/theme"
	"github.com/surehook/surehook/internal/service/apikeys"
	"github.com/surehook/surehook/internal/testkit/storetest"
)

func TestHiddenTypesAppearNowhere(t *testing.T) {
	s := publicSite(t)
	s.put("order.paid", `{"group":"Orders"}`)
	s.put("order.sent", `{"group":"Orders"}`)
	before := s.crawl()
	s.put("order.restricted", `{"group":"Orders","requires":"mail:read"}`)
	s.put("order.flagged", `{"group":"Beta","feature_flags":["beta"]}`)
	s.put("order.archived", `{"archived":true}`)
	operational := surehook.OperationalEventTypes()[0].Name
	for _, name := range []string{surehook.TypeTest, surehook.TypeDisabled, operational} {
		s.check(storetest.PutEventType(t.Context(), s.store, &surehook.EventType{Name: name, CreatedAt: time.Now(), UpdatedAt: time.Now()}, nil))
	}
	if !maps.Equal(before, s.crawl()) {
		t.Error("hidden types changed a page or the OpenAPI document")
	}
	s.sees("/catalog/?search=order", "2 event types found")
	s.sees("/catalog/?group=Beta", "No event type matches")

	s.put("order.sent", `{"archived":true}`)
	unknown := s.get("/catalog/order.unknown")
	for _, name := range []string{"order.sent", "order.restricted", "order.flagged", "order.archived", surehook.TypeTest, surehook.TypeDisabled, operational} {
		for _, path := range []string{name, "?type=" + name, name + "?download=body"} {
			w := s.get("/catalog/"+path, "Authorization", "Bearer "+adminKey)
			if w.Code != http.StatusNotFound || w.Body.String() != unknown.Body.String() || !maps.EqualFunc(w.Header(), unknown.Header(), slices.Equal) {
				t.Errorf("%s differs from an unknown type: %d %v", path, w.Code, w.Header())
			}
		}
	}
}

func TestEveryNameHasAPage(t *testing.T) {
	s := publicSite(t)
	names := []string{"orders/create", "openapi.json", "repo:push", "/a", "a/", "a//b", "a/./b"}
	for _, name := range names {
		s.put(name, `{"description":"About (`+name+`)"}`)
	}
	all := strings.Join(slices.Collect(maps.Values(s.crawl())), "")
	for _, name := range names {
		if !strings.Contains(all, `<h1 class="type">`+name+`</h1>`) {
			t.Errorf("no link leads to %s", name)
		}
	}
	s.sees("/catalog/orders%2Fcreate", "About (orders/create)")
	s.sees("/catalog/openapi.json", `"openapi"`)
}

func TestAnonymousRequestsDoNotReachTheStore(t *testing.T) {
	s := newSite(t, engine.Options{TextFields: []string{"text"}}, catalog.Options{Public: true})
	s.put("a.b", `{"example":{"text":"long enough to need a tenant's limit"},"schema":{"properties":{"text":{}}}}`)
	flood := func() int64 {
		before := s.store.reads.Load()
		var requests sync.WaitGroup
		for i := range 8 {
			requests.Go(func() {
				for _, route := range s.catalog.Routes() {
					for _, name := range []string{"", "a.b", fmt.Sprint("unknown", i)} {
						path := strings.NewReplacer("GET ", "", "{name...}", name, "{file}", name).Replace(route)
						for _, query := range []string{"", "?search=", "?at=/properties/text&x=", "?download=body&x=", "?type=", "?from="} {
							s.get(fmt.Sprint(path, query, i), "Authorization", fmt.Sprint("Bearer shk_", i), "Cookie", "surehook_portal=x", "Cache-Control", "no-cache")
						}
					}
				}
			})
		}
		requests.Wait()
		return s.store.reads.Load() - before
	}
	if first, second := flood(), flood(); first != 1 || second != 0 {
		t.Errorf("%d reads for the snapshot, then %d", first, second)
	}
	s.elapsed.Add(int64(5 * time.Second))
	if reads := flood(); reads != 1 {
		t.Errorf("%d reads to refresh the snapshot", reads)
	}

	s.put("c.d", `{}`)
	s.store.down.Store(true)
	if reads := flood(); reads != 1 {
		t.Errorf("%d reads of a store that is down", reads)
	}
	if w := s.get("/catalog/"); w.Code != http.StatusServiceUnavailable || w.Header().Get("Cache-Control") != "no-store" {
		t.Errorf("%d %v", w.Code, w.Header())
	}
}

func TestPagesAreCacheable(t *testing.T) {
	nodes := []*site{publicSite(t), publicSite(t)}
	for _, s := range nodes {
		s.put("a.b", `{"description":"Before"}`)
	}
	for path := range nodes[0].crawl() {
		h := nodes[0].get(path).Header()
		if h.Get("Cache-Control") != "public, max-age=60" || h.Get("Set-Cookie") != "" || !strings.HasPrefix(h.Get("Content-Security-Policy"), "default-src 'none';") {
			t.Errorf("%s: %v", path, h)
		}
		if w := nodes[1].get(path, "If-None-Match", "W/"+h.Get("ETag")); w.Code != http.StatusNotModified {
			t.Errorf("%s on another node: %d", path, w.Code)
		}
	}
	s := nodes[0]
	etag := s.get("/catalog/a.b").Header().Get("ETag")
	s.put("a.b", `{"description":"After"}`)
	if w := s.get("/catalog/a.b", "If-None-Match", etag); !strings.Contains(w.Body.String(), "After") {
		t.Errorf("after a change: %d", w.Code)
	}
}

func TestBrandingAndPrefix(t *testing.T) {
	logo := filepath.Join(t.TempDir(), "logo.svg")
	if err := os.WriteFile(logo, []byte("<svg/>"), 0o600); err != nil {
		t.Fatal(err)
	}
	s := newSite(t, engine.Options{}, catalog.Options{Public: true, Prefix: "/hooks", Theme: theme.Theme{Name: "Example Pay", Logo: logo, Accent: "#0f766e"},
		SourceAddresses: []netip.Prefix{netip.MustParsePrefix("192.0.2.7/32"), netip.MustParsePrefix("2001:db8::/48")}})
	s.put("a.b", `{"schema":{}}`)
	s.sees("/catalog/a.b", "a.b · Example Pay", "192.0.2.72001:db8::/48")
	var linked strings.Builder
	for _, match := range ownLinks.FindAllStringSubmatch(s.get("/catalog/a.b").Body.String(), -1) {
		path, ok := strings.CutPrefix(match[1], "/hooks")
		if !ok {
			t.Errorf("%s lacks the prefix", path)
		}
		linked.WriteString(s.get(path).Body.String())
	}
	for _, want := range []string{"<svg/>", "--brand:#0f766e"} {
		if !strings.Contains(linked.String(), want) {
			t.Errorf("no linked file has %s", want)
		}
	}
	if to := s.get("/catalog").Header().Get("Location"); to != "/hooks/catalog/" {
		t.Errorf("redirected to %q", to)
	}
}

func TestAPrivateCatalogHasOnlyTheDocument(t *testing.T) {
	s := newSite(t, engine.Options{}, catalog.Options{})
	s.put("order.paid", `{}`)
	s.put("order.flagged", `{"feature_flags":["beta"]}`)
	s.put("order.archived", `{"archived":true}`)
	for _, path := range []string{"/catalog", "/catalog/", "/catalog/order.paid", "/catalog/~assets/catalog.css"} {
		if w := s.get(path, "Authorization", "Bearer "+adminKey); w.Code != http.StatusNotFound {
			t.Errorf("%s: %d", path, w.Code)
		}
	}
	key := func(in apikeys.KeyInput) string {
		in.Platform = in.TenantID == "" && in.PartnerID == ""
		created, err := s.svc.Keys.CreateKey(t.Context(), s.admin, apikeys.CreateKeyRequest{Body: in})
		s.check(err)
		return created.Key
	}
	for token, want := range map[string]string{
		"":       "401",
		"wrong":  "401",
		adminKey: "200 order.paid order.flagged order.archived",
		key(apikeys.KeyInput{Permissions: []string{"events:write"}}):           "403",
		key(apikeys.KeyInput{Permissions: []string{"read"}, TenantID: "acme"}): "200 order.paid",
	} {
		w := s.get("/catalog/openapi.json", "Authorization", "Bearer "+token)
		got := []string{fmt.Sprint(w.Code)}
		for _, name := range []string{"order.paid", "order.flagged", "order.archived"} {
			if strings.Contains(w.Body.String(), name) {
				got = append(got, name)
			}
		}
		if strings.Join(got, " ") != want || w.Header().Get("Cache-Control") != "no-store" {
			t.Errorf("got %v, want %s: %v", got, want, w.Header())
		}
	}
	s.put("order.paid", `{"description":"Changed"}`)
	if w := s.get("/catalog/openapi.json", "Authorization", "Bearer "+adminKey); !strings.Contains(w.Body.String(), "Changed") {
		t.Errorf("the document is out of date: %s", w.Body)
	}
}

// Importing the document into another server must not publish a hidden type there.
func TestThePrivateDocumentKeepsTypesHidden(t *testing.T) {
	s := newSite(t, engine.Options{}, catalog.Options{})
	s.put("a", `{"archived":true,"requires":"mail:read","feature_flags":["beta"]}`)
	read, err := apidoc.Read(s.get("/catalog/openapi.json", "Authorization", "Bearer "+adminKey).Body.Bytes(), apidoc.Options{})
	s.check(err)
	if got := read.Types[0]; !got.Archived || *got.Requires != "mail:read" || !slices.Equal(got.FeatureFlags, []string{"beta"}) {
		t.Errorf("%+v", got)
	}
}
