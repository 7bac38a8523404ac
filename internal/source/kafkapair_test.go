package source_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/surehook/surehook/internal/source"
)

func TestKafkaSourcesMustNotInterfere(t *testing.T) {
	const first = "sources:\n  - {name: a, type: kafka, brokers: ['one:9092'], topic: orders, group: g, dead_letter_topic: bad}\n"
	for second, want := range map[string]string{
		"brokers: ['one:9092'], topic: orders, group: g":                             "line 3: sources[1].group: is also used",
		"brokers: ['one:9092'], topic: bad, group: g, dead_letter_topic: orders":     "line 3: sources[1].dead_letter_topic: forms a chain",
		"brokers: ['one:9092'], topic: orders, group: other, dead_letter_topic: bad": "",
		"brokers: ['one:9092'], topic: bad, group: g":                                "",
		"brokers: ['two:9092'], topic: orders, group: g":                             "",
	} {
		path := filepath.Join(t.TempDir(), "sources.yaml")
		if err := os.WriteFile(path, []byte(first+"  - {name: b, type: kafka, "+second+"}\n"), 0o600); err != nil {
			t.Fatal(err)
		}
		got := ""
		if _, err := source.Load(path, os.LookupEnv); err != nil {
			got = err.Error()
		}
		if (got == "") != (want == "") || !strings.Contains(got, want) {
			t.Errorf("%s: got %q, want %q", second, got, want)
		}
	}
}
