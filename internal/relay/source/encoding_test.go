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

func TestStdin_ReadsUTF8InLargePartsAndDecodesUTF16(t *testing.T) {
	long := strings.Repeat("a\n", 32<<10)
	for raw, want := range map[string]string{long: long, "\xff\xfea\x00\n\x00": "a\n"} {
		part := make([]byte, len(long))
		in, err := logText(strings.NewReader(raw), len(part))
		if err != nil {
			t.Fatal(err)
		}
		if n, _ := in.Read(part); string(part[:n]) != want {
			t.Errorf("one read returned %d bytes, want %d", n, len(want))
		}
	}
}
