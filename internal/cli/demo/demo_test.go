package demo_test

import (
	"context"
	"encoding/json"
	"io"
	"net/http"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/surehook/surehook/internal/cli"
	"github.com/surehook/surehook/internal/cli/demo"
	"github.com/surehook/surehook/internal/cli/kit"
	"github.com/surehook/surehook/internal/testkit"
	"github.com/surehook/surehook/internal/testkit/clitest"
)

func TestDemo(t *testing.T) {
	testkit.Slow(t)
	testkit.SkipUnderRace(t, "the demo has deadlines in real time")
	start := time.Now()
	code, out, errs := clitest.Run(t, []string{"TMPDIR=" + t.TempDir()}, "", "demo")
	if code != 0 {
		t.Fatalf("exit code %d\n%s%s", code, out, errs)
	}
	if took := time.Since(start); testkit.Full() && took > 30*time.Second {
		t.Errorf("took %v", took)
	}
	for _, want := range []string{"events    241 of 33 types", "ENDPOINT", "SIGNATURE FAILURES", "OK  241 events accepted, 241 accounted for, 0 lost",
		"received every event unchanged"} {
		if !strings.Contains(out, want) {
			t.Errorf("misses %q in\n%s", want, out)
		}
	}
	if !strings.Contains(errs, "published 241 of 241") {
		t.Errorf("no progress: %s", errs)
	}
	if !strings.Contains(errs, "surehook events publish --tenant") {
		t.Errorf("want the next steps on standard error, got: %s", errs)
	}
	if s := out + errs; strings.Contains(s, "shk_") || strings.Contains(s, "whsec_") {
		t.Error("prints a secret without --keep")
	}
}

func TestDemoTakesEventsOfOnesOwn(t *testing.T) {
	testkit.Slow(t)
	lines := `{"any":"thing", "n": 1e400}` + "\n\n" + `{"type":"order.paid","data":[1,2 , 3]}` + "\n\"text\"\n"
	code, out, errs := clitest.Run(t, nil, lines, "demo", "--json", "--events", "-")
	if code != 0 || errs != "" {
		t.Fatalf("exit code %d\n%s%s", code, out, errs)
	}
	var r struct {
		Events    int
		OK        bool
		Endpoints []demo.Row
	}
	if err := json.Unmarshal([]byte(out), &r); err != nil || !r.OK || r.Events != 3 || len(r.Endpoints) != 4 || r.Endpoints[0].Delivered != 4 {
		t.Errorf("%v: %s", err, out)
	}
	if code, _, errs := clitest.Run(t, nil, "nonsense\n", "demo", "--events", "-"); code != kit.ExitUsage || !strings.Contains(errs, "standard input line 1") {
		t.Error(code, errs)
	}
	if code, _, errs := clitest.Run(t, nil, "", "demo", "--events", "-"); code != kit.ExitUsage || !strings.Contains(errs, "no events") {
		t.Error(code, errs)
	}
}

// With --keep, the demo serves its console until it is interrupted.
func TestDemoKeeps(t *testing.T) {
	testkit.Slow(t)
	ctx, interrupt := context.WithCancel(t.Context())
	defer interrupt()
	var out clitest.Journal
	ended := make(chan int, 1)
	go func() {
		ended <- cli.Main(ctx, cli.Env{Args: []string{"demo", "--keep", "--json", "--events", "-"}, Stdin: strings.NewReader("1"), Stdout: &out, Stderr: io.Discard})
	}()
	out.Wait(t, `"console"`, 0)
	address := regexp.MustCompile(`"console": *"([^"]+)"`).FindStringSubmatch(out.String())
	res, err := http.Get(address[1])
	if err != nil {
		t.Fatal(err)
	}
	defer res.Body.Close()
	if page, err := io.ReadAll(res.Body); err != nil || !strings.Contains(string(page), "Sign in") {
		t.Errorf("%v: %s", err, page)
	}
	interrupt()
	if code := <-ended; code != 0 {
		t.Errorf("exit code %d", code)
	}
}
