package console_test

import (
	"context"
	"fmt"
	"hash/crc32"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/chromedp/cdproto/cdp"
	"github.com/chromedp/cdproto/emulation"
	"github.com/chromedp/cdproto/page"
	"github.com/chromedp/cdproto/runtime"
	"github.com/chromedp/chromedp"

	"github.com/surehook/surehook/internal/testkit"
	"github.com/surehook/surehook/internal/testkit/enginetest"
)

// These deadlines only end a test that hangs. On a busy machine, one page can take many seconds.
const (
	waitTimeout = time.Minute
	tabTimeout  = 10 * time.Minute
)

// chromium is the browser's process, shared by all tests of this binary.
var chromium struct {
	once sync.Once
	ctx  context.Context
	err  error
}

// findBrowser returns the path of Chromium, and leaves the test to make test-all.
func findBrowser(t testing.TB) string {
	t.Helper()
	testkit.SkipUnderRace(t, "the tests without a browser cover the same handlers")
	// The headless shell has no browser window to build for each tab, and needs far less CPU.
	return testkit.Program(t, "chromium-headless-shell", "chromium", "chromium-browser", "google-chrome",
		"/Applications/Chromium.app/Contents/MacOS/Chromium", "/Applications/Google Chrome.app/Contents/MacOS/Google Chrome")
}

func sharedBrowser(t testing.TB) context.Context {
	t.Helper()
	path := findBrowser(t)
	chromium.once.Do(func() { chromium.ctx, chromium.err = startBrowser(path) })
	if chromium.err != nil {
		t.Fatal(chromium.err)
	}
	return chromium.ctx
}

func startBrowser(path string) (context.Context, error) {
	opts := append(chromedp.DefaultExecAllocatorOptions[:], chromedp.ExecPath(path), chromedp.NoSandbox, chromedp.DisableGPU,
		chromedp.Flag("disable-background-networking", true), chromedp.Flag("disable-component-update", true), chromedp.Flag("disable-domain-reliability", true),
		chromedp.Flag("ignore-certificate-errors-spki-list", certificate()),
		chromedp.Flag("disable-features", "Translate,BlinkGenPropertyTrees,BackForwardCache,SpareRendererForSitePerProcess"),
		chromedp.Flag("host-resolver-rules", "MAP *.test 127.0.0.1, MAP * ~NOTFOUND, EXCLUDE 127.0.0.1, EXCLUDE localhost"), chromedp.Flag("lang", "en-GB"),
		// The headless shell would keep frames of other sites in the page's process, unlike a browser.
		chromedp.Flag("site-per-process", true),
		// Pages are gone before V8's optimizing compilers pay off.
		chromedp.Flag("js-flags", "--max-opt=1"))
	opts = append(opts, keepPriority()...)
	alloc, stop := chromedp.NewExecAllocator(context.Background(), opts...)
	ctx, cancel := chromedp.NewContext(alloc)
	atEnd(func() {
		cancel()
		stop()
	})
	return ctx, chromedp.Do(ctx)
}

// keepPriority stops Chromium from raising its priority, which it does as root and which
// starves the other packages' tests.
func keepPriority() []chromedp.ExecAllocatorOption {
	dropCapability := []string{"--bounding-set=-sys_nice", "--inh-caps=-sys_nice", "--pdeathsig=KILL"}
	probe := exec.CommandContext(context.Background(), "setpriv", append(dropCapability, "true")...)
	if probe.Run() != nil {
		return nil // not Linux, or not root
	}
	return []chromedp.ExecAllocatorOption{chromedp.ModifyCmdFunc(func(cmd *exec.Cmd) {
		cmd.Path = probe.Path
		cmd.Args = slices.Concat([]string{probe.Path}, dropCapability, cmd.Args)
	})}
}

// tab is a window of the browser with cookies of its own.
type tab struct {
	t    testing.TB
	ctx  context.Context
	s    *site
	name string // of the store, for pictures
	mu   sync.Mutex
	said []string // by the page's scripts, and what its policy refused
}

func (s *site) tab(t testing.TB) *tab {
	t.Helper()
	ctx, cancel := chromedp.NewContext(sharedBrowser(t), chromedp.WithNewBrowserContext())
	ctx, stop := context.WithTimeout(ctx, tabTimeout)
	t.Cleanup(func() {
		stop()
		cancel()
	})
	name := strings.ToLower(filepath.Base(t.Name()))
	if !strings.Contains(t.Name(), "/") {
		name = "pages"
	}
	b := &tab{t: t, ctx: ctx, s: s, name: name}
	b.do(chromedp.EmulateViewport(1280, 900), func(ctx context.Context, at *chromedp.Target) (chromedp.Void, error) {
		_, err := cdp.Call(ctx, at, emulation.SetTimezoneOverride, emulation.SetTimezoneOverrideParams{TimezoneID: "Asia/Kathmandu"})
		return chromedp.Void{}, err
	})
	b.listen()
	t.Cleanup(b.screenshotFailure)
	return b
}

