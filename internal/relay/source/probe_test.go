package source

import (
	"strings"
	"testing"
	"time"

	"github.com/surehook/surehook/internal/relay/config"
	"github.com/surehook/surehook/internal/testkit/containerlog"
)

const commonAccessLine = `203.0.113.7 - - [25/May/2026:17:30:02 +0000] "GET / HTTP/1.1" 200 2 "-" "-" 1 "r@file" "-" 0ms`

func TestOneForgeableLineMarksItsBatchAndTheLaterOnes(t *testing.T) {
	const startup = "2026-05-25T17:30:02Z INF Starting provider duration=5ms"
	formats := map[string]func(string) string{
		"bare":   func(line string) string { return line + "\n" },
		"docker": func(line string) string { return containerlog.Docker("stdout", line, true) },
		"cri":    func(line string) string { return containerlog.CRI("stdout", line, true) },
	}
	for line, want := range map[string]bool{
		commonAccessLine: true,
		`- - - [-] "- - -" - - "-" "-" - "-" "-" 0ms`: true,
		"2001:db8::7 - ": true, // before a line break in the user name
		"\x1b[90m2026-05-25T17:30:02Z\x1b[0m DBG \x1b[1madd_prefix.go:50\x1b[0m > URL.Path is now /": true,
		`{"level":"debug","message":"DBG took 5ms"}`:                                                 false,
		`{"RequestMethod":"GET","level":"info"}`:                                                     false,
		"2026-05-25T17:30:02Z ERR " + commonAccessLine:                                               false,
	} {
		for name, format := range formats {
			log := strings.Repeat(format(startup), 2000) + format(line) + strings.Repeat(format(audited("later")), 2*batchEvents+1)
			src := Open(config.Source{Type: config.Stdin}, Options{Stdin: strings.NewReader(log)})
			for batch, err := src.Next(t.Context()); err == nil; batch, err = src.Next(t.Context()) {
				if len(batch.Events) > 0 && batch.Forgeable != want {
					t.Errorf("%s, after %q: a batch is forgeable: %t, want %t", name, line, batch.Forgeable, want)
				}
			}
		}
	}
}

func TestALogStaysForgeableUntilItHasBeenSafeForAWhile(t *testing.T) {
	run(t, func(b *bench) {
		expect := func(when string, want bool) {
			b.write(1)
			if !b.read() || b.batch.Forgeable != want {
				b.t.Fatal(when, "the batch is", b.batch, "but should be forgeable:", want)
			}
			b.readAll()
		}
		restart := func() {
			b.stop()
			b.start()
		}
		b.start()
		expect("at first", false)
		b.write(1)
		b.add(commonAccessLine + "\n")
		expect("with an access line among its events", true)
		restart()
		expect("after a restart", true)
		b.crash()
		b.start()
		expect("after a crash", true)
		b.rename()
		expect("after a rotation", true)
		time.Sleep(forgeableFor) //nolint:forbidigo // on the fake clock
		b.readAll()
		restart()
		expect("after a quiet period", false)
	})
}
