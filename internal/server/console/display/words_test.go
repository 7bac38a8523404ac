package display

import (
	"os"
	"regexp"
	"strings"
	"testing"

	"github.com/surehook/surehook/internal/service/history"
)

// Every code of an outcome, and every reason for which an endpoint is disabled, is
// said in plain words.
func TestEveryCodeHasWords(t *testing.T) {
	for file, x := range map[string]struct {
		is    string
		words glossary
	}{"outcome.go": {`Code = "([a-z0-9_]+)"`, codes}, "surehook.go": {`Reason\w+ += "([a-z_]+)"`, DisabledBecause}} {
		text, err := os.ReadFile("../../../../" + file)
		if err != nil {
			t.Fatal(err)
		}
		found := regexp.MustCompile(x.is).FindAllSubmatch(text, -1)
		if len(found) < 5 {
			t.Errorf("%s has %d codes", file, len(found))
		}
		for _, m := range found {
			if w := x.words[string(m[1])]; w.What == "" || w.Then == "" {
				t.Errorf("%s has no words", m[1])
			}
		}
	}
	for text, want := range map[string]string{"delivered_rejected: status_410: HTTP 410": "The receiver asked to stop deliveries (410 Gone)", "sentinel_expired": "The sentinel expired before the event was sent.", "else": "else"} {
		if got := codes.why(text); got != want {
			t.Errorf("%s: %s", text, got)
		}
	}
}

// Who waited for an answer in vain isn't told of a first byte.
func TestPhasesOfASilentReceiver(t *testing.T) {
	for status, want := range map[int]string{0: "no response after 2.0 s", 200: "first byte 2.0 s"} {
		each := Attempt{HTTPStatus: status, Phases: history.Phases{WaitMS: 2000}}.Spent().Each()
		if len(each) != 1 || each[0].Said() != want {
			t.Errorf("%d: %+v", status, each)
		}
	}
}

func TestAdviceForARejectedRequestFitsItsStatus(t *testing.T) {
	for status, want := range map[int]string{404: "URL", 413: "size limit", 401: "signing secret"} {
		if got := codes.testAdvice("status_4xx", status); !strings.Contains(got, want) {
			t.Errorf("the advice for %d is %q, want it to mention %q", status, got, want)
		}
	}
}
