package receiving

import (
	"errors"
	"strings"
	"testing"
)

func TestARecordedLineThatIsNotUTF8IsRefused(t *testing.T) {
	line := func(body string) string { return `{"method":"POST","header":{},"body":"` + body + `"}` + "\n" }
	in := newRecordingReader(strings.NewReader(line("Z\xfcrich")+line("Zürich")), 1<<20)

	_, err := in.next()
	if _, bad := errors.AsType[*badRecordError](err); !bad || !strings.Contains(err.Error(), "not UTF-8") {
		t.Errorf("the line in Windows-1252: got %v, want an error that names the encoding", err)
	}
	next, err := in.next()
	if err != nil {
		t.Fatal(err)
	}
	if got := string(next.body()); got != "Zürich" {
		t.Errorf("the next line has the body %q, want Zürich", got)
	}
}
