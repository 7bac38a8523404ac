package app

import (
	"context"
	"io"
	"net/http"
	"net/http/httputil"
	"net/url"
	"strings"
	"testing"

	"github.com/surehook/surehook/internal/config"
)

func TestGeneratedAddressesUseThePublicPath(t *testing.T) {
	cfg := config.Default()
	cfg.Data, cfg.Listen, cfg.PortalFrames = t.TempDir(), "127.0.0.1:0", []string{"https://app.example.com"}
	cfg.PublicURL = &url.URL{Scheme: "https", Host: "example.com", Path: "/hooks/"}
	a, err := Start(t.Context(), cfg, Options{Log: io.Discard})
	requireNoError(t, err)
	defer func() { requireNoError(t, a.Stop(context.Background())) }()
	for _, c := range []struct{ method, path, body, want string }{
		{"GET", "/", "", "Location: /hooks/console/"},
		{"GET", "/console/events", "", "Location: /hooks/console/login?next=%2Fhooks%2Fconsole%2Fevents"},
		{"GET", "/console/login", "", `href="/hooks/console/static/`},
		{"POST", "/console/login", "key=" + a.AdminKey, "Path=/hooks/console;"},
		{"GET", "/portal/login", "", "frame-ancestors https://app.example.com"},
		{"POST", "/v1/portal-links", `{"tenant_id":"acme"}`, "https://example.com/hooks/portal/open?token="},
		{"GET", "/docs/", "", "Location: /hooks/docs"},
		{"GET", "/openapi.json", "", `"/hooks"`},
		{"GET", "/v1/events?limit=x", "", `"type":"/hooks/docs#invalid_request"`},
		{"POST", "/v1/events", `{}`, `"type":"/hooks/docs#invalid_request"`},
		{"GET", "/readyz", "", "200 OK"},
	} {
		for _, forwarded := range []string{c.path, "/hooks" + c.path} {
			req, err := http.NewRequestWithContext(t.Context(), c.method, "http://"+a.Addr.String()+forwarded, strings.NewReader(c.body))
			requireNoError(t, err)
			req.Header = http.Header{"Authorization": {"Bearer " + a.AdminKey}, "Content-Type": {"application/json"}}
			if strings.HasPrefix(c.body, "key=") {
				req.Header.Set("Content-Type", "application/x-www-form-urlencoded")
			}
			resp, err := http.DefaultTransport.RoundTrip(req)
			requireNoError(t, err)
			resp.TransferEncoding = nil
			got, err := httputil.DumpResponse(resp, true)
			requireNoError(t, resp.Body.Close())
			if err != nil || !strings.Contains(string(got), c.want) {
				t.Errorf("%s lacks %s: %.700s (%v)", forwarded, c.want, got, err)
			}
		}
	}
}
