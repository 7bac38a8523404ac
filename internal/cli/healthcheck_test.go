package cli

import (
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestHealthcheckFindsTheServer(t *testing.T) {
	s := serve(t, t.TempDir(), nil)
	port := s.url[strings.LastIndex(s.url, ":"):]
	for _, host := range []string{"", "0.0.0.0", "[::]", "127.0.0.1"} {
		expectHealth(t, 0, "ready", []string{"SUREHOOK_LISTEN=" + host + port})
	}
	file := filepath.Join(t.TempDir(), "surehook.yaml")
	if err := os.WriteFile(file, []byte("listen: 0.0.0.0"+port), 0o600); err != nil {
		t.Fatal(err)
	}
	expectHealth(t, 0, "ready", []string{"SUREHOOK_CONFIG=" + file})
	expectHealth(t, 0, "ready", nil, "--config", file)
	expectHealth(t, 0, `"status"`, nil, "--json", s.url)
	s.stop(os.Interrupt)
	expectHealth(t, 1, "refused", nil, s.url+"?token=hunter2")
}

func TestHealthcheckExitsWithOneOnFailure(t *testing.T) {
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch r.URL.Path {
		case "/readyz":
			w.WriteHeader(http.StatusServiceUnavailable)
		case "/moved":
			http.Redirect(w, r, "/login", http.StatusFound)
		case "/hangs":
			<-r.Context().Done()
		}
	}))
	defer s.Close()
	for path, says := range map[string]string{"": "status 503", "/": "status 503", "/moved": "status 302", "/hangs": "exceeded"} {
		expectHealth(t, 1, says, nil, s.URL+path)
	}
	expectHealth(t, 1, "must look like", nil, "hunter2")
	expectHealth(t, 1, "must look like", nil, "")
	expectHealth(t, 1, "no fixed port", nil, "--listen", ":0")
	expectHealth(t, 1, "SUREHOOK_LISTEN", []string{"SUREHOOK_LISTEN=no port"})
}

func TestHealthcheckSkipsVerificationOnlyForItsOwnListener(t *testing.T) {
	s := httptest.NewTLSServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
	defer s.Close()
	environ := []string{"SUREHOOK_LISTEN=" + s.Listener.Addr().String(), "SUREHOOK_TLS_CERT=tls.crt", "SUREHOOK_TLS_KEY=tls.key"}
	expectHealth(t, 0, "ready", environ)
	expectHealth(t, 1, "certificate", environ, s.URL)
}
