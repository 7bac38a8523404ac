package relay_test

import (
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"testing"

	"github.com/surehook/surehook/internal/testkit"
	"github.com/surehook/surehook/internal/testkit/clitest"
)

func TestHealthcheckFindsTheRelayOfItsDataDirectory(t *testing.T) {
	b := newRelayBed(t)
	b.file(`id: siem, url: "http://127.0.0.1:9/", secret_env: WOLF_SECRET`)
	b.start()
	data := "SUREHOOK_DATA=" + filepath.Join(b.dir, "data")
	unused := testkit.FreeAddr(t)
	clitest.ExpectHealth(t, 0, "ready", []string{data, "SUREHOOK_LISTEN=" + unused})

	unready := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.WriteHeader(http.StatusServiceUnavailable)
	}))
	defer unready.Close()
	clitest.ExpectHealth(t, 1, "status 503", []string{data, "SUREHOOK_LISTEN=" + unready.Listener.Addr().String()})

	b.end()
	clitest.ExpectHealth(t, 1, unused, []string{data, "SUREHOOK_LISTEN=" + unused})
}
