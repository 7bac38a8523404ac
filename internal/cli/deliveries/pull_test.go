package deliveries

import (
	"bytes"
	"encoding/json"
	"strings"
	"testing"

	"github.com/surehook/surehook/client"
	"github.com/surehook/surehook/internal/cli/kit"
)

func TestControlsInJSONAreEscapedOnlyOnATerminal(t *testing.T) {
	const body = "\"\u009b\u202e\U000e0041\""
	for terminal, want := range map[bool]string{false: body, true: `"\u009b\u202e\udb40\udc41"`} {
		for _, asJSON := range []bool{false, true} {
			var out bytes.Buffer
			c := &kit.CLI{Env: kit.Env{Stdout: &out, StdoutTerminal: terminal}, JSON: asJSON}
			c.Out = c.Output()
			if err := printPulled(c, client.Pulled{Body: json.RawMessage(body)}); err != nil || !strings.Contains(out.String(), want) {
				t.Errorf("terminal %v: %q, %v", terminal, &out, err)
			}
		}
	}
}
