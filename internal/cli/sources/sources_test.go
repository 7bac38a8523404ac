package sources_test

import (
	"errors"
	"fmt"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/surehook/surehook/engine"
	"github.com/surehook/surehook/internal/cli/kit"
	"github.com/surehook/surehook/internal/server/api"
	"github.com/surehook/surehook/internal/source"
	"github.com/surehook/surehook/internal/testkit/clitest"
	"github.com/surehook/surehook/internal/testkit/enginetest"
)

func TestSourcesCommands(t *testing.T) {
	e := enginetest.Start(t, engine.Options{})
	if _, _, err := api.EnsureAdminKey(t.Context(), e, clitest.AdminKey); err != nil {
		t.Fatal(err)
	}
	tracker := enginetest.Sources(t, e, "\x1b[2J\n"+strings.Repeat("x", 100))
	status := tracker.Statuses()["orders"]
	status.Set(source.Disconnected, errors.New("connection refused"))
	status.SetLag(4200)
	server := httptest.NewServer(api.New(api.Options{Engine: e, Sources: tracker}))
	defer server.Close()
	env := []string{"SUREHOOK_URL=" + server.URL, "SUREHOOK_KEY=" + clitest.AdminKey}
	for command, wants := range map[string][]string{
		"list":                   {"orders", "disconnected", "4200", "connection refused"},
		"refusals orders":        {"orders/0/7", "is not valid JSON", "105", `[2J\nxx`, "x…"},
		"refusals orders --json": {`\u001b[2J\n` + strings.Repeat("x", 100)},
	} {
		code, out, errs := clitest.Run(t, env, "", strings.Fields("sources "+command)...)
		for _, want := range wants {
			if code != kit.ExitOK || !strings.Contains(out, want) || strings.Contains(out, "\x1b") {
				t.Errorf("%s: exit %d, want %q in\n%s%s", command, code, want, out, errs)
			}
		}
	}
	testPreviewAndReprocess(t, env)
	if code, _, errs := clitest.Run(t, env, "", "sources", "refusals", "absent"); code != kit.ExitNotFound {
		t.Errorf("an unknown source: exit %d, %s", code, errs)
	}
}

func TestRefusalsAreDiscardedByAnyNumberOfIDs(t *testing.T) {
	e := enginetest.Start(t, engine.Options{})
	if _, _, err := api.EnsureAdminKey(t.Context(), e, clitest.AdminKey); err != nil {
		t.Fatal(err)
	}
	tracker := enginetest.Sources(t, e, "first", "second")
	server := httptest.NewServer(api.New(api.Options{Engine: e, Sources: tracker}))
	defer server.Close()
	ids, err := tracker.RefusalIDs(t.Context(), "orders")
	if err != nil {
		t.Fatal(err)
	}
	args := []string{"sources", "discard", "orders", "--refusal", ids[0]}
	for i := range 1000 {
		args = append(args, fmt.Sprint("--refusal=absent", i))
	}
	code, out, errs := clitest.Run(t, []string{"SUREHOOK_URL=" + server.URL, "SUREHOOK_KEY=" + clitest.AdminKey}, "", args...)
	if code != kit.ExitNotFound || out != "1 discarded\n" || !strings.Contains(errs, "absent999: is not a refused message") {
		t.Errorf("exit %d with %q and %.200q, want one discarded, and the others named", code, out, errs)
	}
}

func TestSourcesRetire(t *testing.T) {
	e := enginetest.Start(t, engine.Options{})
	if _, _, err := api.EnsureAdminKey(t.Context(), e, clitest.AdminKey); err != nil {
		t.Fatal(err)
	}
	enginetest.StoppedOutbox(t, e, "shop")
	server := httptest.NewServer(api.New(api.Options{Engine: e, Sources: enginetest.Sources(t, e)}))
	defer server.Close()
	env := []string{"SUREHOOK_URL=" + server.URL, "SUREHOOK_KEY=" + clitest.AdminKey}
	for _, c := range [][2]string{{"shop", "retired"}, {"shop", "no such source"}, {"orders", "this node runs the source"}} {
		name, want := c[0], c[1]
		code, out, errs := clitest.Run(t, env, "", "sources", "retire", name)
		if (code == kit.ExitOK) != (want == "retired") || !strings.Contains(out+errs, want) {
			t.Errorf("%s: exit %d, want %q in\n%s%s", name, code, want, out, errs)
		}
	}
}

