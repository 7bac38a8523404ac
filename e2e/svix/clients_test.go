// Package svix tests the surehook binary with Svix's official clients.
//
// Each program in testdata gets a new server (SERVER_URL, SERVER_TOKEN) and a
// receiver (RECEIVER_URL), and exits with an error if a check fails.
package svix

import (
	"encoding/base64"
	"encoding/json"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/surehook/surehook/client"
	"github.com/surehook/surehook/internal/testkit"
	"github.com/surehook/surehook/internal/testkit/enginetest"
	"github.com/surehook/surehook/internal/testkit/pgserver"
)

const adminKey = "svix-clients-admin-key-0123456789"

var masterKeySetting = "SUREHOOK_MASTER_KEY=" + base64.StdEncoding.EncodeToString([]byte(adminKey[:32]))

func TestMain(m *testing.M) { os.Exit(pgserver.Main(m)) }

func TestOfficialClients(t *testing.T) {
	testkit.Needs(t, "the network")
	binary := testkit.Binary(t)
	for name, install := range map[string]func(*testing.T, string) []string{
		"go-1": goClient, "node-1": nodeClient, "node-2": nodeClient, "python-1": pythonClient, "python-2": pythonClient,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			_, major, _ := strings.Cut(name, "-")
			command := install(t, major)
			enginetest.EachStore(t, func(t *testing.T, dsn string) {
				var settings []string
				if dsn != "" {
					settings = []string{"SUREHOOK_DATABASE=" + dsn}
				}
				run(t, ".", []string{"SERVER_URL=" + serve(t, binary, settings...), "SERVER_TOKEN=" + adminKey, "RECEIVER_URL=" + receiver(t), "no_proxy=127.0.0.1"}, command...)
			})
		})
	}
}

func goClient(t *testing.T, _ string) []string {
	binary := filepath.Join(t.TempDir(), "client.test")
	run(t, "testdata/go", nil, "go", "test", "-c", "-o", binary)
	return []string{binary}
}

func nodeClient(t *testing.T, major string) []string {
	files, err := filepath.Glob("testdata/node/*.*")
	check(t, err)
	dir := testkit.Cached(t, "svix-node", files, func(dir string) {
		check(t, os.CopyFS(dir, os.DirFS("testdata/node")))
		run(t, dir, nil, testkit.Program(t, "npm"), "ci", "--ignore-scripts", "--no-audit", "--no-fund", "--loglevel=error")
	})
	return []string{testkit.Program(t, "node"), filepath.Join(dir, "client.mjs"), "svix-" + major}
}

func pythonClient(t *testing.T, major string) []string {
	requirements := "testdata/python/requirements-" + major + ".txt"
	dir := testkit.Cached(t, "svix-python-"+major, []string{requirements}, func(dir string) {
		run(t, ".", nil, testkit.Python(t), "-m", "venv", dir)
		run(t, ".", nil, filepath.Join(dir, "bin/python"), "-m", "pip", "install", "--quiet", "--no-compile", "--disable-pip-version-check", "--requirement", requirements)
	})
	return []string{filepath.Join(dir, "bin/python"), "testdata/python/client.py"}
}

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func run(t *testing.T, dir string, env []string, command ...string) {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), command[0], command[1:]...)
	cmd.Dir = dir
	cmd.Env = append(cmd.Environ(), env...)
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("%s: %v\n%s", command, err, out)
	}
}

// serve runs the binary until the test ends, and returns its URL.
func serve(t *testing.T, binary string, storeSettings ...string) string {
	env := append([]string{"SUREHOOK_ADMIN_KEY=" + adminKey, masterKeySetting, "SUREHOOK_DATA=" + filepath.Join(t.TempDir(), "data")}, storeSettings...)
	addr := testkit.FreeAddr(t)
	cmd := exec.CommandContext(t.Context(), binary, "serve", "--listen", addr, "--allow-networks", "127.0.0.1", "--log-level", "error")
	cmd.Env, cmd.Stderr = env, t.Output()
	check(t, cmd.Start())
	t.Cleanup(func() { _ = cmd.Wait() }) // killed when the test's context ends
	api, err := client.New("http://"+addr, adminKey)
	check(t, err)
	testkit.WaitFor(t, time.Minute, "the server to start", func() bool {
		_, err := api.System(t.Context())
		return err == nil
	})
	return "http://" + addr
}

// receiver records each POST, and a GET returns those of the same path.
// A path that ends in /failing responds with 500 until it gets a PUT.
func receiver(t *testing.T) string {
	var mu sync.Mutex
	received, repaired := map[string][]any{}, map[string]bool{}
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body) // a partial body fails the signature check
		mu.Lock()
		defer mu.Unlock()
		switch path := r.URL.Path; r.Method {
		case http.MethodGet:
			_ = json.NewEncoder(w).Encode(append([]any{}, received[path]...))
		case http.MethodPut:
			repaired[path] = true
		default:
			headers := map[string]string{}
			for name := range r.Header {
				headers[strings.ToLower(name)] = r.Header.Get(name)
			}
			received[path] = append(received[path], map[string]any{"headers": headers, "body": string(body)})
			if strings.HasSuffix(path, "/failing") && !repaired[path] {
				w.WriteHeader(http.StatusInternalServerError)
			}
			_, _ = io.WriteString(w, "received")
		}
	}))
	t.Cleanup(server.Close)
	return server.URL
}
