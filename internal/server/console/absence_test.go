package console_test

import (
	"regexp"
	"strings"
	"testing"
)

// lacks checks that a page contains none of the texts.
func (b *browser) lacks(p answer, texts ...string) {
	b.s.t.Helper()
	for _, text := range texts {
		if excerpt, found := findOnPage(p.Body, text); found {
			b.s.t.Errorf("%s has %q: %s", p.URL, text, excerpt)
		}
	}
}

// omits checks that the last page contains none of the texts.
func (b *browser) omits(texts ...string) {
	b.s.t.Helper()
	for _, text := range texts {
		if excerpt, found := findOnPage(b.last, text); found {
			b.s.t.Errorf("the page has %q: %s", text, excerpt)
		}
	}
}

// randomValue matches a form token, or the ULID in an ID.
var randomValue = regexp.MustCompile(`name="(?:form|once)" value="[\w-]{24,}"|[0-9A-Z]{26}`)

// findOnPage returns the first occurrence of text with its surroundings. Random values
// sometimes spell a short word such as "AWS", so only longer texts are searched for in them.
func findOnPage(page, text string) (excerpt string, found bool) {
	const longestByChance, margin = 6, 200
	if len(text) <= longestByChance {
		page = randomValue.ReplaceAllString(page, "…")
	}
	at := strings.Index(page, text)
	if at < 0 {
		return "", false
	}
	return page[max(at-margin, 0):min(at+len(text)+margin, len(page))], true
}

func TestPageSearchIgnoresWordsInRandomValues(t *testing.T) {
	const id = "whk_01MB7F943JRJDMY5PAWS528DBA"
	const page = `<form action="/endpoints/` + id + `"><input type="hidden" name="form" value="eLLudBzGHAWSG84lMwxT5la_">` +
		`<input type="hidden" name="once" value="fyuCdxE9ocdaVcC-B6xlsGiBA1T9u-DSvCi88YipUGw"><input name="plan" value="gold">SQS</form>`
	for text, want := range map[string]bool{"AWS": false, "GiB": false, "SQS": true, "gold": true, "whk_": true, id: true} {
		if _, found := findOnPage(page, text); found != want {
			t.Errorf("%q: found is %t, want %t", text, found, want)
		}
	}
}