func TestSourcesTakeOver(t *testing.T) {
	e := enginetest.Start(t, engine.Options{})
	if _, _, err := api.EnsureAdminKey(t.Context(), e, clitest.AdminKey); err != nil {
		t.Fatal(err)
	}
	server := httptest.NewServer(api.New(api.Options{Engine: e, Sources: enginetest.SourcesWithOutbox(t, e)}))
	defer server.Close()
	env := []string{"SUREHOOK_URL=" + server.URL, "SUREHOOK_KEY=" + clitest.AdminKey}
	for name, want := range map[string]string{"table": "taken over", "orders": "only an outbox source", "absent": "no such source"} {
		code, out, errs := clitest.Run(t, env, "", "sources", "take-over", name)
		if (code == kit.ExitOK) != (name == "table") || !strings.Contains(out+errs, want) {
			t.Errorf("%s: exit %d, want %q in\n%s%s", name, code, want, out, errs)
		}
	}
}

func testPreviewAndReprocess(t *testing.T, env []string) {
	const transform = `{"type":headers["a:b"],"owner":key,"data":body}`
	for _, c := range []struct {
		args, stdin string
		code        int
		want        string
	}{
		{"preview --body - --message-key k7 --header a:b:_x --transform " + transform, "\x00\x00\x00\x00\x07[9007199254740993]", kit.ExitOK, "9007199254740993"},
		{`preview orders --body {"type":"a","data":1}`, "", kit.ExitOK, "acme"},
		{"preview --body - --transform body", "", kit.ExitOK, "skipped"},
		{"preview --body= --message-key= --transform body", "", kit.ExitOK, "skipped"},
		{"preview orders --body -", "\x00\x00\x00\x00\x02\x0e\x08paid", kit.ExitFailed, "Avro"},
		{"preview --body 1 --transform body.", "", kit.ExitUsage, "line 1, column"},
		{"preview --body - --transform -", "", kit.ExitUsage, "only one of"},
		{"preview orders", "", kit.ExitUsage, "--body or --refusal"},
		{"preview orders --refusal absent", "", kit.ExitNotFound, "no refusal"},
		{"reprocess orders", "", kit.ExitFailed, "not kept whole"},
		{"discard orders", "", kit.ExitUsage, "--refusal or --all"},
		{"discard orders --refusal absent", "", kit.ExitNotFound, "no refusal"},
		{"discard orders --all", "", kit.ExitOK, "1 discarded"},
	} {
		args := strings.Fields("sources " + c.args)
		for i := range args {
			args[i] = strings.ReplaceAll(args[i], "_", " ")
		}
		if code, out, errs := clitest.Run(t, env, c.stdin, args...); code != c.code || !strings.Contains(out+errs, c.want) {
			t.Errorf("%s: exit %d, want %q in\n%s%s", c.args, code, c.want, out, errs)
		}
	}
}

func TestServeRefusesABadSourcesFile(t *testing.T) {
	dir := t.TempDir()
	path := filepath.Join(dir, "sources.yaml")
	if err := os.WriteFile(path, []byte("sources:\n  - {name: pay, type: webhook, provider: stripe, secret: whsec_inline}\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	code, _, errs := clitest.Run(t, nil, "", "serve", "--listen", "127.0.0.1:0", "--data", dir, "--sources", path)
	if code != kit.ExitUsage || !strings.Contains(errs, "line 2: sources[0].secret: cannot be written") || strings.Contains(errs, "whsec_inline") {
		t.Errorf("exit %d: %s", code, errs)
	}
}
