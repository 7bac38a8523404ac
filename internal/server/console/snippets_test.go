package console_test

import (
	"encoding/json"
	"html"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/surehook/surehook/internal/testkit"
	"github.com/surehook/surehook/internal/testkit/receivertest"
)

// Each driver prints the result of verify for the cases on standard input.
const (
	nodeDriver = `
import fs from "node:fs";
for (const c of JSON.parse(fs.readFileSync(0))) console.log(verify(c.Secret, c.Headers, Buffer.from(c.Body)));`
	pythonDriver = `
import json, sys
for c in json.load(sys.stdin): print(json.dumps(verify(c["Secret"], c["Headers"], c["Body"].encode())))`
	goDriver = `
func main() {
	var cases []struct{ Secret, Body string; Headers map[string]string }
	json.NewDecoder(os.Stdin).Decode(&cases)
	for _, c := range cases {
		h := http.Header{}
		for name, value := range c.Headers { h.Set(name, value) }
		println(verify(c.Secret, h, []byte(c.Body)))
	}
}`
)

// codeBlock returns the text of a pre element.
func (b *browser) codeBlock(id string) string {
	b.s.t.Helper()
	m := regexp.MustCompile(`(?s)<pre id="` + id + `"[^>]*>(.*?)</pre>`).FindStringSubmatch(b.last)
	if m == nil {
		b.s.t.Fatalf("no code block %s: %s", id, b.last)
	}
	return html.UnescapeString(m[1])
}

func runIn(t *testing.T, dir, stdin string, command ...string) string {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), command[0], command[1:]...)
	cmd.Dir, cmd.Stdin = dir, strings.NewReader(stdin)
	out, err := cmd.CombinedOutput()
	if err != nil {
		t.Fatalf("%s: %v: %s", command[0], err, out)
	}
	return string(out)
}

func verifyCase(secret any, r receivertest.Request, suffix string) map[string]any {
	headers := map[string]string{}
	for _, line := range r.Header {
		name, value, _ := strings.Cut(line, ": ")
		headers[strings.ToLower(name)] = value
	}
	return map[string]any{"Secret": secret, "Headers": headers, "Body": string(r.Body) + suffix}
}

func TestSnippetsVerifyDeliveriesAndCopiedCommands(t *testing.T) {
	t.Parallel()
	dir, node := t.TempDir(), testkit.Program(t, "node")
	python := testkit.Venv(t, "snippets", "testdata/requirements.txt")
	s := lite(t)
	b := s.portal("acme", "read")
	for _, c := range []struct{ setting, overlap, copied string }{
		{`"profile":"standard"`, "1", "true"}, {`"profile":"pylota"`, "1", "true"}, {`"profile":"purple-wolf"`, "0", "true"}, {`"signature":"v1a"`, "1", "false"},
	} {
		r := receivertest.New(t, nil)
		created := s.rest("POST", "/v1/webhooks", `{"tenant_id":"acme","url":"`+r.URL+`",`+c.setting+`}`)
		id := created["id"].(string)
		s.rest("POST", "/v1/webhooks/"+id+"/rotate-secret", `{"overlap_hours":0}`)
		secret := s.rest("POST", "/v1/webhooks/"+id+"/rotate-secret", `{"overlap_hours":`+c.overlap+`}`)["secret"].(string)
		s.rest("POST", "/v1/webhooks/"+id+"/test", `{"type":"order.paid","data":{"note":"it's <é>\n"}}`)
		b.get("/portal" + s.latestAttempt(id))
		command := b.codeBlock("curl")
		runIn(t, dir, command+"\n"+strings.Replace(command, "$(date +%s)", "$(($(date +%s) - 400))", 1), "env", "no_proxy=*", "WEBHOOK_SECRET="+secret, "sh")
		got := r.Wait(t, 3)
		sent, copied, stale := got[0], got[1], got[2]
		if string(copied.Body) != string(sent.Body) {
			t.Errorf("%s: sent %s, copied %s", c.setting, sent.Body, copied.Body)
		}
		cases, err := json.Marshal([]any{verifyCase(secret, sent, ""), verifyCase(secret, copied, ""), verifyCase(secret, stale, ""),
			verifyCase(secret, sent, " "), verifyCase(created["secret"], sent, ""), verifyCase(secret, receivertest.Request{}, "")})
		if err != nil {
			t.Fatal(err)
		}
		b.get("/portal/endpoints/" + id + "?tab=signing")
		program := "package main\nimport (\"encoding/json\"; \"os\")\n" + b.codeBlock("verify-go") + goDriver
		if err := os.WriteFile(filepath.Join(dir, "main.go"), []byte(program), 0o600); err != nil {
			t.Fatal(err)
		}
		for _, command := range [][]string{{"go", "run", "main.go"}, {python, "-c", b.codeBlock("verify-python") + pythonDriver},
			{node, "--input-type=module", "-e", b.codeBlock("verify-node") + nodeDriver}} {
			if out := runIn(t, dir, string(cases), command...); out != "true\n"+c.copied+"\nfalse\nfalse\nfalse\nfalse\n" {
				t.Errorf("%s, %s: %q", c.setting, command[0], out)
			}
		}
	}
}