// listen keeps what the page says.
func (b *tab) listen() {
	console := chromedp.Console(b.ctx)
	go func() {
		for m, err := range console {
			if err != nil {
				return
			}
			itself := m.Source == "network" && !partOfPage.MatchString(m.URL) // a page that says no
			if (m.Type == chromedp.ConsoleError || m.IsException()) && !itself {
				b.mu.Lock()
				b.said = append(b.said, m.String())
				b.mu.Unlock()
			}
		}
	}()
}

func (b *tab) do(steps ...chromedp.Action[chromedp.Void]) {
	b.t.Helper()
	if err := chromedp.Do(b.ctx, steps...); err != nil {
		b.t.Fatalf("%v (%s)", err, b.where())
	}
}

// ask evaluates an expression on the page.
func ask[T any](b *tab, expression string) T {
	b.t.Helper()
	out, err := chromedp.Run(b.ctx, chromedp.Evaluate[T](expression, func(p *runtime.EvaluateParams) { p.AwaitPromise = new(true) }))
	if err != nil {
		b.t.Fatalf("%v (%s)", err, b.where())
	}
	return out
}

func (b *tab) where() string {
	out, _ := chromedp.Run(b.ctx, chromedp.Evaluate[string](`location.href + ": " + document.body.innerText.slice(0, 600)`))
	return out
}

func (b *tab) open(path string) {
	b.t.Helper()
	b.do(chromedp.Navigate(b.s.srv.URL+path), chromedp.WaitReady("main"))
}

// wait waits until an expression holds on the page, or on the page that follows it. It polls
// from outside, because a page's timers never fire while its scripts are disabled.
//
// Only a loaded page counts, so the caller may read the rest of it and rely on its scripts.
func (b *tab) wait(expression string) {
	b.t.Helper()
	ctx, cancel := context.WithTimeout(b.ctx, waitTimeout)
	defer cancel()
	poll := time.NewTicker(50 * time.Millisecond)
	defer poll.Stop()
	for {
		holds, err := chromedp.Run(ctx, chromedp.Evaluate[bool](`document.readyState === "complete" && !!(`+expression+")")) // fails during a navigation
		if holds {
			return
		}
		select {
		case <-poll.C:
		case <-ctx.Done():
			b.t.Fatalf("never: %s: %v (%s)", expression, err, b.where())
		}
	}
}

// clear empties a field.
func (b *tab) clear(field string) {
	b.t.Helper()
	ask[string](b, fmt.Sprintf(`document.querySelector(%q).value = ""`, field))
}

// see waits until a text is on the page.
func (b *tab) see(text string) {
	b.t.Helper()
	b.wait(fmt.Sprintf(`document.body.innerText.toLowerCase().includes(%q)`, strings.ToLower(text)))
}

// click waits for lazily loaded sections first. They move the element between the
// measurement of its position and the click.
func (b *tab) click(selector string) {
	b.t.Helper()
	b.reveal(selector)
	b.wait(`!document.querySelector('.htmx-request[hx-trigger="load"]')`)
	b.do(chromedp.Click(selector))
}

// press clicks the button or the link with a text.
func (b *tab) press(text string) {
	b.t.Helper()
	b.click(fmt.Sprintf(`//main//*[self::button or self::a][normalize-space()=%q]`, text))
}

// signIn opens the console with a key.
func (b *tab) signIn(key string) {
	b.t.Helper()
	b.open("/console/")
	b.fill("#key", key)
	b.do(chromedp.SendKeys("#key", "\r"))
	b.reveal(".side")
}

// dark chooses the colours.
func (b *tab) dark(on bool) {
	b.t.Helper()
	scheme := "light"
	if on {
		scheme = "dark"
	}
	b.do(func(ctx context.Context, at *chromedp.Target) (chromedp.Void, error) {
		_, err := cdp.Call(ctx, at, emulation.SetEmulatedMedia, emulation.SetEmulatedMediaParams{Features: []*emulation.MediaFeature{
			{Name: "prefers-color-scheme", Value: scheme}, {Name: "prefers-reduced-motion", Value: "reduce"}}})
		return chromedp.Void{}, err
	})
}

var axe = sync.OnceValues(func() (string, error) {
	b, err := os.ReadFile(filepath.Join("testdata", "axe.min.js"))
	return string(b), err
})

// Which of axe-core's rules a page is held against.
const (
	allRules = `{resultTypes: ["violations"], preload: false}`
	contrast = `{resultTypes: ["violations"], preload: false, runOnly: ["color-contrast"]}`
)

// bring has axe-core in each page from its beginning.
func (b *tab) bring() {
	b.t.Helper()
	script, err := axe()
	if err != nil {
		b.t.Fatal(err)
	}
	b.do(func(ctx context.Context, at *chromedp.Target) (chromedp.Void, error) {
		_, err := cdp.Call(ctx, at, page.AddScriptToEvaluateOnNewDocument, page.AddScriptToEvaluateOnNewDocumentParams{Source: script})
		return chromedp.Void{}, err
	})
}

