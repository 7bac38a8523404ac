package integrate

import (
	"fmt"
	"strings"
	"testing"

	"github.com/surehook/surehook/internal/testkit"
)

func TestTheCIRecipeFailsForAnEventThatTheCatalogRefuses(t *testing.T) {
	t.Parallel()
	// The recipe's server must ignore the settings of the application's own.
	p := pythonProject(t).with("SUREHOOK_DATABASE=invalid", "SUREHOOK_OUTBOX=invalid")
	p.write(t, "surehook.yaml", `event_types:
  - {name: order.paid, validate: true, schema: {type: object, required: [order]}}
`)
	p.write(t, "record.py", manual(t, "sdk.md", "def record"))
	for data, want := range map[string]string{`{"order": "a\n\\ é"}`: "exit code 0", `{"total": 17}`: "exit code 1"} {
		p.write(t, "check.sh", strings.ReplaceAll(manual(t, "sdk.md", "surehook apply"), "127.0.0.1:8089", testkit.FreeAddr(t)))
		p.write(t, "app_test.py", fmt.Sprintf(`import sqlalchemy as sa
from record import record
from surehook.sqlalchemy import enqueue, enqueued, outbox_table

with sa.create_engine("sqlite://").connect() as db:
    outbox_table(sa.MetaData()).create(db)
    enqueue(db, "order.paid", %s, tenant=1)
    record(enqueued(db))
`, data))
		out := p.run(t, `rm -f events.jsonl; python app_test.py; sh check.sh && echo "exit code 0" || echo "exit code $?"`)
		if !strings.Contains(out, want) {
			t.Errorf("for the data %s, want %s:\n%s", data, want, out)
		}
		if want == "exit code 1" && !strings.Contains(out, "required") {
			t.Errorf("the output does not say that a field is required:\n%s", out)
		}
	}
}

func TestNpmPackBuildsAWorkingPackage(t *testing.T) {
	t.Parallel()
	bareNode(t).run(t, `static=internal/server/console/kit/layout/static
		mkdir -p clone/sdk/typescript "clone/$static"
		cp "$SUREHOOK_SRC/$static/embed.js" "clone/$static"
		cp -R "$SUREHOOK_SRC"/sdk/typescript/{*.json,*.mjs,src} clone/sdk/typescript
		(cd clone/sdk/typescript; npm ci && npm pack)
		npm install ./clone/sdk/typescript/surehook-*.tgz
		node -e 'for (const name of Object.keys(require("surehook/package.json").exports)) require("surehook" + name.slice(1))'`)
}

func TestTheReactExampleCompiles(t *testing.T) {
	t.Parallel()
	p := nodeProject(t)
	p.write(t, "portal.ts", `import { useEffect, useRef } from "react";
		import { mountPortal } from "surehook/portal";
		declare const getUrl: () => Promise<string>;
		`+manual(t, "portal.md", "useEffect"))
	p.run(t, "tsc")
}
