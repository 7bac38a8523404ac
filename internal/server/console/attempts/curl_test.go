package attempts

import (
	"os"
	"os/exec"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/wire"
	"github.com/surehook/surehook/internal/core/wire/profiles"
	"github.com/surehook/surehook/internal/server/console/display"
	"github.com/surehook/surehook/internal/service/history"
	"github.com/surehook/surehook/internal/testkit"
	"github.com/surehook/surehook/internal/testkit/receivertest"
	"github.com/surehook/surehook/signing"
)

func TestCurlCommandSendsAnyRequestVerbatim(t *testing.T) {
	t.Parallel()
	testkit.Program(t, "curl")
	testkit.Program(t, "openssl")
	const secret = "whsec_AAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAKCg==" // NUL bytes and trailing newlines
	const hostile = "'\"; touch a; $(touch b) `touch c` \\c \\0101 %s !! * ~ $HOME '\\''"
	const path = "/a/../{b,c}/[1-3]/'$(id)';*?x=`id`&y=[hidden]"
	key, err := signing.ParseSecret(secret)
	if err != nil {
		t.Fatal(err)
	}
	var everyByte []byte
	for c := range 256 {
		everyByte = append(everyByte, byte(c), '7')
	}
	headers := []history.Header{{Name: "webhook-id", Value: hostile}, {Name: "X-'`$&|*", Value: "@file"}, {Name: "X-Text", Value: "é\t" + hostile}}
	recipe := wire.NewBuilder(&surehook.Endpoint{}, new(profiles.New("standard", nil)), "").Recipe(&wire.Request{ID: hostile})
	for _, shell := range []string{"sh", "bash"} {
		for _, body := range []string{"", "@file", "-n", hostile, "a\r\n)\n}\n\n", "é\u202e😀", string(everyByte), strings.Repeat(hostile, 8000)} {
			r := receivertest.New(t, nil)
			command := curlCommand(requestMessage(&history.AttemptRequest{Method: "POST", URL: r.URL + path, Body: body, Recipe: recipe,
				Headers: slices.Concat(headers, []history.Header{{Name: "X-Empty", Value: ""}, {Name: "Webhook-Timestamp", Value: "1"}, {Name: "Webhook-Signature", Value: "[hidden]"}})}), display.Endpoint{Signature: "v1"}).Text
			for line := range strings.SplitSeq(command, "\n") {
				if len(line) >= 1024 || strings.ContainsFunc(line, func(r rune) bool { return r < ' ' || r > '~' }) {
					t.Fatalf("unsafe to paste: %q", line)
				}
			}
			cmd := exec.CommandContext(t.Context(), testkit.Program(t, shell))
			cmd.Stdin, cmd.Dir, cmd.Env = strings.NewReader(command), t.TempDir(), []string{"PATH=" + os.Getenv("PATH"), "WEBHOOK_SECRET=" + secret}
			if out, err := cmd.CombinedOutput(); err != nil || len(r.Requests()) != 1 {
				t.Fatalf("%s, %.40q: %d requests, %v: %s", shell, body, len(r.Requests()), err, out)
			}
			got := r.Requests()[0]
			if string(got.Body) != body || got.Line != "POST "+path+" HTTP/1.1" || !slices.Contains(got.Header, "X-Empty:") {
				t.Errorf("%s, %.40q: got %s %q %.40q", shell, body, got.Line, got.Header, got.Body)
			}
			for _, h := range headers {
				if got.Get(h.Name) != h.Value {
					t.Errorf("%s: %s is %q", shell, h.Name, got.Get(h.Name))
				}
			}
			if err := signing.Verify([]signing.Key{key}, got.Get("webhook-signature"), got.ID(), got.Get("webhook-timestamp"), got.Body, time.Now(), time.Minute); err != nil {
				t.Errorf("%s, %.40q: %v", shell, body, err)
			}
			if created, err := os.ReadDir(cmd.Dir); err != nil || len(created) > 0 {
				t.Errorf("%s ran injected commands: %v, %v", shell, created, err)
			}
		}
	}
}
