package source

import (
	"strings"
	"testing"
)

func TestTail_ReadsTheLineAfterAByteOrderMark(t *testing.T) {
	run(t, func(b *bench) {
		b.fromBeginning = true
		b.add("\ufeff")
		b.write(2)
		b.start()
		b.readAll()
		b.complete()
	})
}

func TestTail_ReportsUTF16Once(t *testing.T) {
	run(t, func(b *bench) {
		b.fromBeginning = true
		b.start()
		for range 2 {
			b.add(strings.Join(strings.Split(audited("a")+"\n", ""), "\x00") + "\x00")
			b.readAll()
		}
		if log := b.said.String(); strings.Count(log, "is in UTF-16") != 1 {
			t.Errorf("log: %s", log)
		}
	})
}
