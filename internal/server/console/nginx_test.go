package console_test

import (
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/surehook/surehook/client"
	"github.com/surehook/surehook/internal/app"
	"github.com/surehook/surehook/internal/config"
	"github.com/surehook/surehook/internal/testkit"
	"github.com/surehook/surehook/internal/testkit/apptest"
	"github.com/surehook/surehook/internal/testkit/receivertest"
)

const nginxConfig = `daemon off; master_process off; pid nginx.pid; events {}
http {
  access_log off;
  client_body_temp_path tmp; proxy_temp_path tmp; fastcgi_temp_path tmp; uwsgi_temp_path tmp; scgi_temp_path tmp;
  server {
    listen %s;
    location = /hooks/metrics { return 404; }
    location /hooks/ { proxy_pass http://%s; proxy_http_version 1.1; proxy_buffering off; client_max_body_size 16m; }
  }
}`

// behindNginx runs a server whose only public path is /hooks. An upstream path of
// "/" makes nginx remove the prefix.
func behindNginx(t *testing.T, upstreamPath string) *site {
	program := testkit.Program(t, "nginx", "/usr/sbin/nginx")
	address, dir, cfg := testkit.FreeAddr(t), t.TempDir(), config.Default()
	cfg.AdminKey = adminKey
	cfg.PublicURL, cfg.AllowNetworks = &url.URL{Scheme: "http", Host: address, Path: "/hooks"}, []netip.Prefix{netip.MustParsePrefix("127.0.0.0/8")}
	a := apptest.Start(t, cfg, app.Options{Log: io.Discard})
	file := filepath.Join(dir, "nginx.conf")
	nginx := exec.CommandContext(t.Context(), program, "-p", dir, "-c", file, "-e", "stderr")
	if err := errors.Join(os.WriteFile(file, fmt.Appendf(nil, nginxConfig, address, a.Addr.String()+upstreamPath), 0o600), nginx.Start()); err != nil {
		t.Fatalf("starting nginx: %v", err)
	}
	t.Cleanup(func() { _ = nginx.Wait() })
	s := &site{t: t, srv: &httptest.Server{URL: cfg.PublicURL.String()}}
	s.until("nginx listens", func() bool {
		conn, err := new(net.Dialer).DialContext(t.Context(), "tcp", address)
		return err == nil && conn.Close() == nil
	})
	return s
}

func TestTheManualsProxyHidesTheMetrics(t *testing.T) {
	s := behindNginx(t, "")
	manual, err := os.ReadFile("../../../docs/operations.md")
	if err != nil || !strings.Contains(string(manual), "location = /hooks/metrics { return 404; }") {
		t.Fatalf("the manual should have the tested configuration: %v", err)
	}
	for path, want := range map[string]int{"/healthz": 200, "/metrics": 404, "/%6detrics": 404, "/v1/../metrics": 404} {
		resp, err := http.Get(s.srv.URL + path)
		if err != nil {
			t.Fatal(err)
		}
		_ = resp.Body.Close()
		if resp.StatusCode != want {
			t.Errorf("%s: got %d, want %d", path, resp.StatusCode, want)
		}
	}
}

func TestBrowserUnderAPathPrefixBehindNginx(t *testing.T) {
	const staysUnderPrefix = `[...document.querySelectorAll("*")].every(e => [...e.attributes].every(a => !a.value.startsWith("/") || a.value.startsWith("/hooks/")))`
	for name, upstreamPath := range map[string]string{"kept": "", "removed": "/"} {
		t.Run(name, func(t *testing.T) {
			s := behindNginx(t, upstreamPath)
			b := s.tab(t)
			b.signIn(adminKey)
			b.open("/console/endpoints/new")
			b.fill("#url", receivertest.New(t, nil).URL)
			b.fill("#tenant_id", "acme")
			b.press("Create")
			b.press("Send test event")
			b.see("Test succeeded")
			b.wait(staysUnderPrefix)
			for page := range strings.FieldsSeq("/ /endpoints /events /dead-letters /replays /event-types /sentinels /sessions /tenants /partners /keys /audit /system") {
				b.open("/console" + page)
				b.wait(staysUnderPrefix + ` && !!document.querySelector(".side [aria-current]")`)
			}
			api, err := client.New(s.srv.URL, adminKey)
			if err != nil {
				t.Fatal(err)
			}
			link, err := api.CreatePortalLink(t.Context(), client.PortalLinkInput{TenantID: "acme"})
			if err != nil {
				t.Fatal(err)
			}
			b.open(strings.TrimPrefix(link.URL, s.srv.URL))
			b.wait(`location.pathname.startsWith("/hooks/portal/t/") && ` + staysUnderPrefix)
			b.quiet()
		})
	}
}
