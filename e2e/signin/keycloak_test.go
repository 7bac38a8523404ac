//go:build unix

// Package signin tests the sign-in recipe of docs/console.md against a real Keycloak.
package signin

import (
	"html"
	"io"
	"net/http"
	"net/http/cookiejar"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/surehook/surehook/internal/app"
	"github.com/surehook/surehook/internal/config"
	"github.com/surehook/surehook/internal/testkit"
	"github.com/surehook/surehook/internal/testkit/apptest"
)

const (
	keycloakVersion = "26.7.3"
	realmFile       = "testdata/realm.json" // Keycloak accepts its loopback redirect URI with any port
	recipeRules     = "groups=/ops=admin,roles=support=read"
)

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func contains(t *testing.T, text, want string) {
	t.Helper()
	if !strings.Contains(text, want) {
		t.Errorf("no %q in:\n%s", want, text)
	}
}

// keycloak returns the command that runs an installation, with the flags that start the JVM fastest.
func keycloak(t *testing.T, home string, args ...string) *exec.Cmd {
	cmd := exec.CommandContext(t.Context(), filepath.Join(home, "bin/kc.sh"), args...)
	cmd.Env = append(os.Environ(), "JAVA_OPTS=-Xmx768m -XX:+UseSerialGC -XX:TieredStopAtLevel=1 -XX:-UsePerfData")
	// The script runs the JVM as a child, which would outlive it.
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	cmd.Cancel = func() error { return syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL) }
	return cmd
}

// installKeycloak returns a cached installation that imports the realm into a database in memory.
func installKeycloak(t *testing.T) string {
	testkit.Program(t, "java")
	mvn := testkit.Program(t, "mvn")
	return testkit.Cached(t, "keycloak-"+keycloakVersion, []string{realmFile}, func(home string) {
		download := t.TempDir()
		for _, cmd := range []*exec.Cmd{
			exec.CommandContext(t.Context(), mvn, "--batch-mode", "--quiet", "dependency:copy", "-DoutputDirectory="+download,
				"-Dartifact=org.keycloak:keycloak-quarkus-dist:"+keycloakVersion+":tar.gz"),
			exec.CommandContext(t.Context(), "tar", "-xzf", filepath.Join(download, "keycloak-quarkus-dist-"+keycloakVersion+".tar.gz"), "-C", home, "--strip-components=1"),
			keycloak(t, home, "build", "--db=dev-mem"),
		} {
			if out, err := cmd.CombinedOutput(); err != nil {
				t.Fatalf("%s: %v\n%s", cmd, err, out)
			}
		}
		check(t, os.CopyFS(filepath.Join(home, "data/import"), os.DirFS(filepath.Dir(realmFile))))
	})
}

// startKeycloak returns the URL of a server on loopback. Its cache is local, so it joins no cluster.
func startKeycloak(t *testing.T) string {
	cmd := keycloak(t, installKeycloak(t), "start", "--optimized", "--import-realm", "--cache=local",
		"--http-enabled=true", "--http-host=127.0.0.1", "--http-port=0", "--hostname-strict=false")
	var log testkit.Buffer
	cmd.Stdout, cmd.Stderr = &log, &log
	check(t, cmd.Start())
	exited := make(chan struct{})
	go func() {
		_ = cmd.Wait() // the end of the test kills it, and the log explains an earlier exit
		close(exited)
	}()
	t.Cleanup(func() {
		<-exited
		if t.Failed() {
			t.Logf("Keycloak's log:\n%s", &log)
		}
	})
	listening := regexp.MustCompile(`Listening on: (http://127\.0\.0\.1:\d+)\s`)
	testkit.WaitFor(t, 8*time.Minute, "Keycloak listens", func() bool {
		select {
		case <-exited:
			t.Fatal("Keycloak exited")
		default:
		}
		return listening.MatchString(log.String())
	})
	return listening.FindStringSubmatch(log.String())[1]
}

// server is a Surehook with the recipe's settings.
type server struct {
	url string
	log testkit.Buffer
}

