package main

import (
	"context"
	"errors"
	"io"
	"regexp"
	"strings"
	"testing"

	"github.com/surehook/surehook/bench/traffic"
)

// runLine runs a command line whose context has ended, so that no mistake starts a benchmark.
func runLine(t *testing.T, line string) (code int, stdout, stderr string) {
	t.Helper()
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	var out, errs strings.Builder
	code = run(ctx, strings.Fields(line), &out, &errs)
	return code, out.String(), errs.String()
}

func TestHelp(t *testing.T) {
	for line, want := range map[string]string{
		"":                    "[flags]\n\n  headline ",
		"--help":              "[flags]\n\n  headline ",
		"help soak":           "Usage: go run ./bench soak [flags]",
		"traffic --help":      "\n  shared-origin  ",
		"compare HEAD --help": "--pairs NUMBER",
	} {
		code, stdout, _ := runLine(t, line)
		if code != 0 || !strings.Contains(stdout, want) {
			t.Errorf("%q: got code %d and:\n%s\nwant code 0 and %q", line, code, stdout, want)
		}
	}
}

func TestEveryCommandHasHelpAndAValidExample(t *testing.T) {
	for _, c := range commands {
		_, help, _ := runLine(t, c.name+" --help")
		for _, want := range []string{"Measures|Compares|Runs", "takes about", "Example:", "Flags:\n  --"} {
			if !regexp.MustCompile(want).MatchString(help) {
				t.Errorf("want %q in the help of %s:\n%s", want, c.name, help)
			}
		}
		if _, err := c.parse(strings.Fields(c.example), io.Discard); err != nil {
			t.Errorf("the example of %s is refused: %v", c.name, err)
		}
	}
}

func TestFlagsMayComeBetweenArguments(t *testing.T) {
	call, err := parse(strings.Fields("traffic --runs 9 flood --json burst --http2"), io.Discard)
	if err != nil {
		t.Fatal(err)
	}
	if !call.json {
		t.Error("--json was ignored")
	}
}

func TestBadInputIsExplained(t *testing.T) {
	for line, want := range map[string]string{
		"speed":                             `unknown command "speed"`,
		"help speed":                        `unknown command "speed"`,
		"--traffic":                         "start with a command, not with the flag --traffic",
		"headline flood":                    `unexpected argument "flood"`,
		"headline --against HEAD":           "not defined: -against",
		"traffic fleet --runs 2 typo":       `unknown scenario "typo"`,
		"traffic --store mysql":             `unknown store "mysql"`,
		"traffic --store sqlite,sqlite":     "the store sqlite is named twice",
		"traffic --store=":                  `unknown store ""`,
		"traffic --runs 0":                  "--runs must be from 1 to 100",
		"traffic --runs 101":                "--runs must be from 1 to 100",
		"traffic --workers -1":              "--workers must be from 1 to",
		"traffic --rate 9000000000":         "--rate must be from 1 to",
		"traffic --against":                 "needs an argument",
		"traffic --against --json":          "--against needs a commit",
		"aged --http2":                      "See 'go run ./bench aged --help'",
		"aged --tenants 0":                  "--tenants must be above 0",
		"abuse --routes (":                  "--routes: error parsing",
		"batch flood":                       `unknown scenario "flood"`,
		"compare":                           "name the commit",
		"compare HEAD main":                 `unexpected argument "main"`,
		"retention sqlite":                  `unexpected argument "sqlite"`,
		"retention --json":                  "not defined: -json",
		"retention --store sqlite,postgres": "choose sqlite or postgres",
		"retention --days 2":                "--days must be from 3 to 50",
		"retention --rate 0":                "--rate must be from 1 to",
		"retention --ids uuid":              `unknown --ids "uuid"`,
		"soak --duration 1m":                "--duration must be from 3m",
	} {
		code, stdout, stderr := runLine(t, line)
		if code != exitUsage || stdout != "" || !strings.Contains(stderr, want) {
			t.Errorf("%s: got code %d and %q, want code %d and the error %q", line, code, stdout+stderr, exitUsage, want)
		}
	}
}

func TestFinishedResultsArePrintedAfterAnErrorOrASignal(t *testing.T) {
	interrupted, cancel := context.WithCancel(t.Context())
	cancel()
	call := invocation{json: true, job: job{run: func(context.Context, io.Writer, io.Writer) (report, error) {
		return traffic.Report{Results: []traffic.Result{{Scenario: "burst"}}}, errors.New("the next scenario failed")
	}}}
	for want, ctx := range map[int]context.Context{exitFailed: t.Context(), exitInterrupted: interrupted} {
		var stdout strings.Builder
		code := call.execute(ctx, &stdout, io.Discard)
		if code != want || !strings.Contains(stdout.String(), `"scenario":"burst"`) {
			t.Errorf("got code %d and %q, want code %d and the finished scenario", code, &stdout, want)
		}
	}
}
