package operator_test

import (
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/surehook/surehook/internal/testkit/clitest"
)

func TestHealthcheckFindsTheServer(t *testing.T) {
	s := clitest.Serve(t, t.TempDir(), nil)
	port := s.URL[strings.LastIndex(s.URL, ":"):]
	for _, host := range []string{"", "0.0.0.0", "[::]", "127.0.0.1"} {
		clitest.ExpectHealth(t, 0, "ready", []string{"SUREHOOK_LISTEN=" + host + port})
	}
	file := filepath.Join(t.TempDir(), "surehook.yaml")
	if err := os.WriteFile(file, []byte("listen: 0.0.0.0"+port), 0o600); err != nil {
		t.Fatal(err)
	}
	clitest.ExpectHealth(t, 0, "ready", []string{"SUREHOOK_CONFIG=" + file})
	clitest.ExpectHealth(t, 0, "ready", nil, "--config", file)
	clitest.ExpectHealth(t, 0, `"status"`, nil, "--json", s.URL)
	s.Stop(os.Interrupt)
	clitest.ExpectHealth(t, 1, "refused", nil, s.URL+"?token=hunter2")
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
		clitest.ExpectHealth(t, 1, says, nil, s.URL+path)
	}
	clitest.ExpectHealth(t, 1, "must look like", nil, "hunter2")
	clitest.ExpectHealth(t, 1, "must look like", nil, "")
	clitest.ExpectHealth(t, 1, "no fixed port", nil, "--listen", ":0")
	clitest.ExpectHealth(t, 1, "SUREHOOK_LISTEN", []string{"SUREHOOK_LISTEN=no port"})
}

func TestHealthcheckSkipsVerificationOnlyForItsOwnListener(t *testing.T) {
	s := httptest.NewTLSServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
	defer s.Close()
	environ := []string{"SUREHOOK_LISTEN=" + s.Listener.Addr().String(), "SUREHOOK_TLS_CERT=tls.crt", "SUREHOOK_TLS_KEY=tls.key"}
	clitest.ExpectHealth(t, 0, "ready", environ)
	clitest.ExpectHealth(t, 1, "certificate", environ, s.URL)
}
