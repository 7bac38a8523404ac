package integrate

import (
	"context"
	"encoding/json"
	"flag"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/surehook/surehook/internal/testkit"
	"github.com/surehook/surehook/internal/testkit/nodetest"
	"github.com/surehook/surehook/internal/testkit/pgserver"
)

// These only end a hung test.
const (
	commandTimeout = 15 * time.Minute
	patience       = 3 * time.Minute
)

var codeBlock = regexp.MustCompile("(?ms)^```(\\w*)\n(.*?)^```$")

func TestMain(m *testing.M) {
	// Several tests only wait for a retry. The command line overrides this default.
	if err := flag.Set("test.parallel", "4"); err != nil {
		panic(err)
	}
	os.Exit(pgserver.Main(m))
}

// project is a directory outside the checkout, in which commands run.
type project struct {
	dir string
	env []string
}

func newProject(t *testing.T, dir, bin string) project {
	t.Helper()
	path := []string{bin, filepath.Dir(testkit.Binary(t)), os.Getenv("PATH")}
	return project{dir: dir, env: []string{"PATH=" + strings.Join(path, string(os.PathListSeparator)), "SUREHOOK_SRC=" + testkit.Root(t), "SUREHOOK_KEY="}}
}

// barePython has every dependency, but not the package. pip installs outside the shared environment.
func barePython(t *testing.T) project {
	t.Helper()
	python := testkit.Venv(t, "integrate-python", "testdata/requirements.txt")
	packages := t.TempDir()
	// PIP_NO_BUILD_ISOLATION is inverted: false turns isolation off, which PIP_TARGET would break.
	return newProject(t, t.TempDir(), filepath.Dir(python)).with("PIP_TARGET="+packages, "PYTHONPATH="+packages,
		"PIP_NO_BUILD_ISOLATION=false", "PIP_NO_DEPS=true", "PIP_DISABLE_PIP_VERSION_CHECK=true")
}

// bareNode has every dependency in its parent directory, where npm leaves them alone.
func bareNode(t *testing.T) project {
	t.Helper()
	modules := testkit.NodeModules(t, "integrate-node", "testdata")
	parent := t.TempDir()
	check(t, os.Symlink(modules, filepath.Join(parent, "node_modules")))
	p := newProject(t, filepath.Join(parent, "app"), filepath.Join(modules, ".bin"))
	check(t, os.Mkdir(p.dir, 0o750))
	p.write(t, "package.json", `{"type":"module"}`)
	return p.with("npm_config_audit=false", "npm_config_prefer_offline=true", "npm_config_yes=false")
}

func pythonProject(t *testing.T) project {
	t.Helper()
	p := barePython(t)
	p.run(t, `cp -R "`+installedPackages(t)+`/python/." "$PIP_TARGET"`)
	return p
}

func nodeProject(t *testing.T) project {
	t.Helper()
	p := bareNode(t)
	p.run(t, `cp -R "`+installedPackages(t)+`/node_modules" .`)
	p.copy(t, "../../examples/app-typescript/tsconfig.json")
	return p
}

// installedPackages builds the wheel and the npm archive, and installs them as the manual says.
func installedPackages(t *testing.T) string {
	t.Helper()
	sources := []string{"../../sdk/build.sh", "../../internal/server/console/kit/layout/static/embed.js", "../../docs/sdk.md"}
	for _, pattern := range []string{"python/*.toml", "python/*/*.py", "python/*/*/*.py", "python/*/*/*/*.py", "typescript/*.json", "typescript/*.mjs", "typescript/src/*"} {
		files, err := filepath.Glob("../../sdk/" + pattern)
		check(t, err)
		sources = append(sources, files...)
	}
	return testkit.Cached(t, "integrate-packages", sources, func(dir string) {
		p := barePython(t).with("npm_config_audit=false")
		p.dir = dir
		p.write(t, "package.json", "{}")
		p.run(t, `make -C "$SUREHOOK_SRC" sdk DIST="$PWD/vendor"`)
		p.with("PIP_TARGET="+filepath.Join(dir, "python")).run(t, manual(t, "sdk.md", ".whl"))
	})
}

// with returns the project with more environment variables.
func (p project) with(env ...string) project {
	p.env = slices.Concat(p.env, env)
	return p
}

// using returns the project with a server's URL and admin key.
func (p project) using(node *nodetest.Node) project {
	return p.with("SUREHOOK_URL=http://"+node.Addr, "SUREHOOK_KEY="+nodetest.AdminKey)
}

func (p project) write(t *testing.T, name, content string) {
	t.Helper()
	check(t, os.WriteFile(filepath.Join(p.dir, name), []byte(content), 0o600))
}

// copy adds the files and directories that match the patterns.
func (p project) copy(t *testing.T, patterns ...string) {
	t.Helper()
	project{}.run(t, "cp -R "+strings.Join(patterns, " ")+` "`+p.dir+`"`)
}

func (p project) command(ctx context.Context, script string) *exec.Cmd {
	cmd := exec.CommandContext(ctx, "bash", "-euc", script)
	cmd.Dir = p.dir
	cmd.Env = append(cmd.Environ(), p.env...)
	cmd.WaitDelay = 10 * time.Second // a child of the killed shell may keep the output open
	return cmd
}

// run returns the output of a shell script, which must succeed.
func (p project) run(t *testing.T, script string) string {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), commandTimeout)
	defer cancel()
	out, err := p.command(ctx, script).CombinedOutput()
	if err != nil {
		t.Fatalf("%s: %v\n%s", script, err, out)
	}
	return string(out)
}

// exchange runs a program in testdata that reads jobs.json and writes outcomes.json.
func exchange[Outcome, Job any](t *testing.T, program string, jobs []Job, args ...string) (outcomes []Outcome) {
	t.Helper()
	create, interpreter := nodeProject, "node"
	if filepath.Ext(program) == ".py" {
		create, interpreter = pythonProject, "python"
	}
	p := create(t)
	p.copy(t, "testdata/"+program)
	input, err := json.Marshal(jobs)
	check(t, err)
	p.write(t, "jobs.json", string(input))
	p.run(t, strings.Join(append([]string{interpreter, program}, args...), " "))
	check(t, json.Unmarshal([]byte(readFile(t, filepath.Join(p.dir, "outcomes.json"))), &outcomes))
	if len(outcomes) != len(jobs) {
		t.Fatalf("%s returned %d outcomes, want %d", program, len(outcomes), len(jobs))
	}
	return outcomes
}

// manual returns the first code block of a page that contains a text.
func manual(t *testing.T, page, text string) string {
	t.Helper()
	for _, block := range codeBlock.FindAllStringSubmatch(readFile(t, "../../docs/"+page), -1) {
		if strings.Contains(block[2], text) {
			return block[2]
		}
	}
	t.Fatalf("%s has no code block with %q", page, text)
	return ""
}

// startNode runs the binary. An empty dsn means SQLite.
func startNode(t *testing.T, dsn string, env ...string) *nodetest.Node {
	t.Helper()
	node := nodetest.New(t, dsn)
	node.Env = append(node.Env, env...)
	node.Start()
	return node
}

func readFile(t *testing.T, path string) string {
	t.Helper()
	content, err := os.ReadFile(path)
	check(t, err)
	return string(content)
}

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
