package integrate

import (
	"net/http"
	"net/http/httptest"
	"regexp"
	"testing"

	"github.com/surehook/surehook/internal/testkit/pgserver"
)

var generatorWarning = regexp.MustCompile(`(Warning|Error)\(s\) encountered|⚠`)

func TestPythonPackage(t *testing.T) {
	t.Parallel()
	p := pythonProject(t).using(startNode(t, pgserver.Database(t)))
	p.copy(t, "../../sdk/python/tests")
	p.run(t, "pytest -q tests")
	p.copy(t, "../../sdk/python/{surehook,pyproject.toml}")
	p.with("PYTHONPATH=").run(t, "ruff check; ruff format --check; mypy")
}

func TestPythonPackageInstallsFromGit(t *testing.T) {
	t.Parallel()
	// Surehook's own checkout may have uncommitted changes, or be no repository.
	barePython(t).run(t, `mkdir -p mirror/sdk; cp -R "$SUREHOOK_SRC/sdk/python" mirror/sdk
		git -C mirror init; git -C mirror add .
		git -C mirror -c user.name=test -c user.email=test@example.com -c commit.gpgsign=false commit -m test
		env -u PIP_TARGET -u PIP_NO_BUILD_ISOLATION pip install --target "$PIP_TARGET" "git+file://$PWD/mirror#subdirectory=sdk/python"
		test -e "$PIP_TARGET/surehook/py.typed"
		python -c 'import sys, surehook.testing; assert not {"django", "sqlalchemy"} & sys.modules.keys()'`)
}

// One run of tsc covers the package's tests and the generated client.
func TestTypeScriptPackageAndGeneratedClient(t *testing.T) {
	t.Parallel()
	p := nodeProject(t).using(startNode(t, ""))
	p.copy(t, "../../sdk/typescript/test", "testdata/{tour.ts,env.ts,eslint.config.js}")
	p.run(t, "tsx --test test/*.test.ts")
	tourGeneratedClient(t, p, "openapi-typescript", "tsx tour.ts")
	p.run(t, "tsc --noUncheckedIndexedAccess")
	p.copy(t, "../../sdk/typescript/{src,build.mjs}", "../../examples/app-typescript/*.ts", "testdata/*.ts", "testdata/prisma8")
	p.run(t, "eslint")
}

func TestGeneratedPythonClient(t *testing.T) {
	t.Parallel()
	p := barePython(t)
	p.copy(t, "testdata/tour.py")
	tourGeneratedClient(t, p, "openapi-python-client", "mypy --strict tour.py; python tour.py")
}

func tourGeneratedClient(t *testing.T, p project, generator, tour string) {
	t.Helper()
	receiver := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/fail" {
			w.WriteHeader(http.StatusInternalServerError)
		}
	}))
	t.Cleanup(receiver.Close)
	p = p.using(startNode(t, "")).with("RECEIVER_URL=" + receiver.URL)
	// Both generators report a skipped operation or schema as a warning, and still succeed.
	if out := p.run(t, manual(t, "api.md", generator)); generatorWarning.MatchString(out) {
		t.Fatalf("the generator warns:\n%s", out)
	}
	p.run(t, tour)
}

func TestCatalogTypesFailWrongCalls(t *testing.T) {
	t.Parallel()
	p := nodeProject(t)
	node := startNode(t, "")
	node.Call(http.MethodPut, "/v1/event-types/orders%2Funtyped", `{}`)
	node.Call(http.MethodPut, "/v1/event-types/order.paid", `{"schema":{"type":"object","required":["order"],
		"$defs":{"Line":{"type":"object","properties":{"count":{"type":"integer"}}}},
		"properties":{
			"order":{"type":"string"},
			"at":{"type":["string","null"],"format":"date-time"},
			"state":{"enum":["new","paid"],"default":"new"},
			"lines":{"type":"array","items":{"$ref":"#/$defs/Line"}},
			"tags":{"type":"object","additionalProperties":{"type":"string"}},
			"any":{"type":"object"}}}}`)
	p.using(node).run(t, manual(t, "sdk.md", "openapi-typescript"))
	p.write(t, "events.ts", manual(t, "sdk.md", "declare module"))
	p.write(t, "commonjs.cts", `import { outboxRow } from "surehook";
		// @ts-expect-error a misspelled type
		outboxRow("order.payed", { order: "A-17" }, { tenant: 1 });`)
	p.copy(t, "testdata/catalog-calls.ts")
	p.run(t, "tsc --skipLibCheck false --skipDefaultLibCheck --types null")
}
