package archtest

import (
	"bytes"
	"encoding/json"
	"errors"
	"io"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/surehook/surehook/internal/testkit"
)

const module = "github.com/surehook/surehook"

// floors is the table of the house: imports point down only, and siblings on a
// floor don't import each other. The empty path is the root package.
var floors = map[string]int{
	"":                           0,
	"signing":                    0,
	"internal/buildinfo":         0,
	"examples/events":            0,
	"profile":                    1,
	"receiver":                   1,
	"internal/move":              1,
	"internal/core":              2,
	"engine/internal/auth":       3,
	"engine/awsprovider":         3,
	"store/internal":             3,
	"client":                     3,
	"store/sqlite":               4,
	"store/postgres":             4,
	"engine/internal/fanout":     5,
	"engine/internal/dispatch":   5,
	"engine/internal/meter":      5,
	"engine":                     6,
	"internal/mail":              7,
	"internal/relay":             7,
	"internal/source":            7,
	"internal/sentinel":          7,
	"internal/service":           8,
	"internal/server/routetable": 8,
	"internal/server/theme":      8,
	"internal/server/typepage":   9,
	"internal/server/httperror":  9,
	"internal/server/eventjson":  9,
	"internal/server/broker":     10,
	"internal/server/inbound":    10,
	"internal/server/api":        10,
	"internal/server/catalog":    10,
	"internal/server/console":    10,
	"internal/server/svix":       10,
	"internal/server/mcp":        10,
	"internal/server/manual":     10,
	"docs":                       11,
	"internal/config":            11,
	"internal/app":               12,
	"internal/cli":               13,
	"cmd/surehook":               14,
}

// exempt packages may import anything of the module, and nothing on a floor
// may import them: they measure, test or show.
var exempt = []string{"bench", "e2e", "internal/testkit", "examples", "deploy", "scripts"}

// pure packages use the standard library and each other alone, so that a
// receiver who imports them gets nothing else.
var pure = []string{"", "signing", "receiver"}

// pkg is what go list tells of a package.
type pkg struct {
	ImportPath, Dir                    string
	GoFiles, TestGoFiles, XTestGoFiles []string
	Imports, TestImports, XTestImports []string
	EmbedFiles                         []string
}

// name is the path within the module.
func (p pkg) name() string { return name(p.ImportPath) }

func name(path string) string {
	return strings.TrimPrefix(strings.TrimPrefix(path, module), "/")
}

// list asks go list once for all tests.
var list = sync.OnceValues(func() ([]pkg, error) {
	cmd := exec.Command("go", "list", "-e", "-json=EmbedFiles,ImportPath,Dir,GoFiles,TestGoFiles,XTestGoFiles,Imports,TestImports,XTestImports", module+"/...")
	var stderr bytes.Buffer
	cmd.Stderr = &stderr
	out, err := cmd.Output()
	if err != nil {
		return nil, errors.Join(err, errors.New(stderr.String()))
	}
	var pkgs []pkg
	for d := json.NewDecoder(bytes.NewReader(out)); ; {
		var p pkg
		if err := d.Decode(&p); errors.Is(err, io.EOF) {
			return pkgs, nil
		} else if err != nil {
			return nil, err
		}
		pkgs = append(pkgs, p)
	}
})

func packages(t *testing.T) []pkg {
	t.Helper()
	testkit.DependOnSources(t)
	pkgs, err := list()
	if err != nil {
		t.Fatal(err)
	}
	if len(pkgs) < 2 {
		t.Fatal("go list found no packages")
	}
	return pkgs
}

func isExempt(name string) bool {
	return slices.ContainsFunc(exempt, func(e string) bool { return name == e || strings.HasPrefix(name, e+"/") })
}

// floor finds the floor of a package: its own, or that of the package above it
// whose part it is.
func floor(name string) (home string, level int, ok bool) {
	for home = name; ; home = filepath.ToSlash(filepath.Dir(home)) {
		if level, ok = floors[home]; ok && (home != "" || name == "") {
			return home, level, true
		}
		if !strings.Contains(home, "/") {
			return "", 0, false
		}
	}
}

