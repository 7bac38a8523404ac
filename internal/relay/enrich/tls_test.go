package enrich

import (
	"crypto/x509"
	"io"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"testing"
	"time"

	"github.com/surehook/surehook/internal/relay/config"
)

func TestHTTPEnrichmentUsesTheCurrentRootCAs(t *testing.T) {
	server := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		_, _ = io.WriteString(w, `{"owner":"payments"}`)
	}))
	defer server.Close()
	roots := x509.NewCertPool()
	c := chain(t, Options{RootCAs: func() *x509.CertPool { return roots }}, config.Enrichment{
		Type: config.HTTP, OnLabel: "tenant", URL: server.URL + "/" + config.Placeholder, Timeout: time.Minute,
		CacheCapacity: 1, AllowNetworks: []netip.Prefix{netip.MustParsePrefix("127.0.0.0/8")}})
	events := labelled("before", "after")
	c.Apply(t.Context(), events[:1])
	roots = x509.NewCertPool()
	roots.AddCert(server.Certificate())
	c.Apply(t.Context(), events[1:])
	if events[0].Labels["owner"] != "" || events[1].Labels["owner"] != "payments" {
		t.Errorf("labels before the CA was trusted: %v; after: %v", events[0].Labels, events[1].Labels)
	}
}
