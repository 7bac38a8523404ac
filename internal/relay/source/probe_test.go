package source

import (
	"strings"
	"testing"

	"github.com/surehook/surehook/internal/relay/config"
	"github.com/surehook/surehook/internal/testkit/containerlog"
)

func TestAForgeableFormatIsReportedOnceWhereverItStarts(t *testing.T) {
	const startup = "2026-05-25T17:30:02Z INF Starting provider duration=5ms"
	formats := map[string]func(string) string{
		"bare":   func(line string) string { return line + "\n" },
		"docker": func(line string) string { return containerlog.Docker("stdout", line, true) },
		"cri":    func(line string) string { return containerlog.CRI("stdout", line, true) },
	}
	for line, want := range map[string]int{
		`203.0.113.7 - - [25/May/2026:17:30:02 +0000] "GET / HTTP/1.1" 200 2 "-" "-" 1 "r@file" "-" 0ms`: 1,
		`- - - [-] "- - -" - - "-" "-" - "-" "-" 0ms`:                                                    1,
		"\x1b[90m2026-05-25T17:30:02Z\x1b[0m DBG \x1b[1madd_prefix.go:50\x1b[0m > URL.Path is now /":     1,
		`{"level":"debug","message":"DBG took 5ms"}`:                                                     0,
		`{"RequestMethod":"GET","level":"info"}`:                                                         0,
	} {
		for name, format := range formats {
			log := strings.Repeat(format(startup), 100) + strings.Repeat(format(line), 20_000)
			src := Open(config.Source{Type: config.Stdin}, Options{Stdin: strings.NewReader(log)})
			got := 0
			for {
				batch, err := src.Next(t.Context())
				if err != nil {
					break
				}
				if batch.Forgeable {
					got++
				}
			}
			if got != want {
				t.Errorf("%s, %q: %d reports, want %d", name, line, got, want)
			}
		}
	}
}
