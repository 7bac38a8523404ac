package operator_test

import (
	"bytes"
	"encoding/json"
	"io"
	"io/fs"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/surehook/surehook/internal/app"
	"github.com/surehook/surehook/internal/cli/kit"
	"github.com/surehook/surehook/internal/config"
	"github.com/surehook/surehook/internal/testkit/apptest"
	"github.com/surehook/surehook/internal/testkit/clitest"
)

func TestSIGTERMDrains(t *testing.T) {
	arrived, release := make(chan struct{}, 8), make(chan struct{})
	receiver := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {
		arrived <- struct{}{}
		<-release
	}))
	defer receiver.Close()
	data := t.TempDir()
	s := clitest.Serve(t, data, []string{"SUREHOOK_ADMIN_KEY=" + clitest.AdminKey}, "--shutdown-grace", "10m")
	if code, v := s.Post(clitest.AdminKey, "/v1/webhooks", `{"platform":true,"url":"`+receiver.URL+`/in","limits":{"timeout_ms":60000}}`); code != http.StatusCreated {
		t.Fatal(code, v)
	}
	if code, v := s.Post(clitest.AdminKey, "/v1/events", `{"type":"a.b","data":1}`); code != http.StatusAccepted {
		t.Fatal(code, v)
	}
	<-arrived
	// The receiver answers while the process drains.
	drained := make(chan struct{})
	go func() {
		defer close(drained)
		if code := s.Stop(syscall.SIGTERM); code != 0 {
			t.Errorf("exit code %d\n%s", code, &s.Output)
		}
	}()
	close(release)
	<-drained
	if !strings.Contains(s.Output.String(), "delivered") {
		t.Errorf("the attempt in flight was cut:\n%s", &s.Output)
	}
}

func TestASecondSignalCutsTheDrainAndLosesNothing(t *testing.T) {
	arrived := make(chan string, 8)
	stuck := make(chan struct{})
	receiver := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		arrived <- r.Header.Get("webhook-id")
		select {
		case <-stuck:
		case <-r.Context().Done():
		}
	}))
	defer receiver.Close()
	data := t.TempDir()
	s := clitest.Serve(t, data, []string{"SUREHOOK_ADMIN_KEY=" + clitest.AdminKey}, "--shutdown-grace", "10m")
	if code, v := s.Post(clitest.AdminKey, "/v1/webhooks", `{"platform":true,"url":"`+receiver.URL+`/in","limits":{"timeout_ms":60000}}`); code != http.StatusCreated {
		t.Fatal(code, v)
	}
	_, v := s.Post(clitest.AdminKey, "/v1/events", `{"type":"a.b","data":1}`)
	<-arrived
	// Two signals that come at once could be one; the second waits for the first's trace.
	if code := s.Stop(syscall.SIGTERM, syscall.SIGINT); code != 0 {
		t.Errorf("exit code %d\n%s", code, &s.Output)
	}
	if strings.Contains(s.Output.String(), "timed out") {
		t.Errorf("the drain lasted until the attempt's timeout:\n%s", &s.Output)
	}
	close(stuck)
	s = clitest.Serve(t, data, nil)
	if id := <-arrived; id != v["id"] {
		t.Errorf("%s arrived, not %s", id, v["id"])
	}
	if code := s.Stop(syscall.SIGTERM); code != 0 {
		t.Errorf("exit code %d\n%s", code, &s.Output)
	}
}

