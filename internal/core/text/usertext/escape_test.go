package usertext

import "testing"

func mark(rune) string { return "?" }

func TestWordsAndEmojiStayIntact(t *testing.T) {
	for _, s := range []string{"می\u200cخواهم", "PDF\u200cها", "Auf\u200clage", "👩🏽\u200d💻", "🏳\ufe0f\u200d🌈", "ന്\u200d", "שלום\u200f!", "a\u00a0b\u3000c\n\t",
		"🏴\U000e0067\U000e0062\U000e0077\U000e006c\U000e0073\U000e007f"} {
		if got := Escape(s, mark); got != s {
			t.Errorf("%+q became %+q", s, got)
		}
	}
}

func TestControlsAndStrayInvisiblesAreEscaped(t *testing.T) {
	for s, want := range map[string]string{"a\x1b\u009b\r\u202e\u2066b": "a?????b", "\u200dacme\u200c": "?acme?", "é\u200d\u200d": "é\u200d?",
		"a\u200bb\u200f": "a?b?", "a\U000e0067": "a?", "\x9b": "?"} {
		if got := Escape(s, mark); got != want {
			t.Errorf("%+q: got %+q, want %+q", s, got, want)
		}
	}
}
