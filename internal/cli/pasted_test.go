package cli_test

import (
	"bytes"
	"os"
	"strings"
	"testing"

	"github.com/surehook/surehook/internal/app"
	"github.com/surehook/surehook/internal/cli"
	"github.com/surehook/surehook/internal/testkit/apptest"
)

func TestPastedValuesAndWindowsFiles(t *testing.T) {
	a, stop, err := startServer(t.TempDir(), nil, apptest.Seeded(t, app.Options{}))
	if err != nil {
		t.Fatal(err)
	}
	defer stop()
	t.Chdir(t.TempDir())
	base := "http://" + a.Addr.String()
	expect := func(want, stdin string, args ...string) string {
		t.Helper()
		var out bytes.Buffer
		cli.Main(t.Context(), cli.Env{Args: args, Environ: []string{"SUREHOOK_URL=" + base + "/ \r", "SUREHOOK_KEY=\u200b" + a.AdminKey + "\r"}, Stdin: strings.NewReader(stdin), Stdout: &out, Stderr: &out})
		if !strings.Contains(out.String(), want) {
			t.Errorf("%q: want %q in %q", args, want, &out)
		}
		return out.String()
	}
	for _, encode := range []func(string) string{
		func(s string) string { return "\ufeff" + s },
		func(s string) string { return "\xff\xfe" + strings.Join(strings.Split(s, ""), "\x00") + "\x00" },
	} {
		if err := os.WriteFile("secret", []byte(encode("whsec_"+strings.Repeat("A", 32)+"\r\n  \r\n")), 0o600); err != nil {
			t.Fatal(err)
		}
		expect("1 accepted", encode(`{"type":"a.b","data":1.0}`), "events", "publish", "--lines", "-")
		expect("accepted", encode("{}\r\n"), "events", "publish", "--type", "a.b", "--occurred-at", "2020-01-02 10:00:00+0000")
		headers := expect("v1,", "{}", "sign", "--id", "x", "--secret-file", "secret")
		expect("the signature matches", encode(headers+"\n{}"), "verify", "--secret-file", "secret")
		expect("used byte for byte", encode("{}"), "sign", "--id", "x", "--secret-file", "secret")
	}
	for _, path := range []string{"/console/", "/console/events?x=1", "/v1", "/docs"} {
		expect("--server to "+base+"\n", "", "events", "list", "--server", base+path)
		expect("--server to "+base+"\n", "", "keys", "revoke", "x", "--server", base+path)
	}
	expect("a.b, c.d, e.f\n", "", "endpoints", "create", "--platform", "--pull", "--type", "a.b , c.d\r\ne.f")
	expect("a.b", "", "events", "list", "--tenant", "")
	expect("argument 1 is empty", "", "events", "erase", "", "--tenant", "a", "--yes")
	expect("nothing was changed\n", "", "endpoints", "create", "http://127.0.0.1:1/a#b")
	expect("name     Acme\n         Globex\n", "", "tenants", "put", "a", "--name", "Acme\nGlobex")
	expect(`Acme\nGlobex`, "", "tenants", "list")
}
