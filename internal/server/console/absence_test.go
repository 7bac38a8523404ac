package console_test

import "github.com/surehook/surehook/internal/testkit"

// lacks checks that a page contains none of the texts.
func (b *browser) lacks(p answer, texts ...string) {
	b.s.t.Helper()
	for _, text := range texts {
		if excerpt, found := testkit.Find(p.Body, text); found {
			b.s.t.Errorf("%s has %q: %s", p.URL, text, excerpt)
		}
	}
}

// omits checks that the last page contains none of the texts.
func (b *browser) omits(texts ...string) {
	b.s.t.Helper()
	for _, text := range texts {
		if excerpt, found := testkit.Find(b.last, text); found {
			b.s.t.Errorf("the page has %q: %s", text, excerpt)
		}
	}
}