// Secrets planted in every place where one can be must not come out anywhere
// but where they belong.
func TestNoSecretLeaks(t *testing.T) {
	const master = "cGxhbnRlZC1tYXN0ZXIta2V5LTAxMjM0NTY3ODlhYmM=" // 32 bytes
	done := make(chan struct{}, 16)
	receiver := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if strings.Contains(r.URL.Path, "broken") {
			w.WriteHeader(http.StatusGone)
			_, _ = io.WriteString(w, "planted-answer")
		}
		done <- struct{}{}
	}))
	defer receiver.Close()
	data := t.TempDir()
	s := clitest.Serve(t, data, []string{"SUREHOOK_ADMIN_KEY=" + clitest.AdminKey, "SUREHOOK_MASTER_KEY=" + master}, "--log-level", "debug",
		"--notify-url", receiver.URL+"/planted-notify")
	env := []string{"SUREHOOK_URL=" + s.URL, "SUREHOOK_KEY=" + clitest.AdminKey}
	var said strings.Builder
	cli := func(args ...string) string {
		code, out, errs := clitest.Run(t, env, "", args...)
		if code != 0 {
			t.Errorf("%v: %d %s", args, code, errs)
		}
		if args[1] == "create" || args[1] == "rotate-secret" {
			said.WriteString(errs)
			return out
		}
		said.WriteString(out + errs)
		return out
	}
	var hooks []string
	for _, path := range []string{"/planted-path?token=planted-query", "/broken/planted-path?token=planted-query"} {
		var made struct{ ID, Secret string }
		if err := json.Unmarshal([]byte(cli("endpoints", "create", "--platform", receiver.URL+path, "--json")), &made); err != nil || made.Secret == "" {
			t.Fatal(err)
		}
		hooks = append(hooks, made.Secret)
		cli("endpoints", "get", made.ID, "--json")
		var rotated struct{ Secret string }
		if err := json.Unmarshal([]byte(cli("endpoints", "rotate-secret", made.ID, "--json")), &rotated); err != nil {
			t.Fatal(err)
		}
		hooks = append(hooks, rotated.Secret)
	}
	cli("events", "publish", "--type", "a.b", "--data", `{"card":"planted-data"}`)
	for range 3 { // two deliveries and the notice of the 410
		<-done
	}
	cli("endpoints", "list", "--json")
	cli("dead-letters", "list", "--json")
	cli("keys", "list", "--json")
	if code := s.Stop(syscall.SIGTERM); code != 0 {
		t.Errorf("exit code %d", code)
	}
	logs := s.Output.String()
	if !strings.Contains(logs, "status_410") || !strings.Contains(logs, "draining") {
		t.Errorf("the log is empty:\n%s", logs)
	}
	for _, secret := range append(hooks, clitest.AdminKey, master, "planted-notify", "planted-master") {
		if strings.Contains(logs, secret) || strings.Contains(said.String(), secret) {
			t.Errorf("%.12s… came out", secret)
		}
	}
	for _, secret := range []string{"planted-path", "planted-query", "planted-data", "planted-answer"} {
		if strings.Contains(logs, secret) {
			t.Errorf("%s is in the log:\n%s", secret, logs)
		}
	}
	secretsAtRest(t, data, append(hooks, clitest.AdminKey, master))
}

// secretsAtRest looks for secrets in the files of a data directory.
func secretsAtRest(t *testing.T, data string, secrets []string) {
	t.Helper()
	err := filepath.WalkDir(data, func(path string, d fs.DirEntry, err error) error {
		if err != nil || d.IsDir() {
			return err
		}
		raw, err := os.ReadFile(path)
		for _, secret := range secrets {
			if bytes.Contains(raw, []byte(secret)) || bytes.Contains(raw, []byte(strings.TrimPrefix(secret, "whsec_"))) {
				t.Errorf("%s holds a secret in the clear", filepath.Base(path))
			}
		}
		return err
	})
	if err != nil {
		t.Error(err)
	}
}

// A node without the API says so in the way that the CLI shows.
func TestANodeWithoutTheAPISaysSo(t *testing.T) {
	s := clitest.Serve(t, t.TempDir(), []string{"SUREHOOK_ADMIN_KEY=" + clitest.AdminKey}, "--api=false")
	if code, v := s.Post(clitest.AdminKey, "/v1/events", `{}`); code != http.StatusNotFound || v["code"] != "not_found" || v["request_id"] == nil {
		t.Error(code, v)
	}
	code, out, errs := clitest.Run(t, []string{"SUREHOOK_URL=" + s.URL, "SUREHOOK_KEY=" + clitest.AdminKey}, "", "endpoints", "list")
	if code != kit.ExitNotFound || out != "" || !strings.Contains(errs, "this node does not serve the API") {
		t.Error(code, out, errs)
	}
	if code := s.Stop(syscall.SIGTERM); code != 0 {
		t.Error(code, &s.Output)
	}
}

// The demo's expectations rest on a server whose metrics can be closed, too.
func TestMetricsCanBeClosed(t *testing.T) {
	cfg := config.Default()
	cfg.MetricsAuth = "key"
	a := apptest.Start(t, cfg, app.Options{})
	for key, want := range map[string]int{"": http.StatusUnauthorized, a.AdminKey: http.StatusOK} {
		req, err := http.NewRequestWithContext(t.Context(), http.MethodGet, "http://"+a.Addr.String()+"/metrics", nil)
		if err != nil {
			t.Fatal(err)
		}
		req.Header.Set("Authorization", "Bearer "+key)
		resp, err := http.DefaultClient.Do(req)
		if err != nil {
			t.Fatal(err)
		}
		_ = resp.Body.Close()
		if resp.StatusCode != want {
			t.Errorf("%d, not %d", resp.StatusCode, want)
		}
	}
}
