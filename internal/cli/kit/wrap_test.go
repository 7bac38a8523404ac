package kit

import "testing"

func TestProseWrapsOnlyBetweenWordsOnATerminal(t *testing.T) {
	const indent = 4
	terminal := &Output{terminal: true, width: 16}
	pipe := &Output{width: 16}
	for text, want := range map[string]string{
		"one two three four five":          "one two\nthree four\nfive",
		"see https://example.com/long now": "see\nhttps://example.com/long\nnow",
		`run "surehook sources list". Go`:  "run\n\"surehook sources list\".\nGo",
		"one two three four\n  five":       "one two three four\n  five",
	} {
		if got := terminal.Prose(text, indent); got != want {
			t.Errorf("on a terminal: got %q, want %q", got, want)
		}
		if got := pipe.Prose(text, indent); got != text {
			t.Errorf("in a pipe: got %q, want %q", got, text)
		}
	}
}
