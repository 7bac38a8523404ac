package expr

import (
	"strings"
	"testing"
	"unicode/utf16"

	"github.com/tidwall/gjson"
)

var messagePaths = map[string]string{"slack": "text", "discord": "content", "teams": "attachments.0.content.body.0.inlines.0.text"}

func TestPresetsNeutralizeMentions(t *testing.T) {
	for name, want := range map[string]string{
		"slack":   "&lt;!channel&gt; &lt;at&gt;a&amp;b",
		"discord": `\<!channel> \<at>a&b`,
		"teams":   "<\u200b!channel> <\u200bat>a&b",
	} {
		body := try(t, Transform, name+"(event)", `{"note":"<!channel> <at>a&b","n":1}`).Body
		if got := gjson.GetBytes(body, messagePaths[name]).Str; got != "order.paid (evt_1)\nnote: "+want+"\nn: 1" {
			t.Errorf("%s: %q", name, got)
		}
	}
	if body := try(t, Transform, `discord("@everyone")`, `{}`).Body; gjson.GetBytes(body, "allowed_mentions.parse").Raw != "[]" {
		t.Errorf("mentions are allowed: %s", body)
	}
}

func TestPresetsStayWithinSizeLimits(t *testing.T) {
	for name, limit := range map[string]int{"slack": 4000, "discord": 2000, "teams": 4000} {
		for _, character := range []string{"a", "<", "😀", `\u0001`, " "} {
			body := try(t, Transform, name+"(event.data)", `"`+strings.Repeat(character, 50_000)+`"`).Body
			message := gjson.GetBytes(body, messagePaths[name]).Str
			if n := len(utf16.Encode([]rune(message))); n > limit || len(body) > 28_000 || strings.TrimSpace(message) == "" {
				t.Errorf("%s with %q: %d characters in %d bytes", name, character, n, len(body))
			}
		}
	}
}