// accessible holds the page against axe-core's rules.
func (b *tab) accessible(what, rules string) {
	b.t.Helper()
	script, err := axe()
	if err != nil {
		b.t.Fatal(err)
	}
	type violation struct {
		ID    string `json:"id"`
		Help  string `json:"help"`
		Nodes []struct {
			HTML           string `json:"html"`
			FailureSummary string `json:"failureSummary"`
		} `json:"nodes"`
	}
	if !ask[bool](b, "!!window.axe") {
		ask[int](b, script+"\n;0")
	}
	for _, v := range ask[[]violation](b, "axe.run(document, "+rules+").then(r => r.violations)") {
		for _, n := range v.Nodes[:min(len(v.Nodes), 3)] {
			b.t.Errorf("%s: %s: %s\n%s\n%s", what, v.ID, v.Help, n.HTML, n.FailureSummary)
		}
	}
}

// quiet checks that no script failed, nothing was refused by the policy, and no
// dialog opened.
func (b *tab) quiet() {
	b.t.Helper()
	b.mu.Lock()
	defer b.mu.Unlock()
	for _, s := range b.said {
		b.t.Errorf("the page says %s", s)
	}
	b.said = nil
}

// partOfPage tells what a page fetches to be whole.
var partOfPage = regexp.MustCompile(`/(static|live|chart|check-url|progress|theme\.css|logo)`)

var unsafeName = regexp.MustCompile(`[^a-z0-9]+`)

// tabs is how many tabs share the pages, and stories that are told at once: there is a
// browser for all of them.
const tabs = 2

// Every page is without a violation, in light and dark, fits into 320 px, and its
// picture is kept. No store has a part in how a page looks.
func TestBrowserPagesAreAccessible(t *testing.T) {
	t.Parallel()
	s := lite(t)
	w := s.world()
	s.schedule("later")
	s.lookAtAll(t, "/console", w, func(b *tab, i int) {
		b.open("/console/login")
		if i == 0 {
			b.accessible("login", allRules)
			b.picture("login")
		}
		b.signIn(adminKey)
		if i == 1 {
			b.look("/console/events/later", "console-events-scheduled", false)
		}
	})
}

// lookAtAll looks at every page of a site, in tabs that enter it each for itself.
func (s *site) lookAtAll(t *testing.T, base string, w world, enter func(b *tab, i int)) {
	t.Helper()
	var paths []string
	for _, path := range w.paths(base) {
		if !strings.Contains(path, "/chart") {
			paths = append(paths, path)
		}
	}
	names := strings.NewReplacer(w.attempt, "/attempt", w.well, "well", w.failing, "failing", w.event, "one", w.replay, "one", w.watch, "one", w.inbox, "inbox")
	for i := range tabs {
		t.Run(fmt.Sprint("tab ", i+1), func(t *testing.T) {
			t.Parallel()
			b := s.tab(t)
			b.name = "pages"
			b.bring()
			b.dark(false)
			enter(b, i)
			for j := i; j < len(paths); j += tabs {
				name := strings.Trim(unsafeName.ReplaceAllString(strings.ToLower(names.Replace(paths[j])), "-"), "-")
				b.look(paths[j], name, strings.HasSuffix(paths[j], "/") || strings.Contains(paths[j], w.event) || strings.Contains(paths[j], w.failing))
			}
			b.quiet()
		})
	}
}

// look holds a page against the rules, at day and at night, wide and narrow.
func (b *tab) look(path, name string, everyPicture bool) {
	b.t.Helper()
	b.open(path)
	b.looks(path, name, everyPicture)
}

// looks does so with the page that is there.
func (b *tab) looks(what, name string, everyPicture bool) {
	b.t.Helper()
	everyPicture = everyPicture || os.Getenv(screenshotsEnv) == "all"
	b.wait(`!document.querySelector(".waiting") && !document.querySelector("time:not([data-local])")`)
	b.accessible(what, allRules)
	b.picture(name)
	b.dark(true)
	b.accessible(what+" (dark)", contrast)
	if everyPicture {
		b.picture(name + "-dark")
	}
	b.do(chromedp.EmulateViewport(320, 700))
	if over := ask[int](b, `document.documentElement.scrollWidth - document.documentElement.clientWidth`); over > 0 {
		b.t.Errorf("%s is %d pixels wider than a window of 320", what, over)
	}
	if everyPicture {
		b.picture(name + "-narrow")
	}
	b.dark(false)
	b.do(chromedp.EmulateViewport(1280, 900))
}

// stories runs a browser test on one store, which the test's name chooses, or on both in a
// full run. The browser is most of the cost.
func stories(t *testing.T, f func(*testing.T, *site)) {
	findBrowser(t) // skips before a server is started
	t.Parallel()
	if testkit.Full() {
		enginetest.EachStore(t, func(t *testing.T, dsn string) { f(t, newSite(t, dsn)) })
		return
	}
	if crc32.ChecksumIEEE([]byte(t.Name()))%2 == 0 {
		t.Run("SQLite", func(t *testing.T) { f(t, lite(t)) })
		return
	}
	t.Run("PostgreSQL", func(t *testing.T) { f(t, newSite(t, enginetest.Database(t))) })
}