// judge says what is wrong with from importing to, both names within the
// module; empty: nothing.
func judge(from, to string) string {
	if isExempt(from) {
		return ""
	}
	if _, listed := floors[to]; isExempt(to) && !listed {
		return "it is for tests and measuring only"
	}
	fromHome, fromFloor, ok := floor(from)
	if !ok {
		return "" // TestEveryPackageHasAFloor tells
	}
	toHome, toFloor, ok := floor(to)
	switch {
	case !ok:
		return ""
	case fromHome == toHome:
		return ""
	case toFloor > fromFloor:
		return "imports point down only"
	case toFloor == fromFloor:
		return "siblings on a floor don't import each other"
	}
	return ""
}

func TestEveryPackageHasAFloor(t *testing.T) {
	for _, p := range packages(t) {
		if _, _, ok := floor(p.name()); !ok && !isExempt(p.name()) {
			t.Errorf("%s stands on no floor: add it to the table, and to the one in the design", p.ImportPath)
		}
	}
}

func TestImportsPointDown(t *testing.T) {
	for _, p := range packages(t) {
		for _, path := range p.Imports {
			if path != module && !strings.HasPrefix(path, module+"/") {
				continue
			}
			if why := judge(p.name(), name(path)); why != "" {
				t.Errorf("%s imports %s: %s", p.ImportPath, path, why)
			}
		}
	}
}

func TestPurePackagesUseTheStandardLibraryAlone(t *testing.T) {
	for _, p := range packages(t) {
		if !slices.Contains(pure, p.name()) {
			continue
		}
		for _, path := range p.Imports {
			if slices.Contains(pure, name(path)) && strings.HasPrefix(path, module) {
				continue
			}
			if first, _, _ := strings.Cut(path, "/"); strings.Contains(first, ".") {
				t.Errorf("%s imports %s", p.ImportPath, path)
			}
		}
	}
}

// The rule itself, held against cases.
func TestJudge(t *testing.T) {
	for _, c := range []struct {
		from, to string
		ok       bool
	}{
		{"engine", "engine/internal/dispatch", true},
		{"engine", "", true},
		{"engine", "internal/server/api", false},
		{"engine/internal/dispatch", "engine/internal/fanout", false},
		{"engine/internal/dispatch", "profile", true},
		{"profile", "internal/core/endpoint/retry", false},
		{"store/sqlite/migrations", "store/sqlite", true},
		{"store/sqlite/migrations", "store/postgres", false},
		{"signing", "", false},
		{"internal/cli", "internal/app", true},
		{"internal/app", "internal/cli", false},
		{"engine", "internal/testkit/receivertest", false},
		{"bench", "internal/cli", true},
		{"examples/receivers/go", "receiver", true},
	} {
		if why := judge(c.from, c.to); (why == "") != c.ok {
			t.Errorf("%s -> %s: %q", c.from, c.to, why)
		}
	}
	for _, n := range []string{"util", "internal/util", "store", "internal"} {
		if _, _, ok := floor(n); ok {
			t.Errorf("%s has a floor", n)
		}
	}
}

func TestPublicPackagesLinkNoBrokerClient(t *testing.T) {
	clients := []string{"github.com/twmb/franz-go", "github.com/rabbitmq/", "github.com/aws/"}
	signer := []string{"github.com/aws/aws-sdk-go-v2/aws", "github.com/aws/aws-sdk-go-v2/aws/signer/v4", "github.com/aws/smithy-go/encoding/httpbinding"}
	const provider = module + "/engine/awsprovider" // programs link it only by importing it themselves
	clients = append(clients, provider)
	for _, p := range packages(t) {
		// Public packages import only from the floors below the event sources.
		if _, level, _ := floor(p.name()); level >= floors["internal/source"] || isExempt(p.name()) {
			continue
		}
		if p.ImportPath == provider {
			continue
		}
		for _, path := range p.Imports {
			if slices.Contains(signer, path) {
				continue
			}
			if slices.ContainsFunc(clients, func(client string) bool { return strings.HasPrefix(path, client) }) {
				t.Errorf("%s imports %s", p.ImportPath, path)
			}
		}
	}
}
