package eventfile

import (
	"encoding/json"
	"io"
	"strings"
	"testing"
)

const sampleEvent = `{"type":"a.b","data":1.0}`

// eventLayouts maps files to their JSON lines. E stands for sampleEvent.
var eventLayouts = map[string]string{
	"\ufeffE\r\n\nE":        "E\r\n\nE",
	"[E, E]":                "E\nE\n",
	"\n[\r\n E,\r\n E\r\n]": "E\nE\n",
	"[E]\n[E]\n":            "E\nE\n",
	`{"events":[E,E]}`:      "E\nE\n",
	"[]":                    "",
	"[1, 2]":                "[1, 2]",
	"[{}]\n[{}]":            "[{}]\n[{}]",
	"{\"type\":\nE\nE":      "{\"type\":\nE\nE",

	"{\n \"type\": \"a.b\",\n \"data\": 1.0\n}\nE": "E\nE\n",
}

func TestEventFileLayouts(t *testing.T) {
	for text, want := range eventLayouts {
		file, err := Open(strings.NewReader(strings.ReplaceAll(text, "E", sampleEvent)))
		if err != nil {
			t.Fatalf("%q: %v", text, err)
		}
		if got, err := io.ReadAll(file); err != nil || string(got) != strings.ReplaceAll(want, "E", sampleEvent) {
			t.Errorf("%q: got %q, %v", text, got, err)
		}
	}
}

func TestDamagedDocumentGivesOneErrorWithItsLine(t *testing.T) {
	for _, text := range []string{"[\n{},\n]\n", "[{},\n{},\n{", "{\n}\n{x}\n{}"} {
		if _, err := Open(strings.NewReader(text)); err == nil || !strings.Contains(err.Error(), "line 3") {
			t.Errorf("%q: %v", text, err)
		}
	}
}

func FuzzEventFile(f *testing.F) {
	for text := range eventLayouts {
		f.Add(strings.ReplaceAll(text, "E", sampleEvent))
	}
	f.Fuzz(func(t *testing.T, text string) {
		file, err := Open(strings.NewReader(text))
		if err != nil || file.Unit == "line" {
			return
		}
		converted, _ := io.ReadAll(file)
		for line := range strings.Lines(string(converted)) {
			if !json.Valid([]byte(line)) {
				t.Errorf("invalid line %q", line)
			}
		}
	})
}
