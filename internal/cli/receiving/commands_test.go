package receiving_test

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/surehook/surehook/internal/cli"
	"github.com/surehook/surehook/internal/cli/kit"
	"github.com/surehook/surehook/internal/cli/receiving"
)

// The command lists the failed cases with their risks, and exits with 1.
func TestConformanceCommand(t *testing.T) {
	bad := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) { _, _ = io.Copy(io.Discard, r.Body) }))
	defer bad.Close()
	good := receiving.StartVerifying(t)
	for _, c := range []struct {
		args []string
		code int
		want []string
	}{
		{[]string{"conformance", good, "--secret", receiving.ListenSecret}, kit.ExitOK, []string{"pass     plain", "skipped  rotation", " 0 failed"}},
		{[]string{"conformance", good, "--secret", receiving.ListenSecret, "--json"}, kit.ExitOK, []string{`"failed":0`}},
		{[]string{"conformance", bad.URL, "--secret", receiving.ListenSecret}, kit.ExitFailed, []string{"FAIL     tampered", "risk: anyone can forge events"}},
		{[]string{"conformance", bad.URL, "--secret", receiving.ListenSecret, "--json"}, kit.ExitFailed, []string{`"pass":false`, `"risk":"anyone`}},
		{[]string{"conformance", good, "--secret", receiving.ListenSecret, "--retired-secret-file", "/nowhere"}, kit.ExitUsage, []string{"--retired-secret-file"}},
		{[]string{"conformance", good, "--secret", receiving.ListenSecret, "--effects", "echo 7"}, kit.ExitFailed, []string{"effect count 0, expected 1"}},
		{[]string{"conformance", good, "--secret", receiving.ListenSecret, "--effects", "echo x"}, kit.ExitUsage, []string{"must print one number"}},
		{[]string{"conformance", good, "--secret", receiving.ListenSecret, "--profile", "pigeon"}, kit.ExitUsage, []string{"unknown profile"}},
		{[]string{"conformance", "http://127.0.0.1:1", "--secret", receiving.ListenSecret}, kit.ExitUnavailable, []string{"cannot be reached"}},
	} {
		var out, errs bytes.Buffer
		code := cli.Main(t.Context(), cli.Env{Args: c.args, Stdout: &out, Stderr: &errs})
		for _, want := range c.want {
			if !strings.Contains(out.String()+errs.String(), want) {
				t.Errorf("%v: %q isn't in\n%s%s", c.args, want, &out, &errs)
			}
		}
		if code != c.code || strings.Contains(out.String()+errs.String(), "MfKQ") {
			t.Errorf("%v: %d\n%s", c.args, code, &errs)
		}
		if c.args[len(c.args)-1] == "--json" && !json.Valid(out.Bytes()) {
			t.Errorf("%s", &out)
		}
	}
}

func TestListenRefusesItsFlags(t *testing.T) {
	for name, args := range map[string][]string{
		"--status":   {"--status", "99"},
		"--fail":     {"--fail", "200:1"},
		"--delay":    {"--delay", "-1s"},
		"--forward":  {"--forward", "localhost:3000"},
		"--replay":   {"--replay", "/nowhere"},
		"sign-again": {"--sign-again"},
		"scheme":     {"--scheme", "pigeon", "--secret", "x"},
		"secret":     {"--secret", "whsec_!"},
	} {
		var errs bytes.Buffer
		if code := cli.Main(t.Context(), cli.Env{Args: append([]string{"listen", "--addr", "127.0.0.1:0"}, args...), Stdout: io.Discard, Stderr: &errs}); code != kit.ExitUsage || !strings.Contains(errs.String(), name) {
			t.Error(fmt.Sprint(name, ": ", code, " ", errs.String()))
		}
	}
}

func TestVerifyBatchesAndForms(t *testing.T) {
	run := func(stdin string, args ...string) (string, int) {
		var out bytes.Buffer
		code := cli.Main(t.Context(), cli.Env{Args: append(args, "--secret", receiving.ListenSecret), Stdin: strings.NewReader(stdin), Stdout: &out, Stderr: &out})
		return out.String(), code
	}
	batch := receiving.BatchOf("e1", "e2")
	const size = "Surehook-Batch-Size: 2\n"
	for _, c := range []struct {
		signed, header, id, body, want string
		code                           int
	}{
		{batch, size, "batch_1", batch, "event 2 of 2  e2", kit.ExitOK},
		{batch, "", "batch_1", batch, "Surehook-Batch-Size is missing", kit.ExitOK},
		{batch, size, "batch_1", `{"id":"e1"}`, "the signature covers the whole array", kit.ExitRefused},
		{batch, size, "e1", batch, "with its own webhook-id", kit.ExitRefused},
		{`[1,2]`, size, "batch_1", `[1,2]`, "element 1: not a JSON object", kit.ExitRefused},
		{"a=x+y&b=%2B", "", "batch_1", "b=%2b&a=x%20y", "the form was parsed and encoded again", kit.ExitRefused},
	} {
		headers, _ := run(c.signed, "sign", "--id", "batch_1")
		out, code := run("PATCH /hook\n"+c.header+strings.Replace(headers, "batch_1", c.id, 1)+"\n"+c.body, "verify", "-")
		receiving.WantOutput(t, out, c.want)
		if code != c.code || code == kit.ExitOK && strings.Contains(out, "rejected") || strings.Contains(out, "--tolerance") {
			t.Errorf("exit code %d, want %d:\n%s", code, c.code, out)
		}
	}
}