func startServer(t *testing.T, issuer, rules string, environ ...string) *server {
	addr := testkit.FreeAddr(t)
	s := &server{url: "http://" + addr}
	cfg, err := config.Load(config.Source{Environ: append(environ, "SUREHOOK_CONSOLE_LISTEN="+addr, "SUREHOOK_PUBLIC_URL="+s.url,
		"SUREHOOK_OIDC_ISSUER="+issuer, "SUREHOOK_OIDC_CLIENT_ID=surehook", "SUREHOOK_OIDC_CLIENT_SECRET=client-secret", "SUREHOOK_OIDC_RULES="+rules)})
	check(t, err)
	apptest.Start(t, cfg, app.Options{Log: &s.log})
	return s
}

// logs waits for a line, because the log is buffered.
func (s *server) logs(t *testing.T, want string) {
	t.Helper()
	if !testkit.Eventually(time.Minute, func() bool { return strings.Contains(s.log.String(), want) }) {
		t.Errorf("no %q in the log:\n%s", want, &s.log)
	}
}

// browser keeps cookies and follows redirects.
type browser struct {
	t      *testing.T
	client http.Client
}

func newBrowser(t *testing.T) *browser {
	jar, err := cookiejar.New(nil)
	check(t, err)
	return &browser{t, http.Client{Jar: jar, Timeout: 3 * time.Minute}}
}

func (b *browser) open(method, address string, form url.Values) string {
	req, err := http.NewRequestWithContext(b.t.Context(), method, address, strings.NewReader(form.Encode()))
	check(b.t, err)
	req.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	resp, err := b.client.Do(req)
	check(b.t, err)
	defer resp.Body.Close()
	page, err := io.ReadAll(resp.Body)
	check(b.t, err)
	return string(page)
}

var loginForm = regexp.MustCompile(`action="([^"]*/login-actions/authenticate[^"]*)"`)

// signIn returns the page on which an attempt ends, after Keycloak's form if it shows one.
func (b *browser) signIn(s *server, user string) string {
	page := b.open("GET", s.url+"/console/oidc", nil)
	if form := loginForm.FindStringSubmatch(page); form != nil {
		return b.open("POST", html.UnescapeString(form[1]), url.Values{"username": {user}, "password": {"password"}})
	}
	return page
}

// warmUp makes Keycloak load the code for each of Surehook's requests. Surehook waits 10 s
// for a response, which a new JVM on a busy machine may exceed, so failures here are expected.
func warmUp(t *testing.T, issuer string) {
	s := startServer(t, issuer, "unknown=value=read") // the missing claim causes a UserInfo request
	testkit.WaitFor(t, 5*time.Minute, "Keycloak completes a sign-in", func() bool {
		return strings.Contains(newBrowser(t).signIn(s, "ann"), "does not have access")
	})
}

func TestKeycloakRecipe(t *testing.T) {
	base := startKeycloak(t)
	issuer := base + "/realms/acme"
	warmUp(t, issuer)

	t.Run("groups and roles select a rule", func(t *testing.T) {
		s := startServer(t, issuer, recipeRules)
		for user, admin := range map[string]bool{"ann": true, "bob": false} {
			b := newBrowser(t)
			b.signIn(s, user)
			contains(t, b.open("GET", s.url+"/console/", nil), "<b>"+user+"@example.com</b>")
			if got := strings.Contains(b.open("GET", s.url+"/console/keys", nil), `action="/console/keys"`); got != admin {
				t.Errorf("%s may create keys: %v", user, got)
			}
		}
	})
	t.Run("a claim that only the access token has", func(t *testing.T) {
		s := startServer(t, issuer, "realm_access.roles=support=read")
		contains(t, newBrowser(t).signIn(s, "bob"), "does not have access")
		s.logs(t, "no rule matches; claims received: ")
		if log := s.log.String(); strings.Contains(log, "realm_access") || strings.Contains(log, "bob@") {
			t.Errorf("the log has a claim that was not sent, or a value:\n%s", log)
		}
	})
	t.Run("an unknown scope", func(t *testing.T) {
		s := startServer(t, issuer, recipeRules, "SUREHOOK_OIDC_SCOPES=email,groups")
		contains(t, newBrowser(t).signIn(s, "ann"), "invalid_scope")
		s.logs(t, "the provider denied the request: invalid_scope")
	})
	t.Run("a mistyped issuer", func(t *testing.T) {
		for _, mistyped := range []string{base + "/realms/acne", issuer + "/", base} {
			s := startServer(t, mistyped, recipeRules)
			contains(t, newBrowser(t).signIn(s, "ann"), "check --oidc-issuer")
			s.logs(t, "no provider matches --oidc-issuer")
		}
	})
}
