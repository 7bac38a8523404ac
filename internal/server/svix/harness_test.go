package svix_test

import (
	"io"
	"net/http"
	"os"
	"strings"
	"testing"

	"github.com/tidwall/gjson"

	"github.com/surehook/surehook/internal/app"
	"github.com/surehook/surehook/internal/config"
	"github.com/surehook/surehook/internal/testkit/apptest"
	"github.com/surehook/surehook/internal/testkit/enginetest"
	"github.com/surehook/surehook/internal/testkit/pgserver"
)

func TestMain(m *testing.M) {
	os.Exit(pgserver.Main(m))
}

const (
	adminKey  = "shk_admin_key_of_the_svix_tests"
	jwtSecret = "the secret of a former Svix server"
)

// site is a running server, as one token sees it.
type site struct {
	*testing.T
	url, token string
}

func newSite(t *testing.T, dsn string, changes ...func(*config.Config)) site {
	cfg := config.Default()
	cfg.Database = dsn
	cfg.AdminKey, cfg.SvixJWTSecret, cfg.AllowNetworks, cfg.GHCommand = adminKey, jwtSecret, enginetest.Loopback(), "off"
	cfg.MasterKey = strings.Repeat("B", 42) + "A="
	for _, change := range changes {
		change(&cfg)
	}
	return site{t, "http://" + apptest.Start(t, cfg, app.Options{Log: io.Discard}).Addr.String(), adminKey}
}

func (s site) as(token string) site { return site{s.T, s.url, token} }

// send makes a request. A path without a leading slash is below /api/v1/, and headers
// alternate between names and values.
func (s site) send(method, path, body string, headers ...string) (int, http.Header, gjson.Result) {
	s.Helper()
	if !strings.HasPrefix(path, "/") {
		path = "/api/v1/" + path
	}
	req, err := http.NewRequestWithContext(s.Context(), method, s.url+path, strings.NewReader(body))
	if err != nil {
		s.Fatal(err)
	}
	req.Close = true
	req.Header.Set("Authorization", "Bearer "+s.token)
	req.Header.Set("Content-Type", "application/json")
	for i := 0; i < len(headers); i += 2 {
		req.Header.Set(headers[i], headers[i+1])
	}
	res, err := http.DefaultTransport.RoundTrip(req)
	if err != nil {
		s.Fatal(err)
	}
	defer func() { _ = res.Body.Close() }()
	text, err := io.ReadAll(res.Body)
	if err != nil {
		s.Fatal(err)
	}
	parsed := gjson.ParseBytes(text)
	parsed.Raw = string(text)
	return res.StatusCode, res.Header, parsed
}

// call is send, and fails the test on another status.
func (s site) call(status int, method, path, body string, headers ...string) gjson.Result {
	s.Helper()
	got, _, result := s.send(method, path, body, headers...)
	if got != status {
		s.Fatalf("%s %s: status %d, want %d: %.500s", method, path, got, status, result.Raw)
	}
	return result
}

// has checks the JSON text at gjson paths, which alternate with the expected values.
func (s site) has(result gjson.Result, pairs ...string) {
	s.Helper()
	for i := 0; i < len(pairs); i += 2 {
		if got := result.Get(pairs[i]).Raw; got != pairs[i+1] {
			s.Errorf("%s = %s, want %s in %.500s", pairs[i], got, pairs[i+1], result.Raw)
		}
	}
}
