package integrate

import (
	"io"
	"net"
	"net/http"
	"net/http/cookiejar"
	"net/url"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/tidwall/gjson"

	"github.com/surehook/surehook/internal/testkit"
	"github.com/surehook/surehook/internal/testkit/nodetest"
	"github.com/surehook/surehook/internal/testkit/pgserver"
	"github.com/surehook/surehook/internal/testkit/receivertest"
)

const (
	pythonExample     = "../../examples/app-python/"
	typeScriptExample = "../../examples/app-typescript/"
)

var (
	apiKey      = regexp.MustCompile(`shk_[\w-]+`)
	embedScript = regexp.MustCompile(`from "([^"]+)"`)
)

func TestTheGuidesCodeIsFromTheExamples(t *testing.T) {
	examples := project{}.run(t, "cat "+pythonExample+"shop/{*.py,templates/*.html} "+typeScriptExample+"*.ts")
	// The guide has no type annotations, and imports only what it shows.
	examples = strings.NewReplacer(": HttpRequest) -> HttpResponse", ")", "HttpRequest, ", "", "redirect, ", "").Replace(examples)
	for _, block := range codeBlock.FindAllStringSubmatch(readFile(t, "../../docs/integrate.md"), -1) {
		if block[1] == "sh" {
			continue
		}
		for line := range strings.Lines(block[2]) {
			if !strings.Contains(examples, strings.TrimLeft(line, " ")) {
				t.Errorf("no example has the line %q", line)
			}
		}
	}
}

func TestTheExamplesNameTheTestedVersions(t *testing.T) {
	tested := gjson.Get(readFile(t, "testdata/package.json"), "dependencies").Map()
	for name, version := range gjson.Get(readFile(t, typeScriptExample+"package.json"), "[dependencies,devDependencies].@join").Map() {
		if version.Str != tested[name].Str {
			t.Errorf("the example has %s %s, but the tests have %q", name, version, tested[name])
		}
	}
	if want := readFile(t, pythonExample+"requirements.txt"); !strings.Contains(readFile(t, "testdata/requirements.txt"), want) {
		t.Errorf("testdata/requirements.txt lacks %s", want)
	}
}

func TestTheGuideWithDjango(t *testing.T) {
	t.Parallel()
	p := barePython(t)
	p.copy(t, pythonExample+"{shop,manage.py,pyproject.toml}")
	p.run(t, manual(t, "integrate.md", "manage.py migrate"))
	p.run(t, `python manage.py makemigrations --check; python manage.py test; ruff check; mypy .
		DJANGO_SUPERUSER_PASSWORD=demo python manage.py createsuperuser --no-input --username acme --email acme@example.com`)
	node := startNode(t, pgserver.Database(t), "SUREHOOK_OUTBOX=sqlite://"+filepath.Join(p.dir, "shop.db"))
	s := startShop(t, p, node, `python manage.py runserver --noreload "$PORT"`)
	s.send(t, http.MethodGet, s.url+"/webhooks", "")
	s.send(t, http.MethodPost, s.url+"/accounts/login/", "username=acme&password=demo")
	s.check(t, "1")
}

func TestTheGuideWithDrizzle(t *testing.T) {
	t.Parallel()
	p := bareNode(t)
	database := pgserver.Database(t)
	p = p.with("DATABASE_URL="+database, "DEMO_PASSWORD=demo")
	p.copy(t, typeScriptExample+"{*.ts,tsconfig.json}")
	p.run(t, manual(t, "integrate.md", "drizzle-kit migrate"))
	p.copy(t, typeScriptExample+"package.json")
	p.run(t, "npm test; tsc")
	node := startNode(t, "", "SUREHOOK_OUTBOX="+database)
	startShop(t, p, node, "node --import tsx server.ts").check(t, "acme")
}

// shop is a running example application, and a customer's session in it.
type shop struct {
	url     string
	node    *nodetest.Node
	browser *http.Client
}

func startShop(t *testing.T, p project, node *nodetest.Node, command string) shop {
	t.Helper()
	p = p.using(node)
	key := apiKey.FindString(p.run(t, manual(t, "integrate.md", "keys create")))
	addr := testkit.FreeAddr(t)
	_, port, err := net.SplitHostPort(addr)
	check(t, err)
	var output testkit.Buffer
	cmd := p.with("SUREHOOK_KEY="+key, "PORT="+port).command(t.Context(), "exec "+command)
	cmd.Stdout = &output
	cmd.Stderr = &output
	check(t, cmd.Start())
	t.Cleanup(func() {
		_ = cmd.Wait() // the test's context has killed it
		if t.Failed() {
			t.Logf("the application printed:\n%s", output.String())
		}
	})
	testkit.WaitFor(t, patience, "the application to listen", func() bool {
		conn, err := net.Dial("tcp", addr)
		return err == nil && conn.Close() == nil
	})
	jar, err := cookiejar.New(nil)
	check(t, err)
	return shop{url: "http://" + addr, node: node, browser: &http.Client{Jar: jar}}
}

// send returns the body of a response, which must have the status 200.
func (s shop) send(t *testing.T, method, target, form string) string {
	t.Helper()
	req, err := http.NewRequestWithContext(t.Context(), method, target, strings.NewReader(form))
	check(t, err)
	req.Close = true
	req.URL.User = url.UserPassword("acme", "demo")
	req.Header.Set("Origin", s.url)
	req.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	for _, cookie := range s.browser.Jar.Cookies(req.URL) {
		if cookie.Name == "csrftoken" {
			req.Header.Set("X-CSRFToken", cookie.Value)
		}
	}
	res, err := s.browser.Do(req)
	check(t, err)
	defer func() { check(t, res.Body.Close()) }()
	body, err := io.ReadAll(res.Body)
	check(t, err)
	if res.StatusCode != http.StatusOK {
		t.Fatalf("%s %s: status %d, want 200: %.500s", method, target, res.StatusCode, body)
	}
	return string(body)
}

func (s shop) check(t *testing.T, tenant string) {
	t.Helper()
	script := embedScript.FindStringSubmatch(s.send(t, http.MethodGet, s.url+"/webhooks", ""))
	if script == nil || !strings.Contains(s.send(t, http.MethodGet, script[1], ""), "export function mountPortal") {
		t.Errorf("the page imports %q, want the portal's module", script)
	}
	link := s.send(t, http.MethodPost, s.url+"/webhooks", "")
	s.send(t, http.MethodGet, link, "")

	receiver := receivertest.New(t, nil)
	s.node.Call(http.MethodPost, "/v1/webhooks", `{"tenant_id":"`+tenant+`","url":"`+receiver.URL+`"}`)
	s.node.Stop()
	s.send(t, http.MethodPost, s.url+"/orders", "")
	s.node.Start()
	if body := receiver.Wait(t, 1)[0].Body; gjson.GetBytes(body, "[type,data.total]").Raw != `["order.paid","12.50"]` {
		t.Errorf("the customer got %s, want the order that was paid while Surehook was stopped", body)
	}
	checkNoWarning(t, s.node)
}
