package github

import (
	"strings"
	"unicode"
	"unicode/utf8"
)

// clip bounds every text of an event, so that its JSON stays under 32 KiB.
func (d *data) clip() {
	d.Body = clip(d.Body, maxBody)
	d.URL = clip(d.URL, maxURL)
	for _, text := range []*string{&d.Title, &d.Name, &d.HeadBranch, &d.BaseBranch, &d.Description, &d.Path, &d.Label, &d.Milestone} {
		*text = clip(*text, maxTitle)
	}
	for _, word := range []*string{&d.Conclusion, &d.State, &d.HeadSHA, &d.Author, &d.Sender, &d.Reason, &d.Assignee, &d.Reviewer, &d.Team} {
		*word = clip(*word, maxExcerpt)
	}
}

// clip cuts a text between two characters, to at most limit bytes, and to at most twice
// that in JSON.
func clip(s string, limit int) string {
	escaped := 0
	for i, r := range s {
		escaped += escapedSize(r)
		if i+utf8.RuneLen(r) > limit || escaped > 2*limit {
			return s[:i] + "…"
		}
	}
	return s
}

// escapedSize returns the number of bytes that encoding/json writes for a character, at most.
func escapedSize(r rune) int {
	switch {
	case strings.ContainsRune("\"\\\n\r\t", r):
		return len(`\n`)
	case r < ' ', strings.ContainsRune("<>&\u2028\u2029\ufffd", r):
		return len(`\u0000`)
	}
	return utf8.RuneLen(r)
}

// excerpt returns the start of a text's first line.
func excerpt(text string) string {
	line, _, _ := strings.Cut(strings.TrimSpace(text), "\n")
	return clip(strings.TrimSpace(line), maxExcerpt)
}

// oneLine bounds a summary, and replaces the characters that could break its line.
func oneLine(summary string) string {
	return strings.Map(func(r rune) rune {
		if unicode.In(r, unicode.Cc, unicode.Zl, unicode.Zp) {
			return ' '
		}
		return r
	}, clip(summary, maxSummary))
}
