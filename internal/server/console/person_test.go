package console_test

import (
	"context"
	"fmt"
	"strings"

	"github.com/chromedp/cdproto/cdp"
	"github.com/chromedp/cdproto/input"
	"github.com/chromedp/chromedp"
)

// fill puts texts into fields, in place of what they hold: at once, as pasting does.
func (b *tab) fill(pairs ...string) {
	b.t.Helper()
	for i := 0; i+1 < len(pairs); i += 2 {
		b.reveal(pairs[i])
		b.clear(pairs[i])
		b.do(chromedp.Focus(pairs[i]), func(ctx context.Context, at *chromedp.Target) (chromedp.Void, error) {
			_, err := cdp.Call(ctx, at, input.InsertText, input.InsertTextParams{Text: pairs[i+1]})
			return chromedp.Void{}, err
		})
	}
}

// reveal waits for an element, and unfolds the sections or filters that hide it. The
// selector is CSS, or XPath if it starts with a slash.
func (b *tab) reveal(selector string) {
	b.t.Helper()
	b.wait(fmt.Sprintf(`(selector => {
		const target = selector.startsWith("/") ? document.evaluate(selector, document).iterateNext() : document.querySelector(selector);
		if (!target) return false;
		for (let e = target.closest("summary")?.parentElement ?? target; e = e.parentElement?.closest("details"); ) e.open = true;
		if (target.closest(".filter > [hidden]")) target.form.querySelector(".more-filters").click();
		return true;
	})(%q)`, selector))
	b.do(chromedp.WaitVisible(selector))
}

// tick clicks boxes.
func (b *tab) tick(boxes ...string) {
	b.t.Helper()
	for _, x := range boxes {
		b.click(x)
	}
}

// holds checks what is in fields; a box that is ticked holds "ticked".
func (b *tab) holds(pairs ...string) {
	b.t.Helper()
	for i := 0; i+1 < len(pairs); i += 2 {
		if got := ask[string](b, fmt.Sprintf(`(f => f.type === "checkbox" ? f.checked ? "ticked" : "" : f.value)(document.querySelector(%q))`, pairs[i])); got != pairs[i+1] {
			b.t.Errorf("%s holds %q, not %q", pairs[i], got, pairs[i+1])
		}
	}
}

// told waits for the note that a page shows after a change.
func (b *tab) told(text string) {
	b.t.Helper()
	b.wait(fmt.Sprintf(`[...document.querySelectorAll(".note")].some(n => n.innerText.includes(%q))`, text))
}

// pressAt clicks the button or the link of a row.
func (b *tab) pressAt(row, text string) {
	b.t.Helper()
	b.click(fmt.Sprintf(`//main//tr[contains(., %q)]//*[self::button or self::a][normalize-space()=%q]`, row, text))
}

// menu goes to another page as a person does.
func (b *tab) menu(name string) {
	b.t.Helper()
	ask[bool](b, `window.left = true`) // it may be the same page again
	b.do(chromedp.Click(fmt.Sprintf(`//nav//a[normalize-space()=%q]`, name)))
	b.wait(fmt.Sprintf(`!window.left && document.querySelector("h1") && document.querySelector("h1").innerText === %q`, name))
}

// rows are the ids in a listing.
func (b *tab) rows() []string {
	b.t.Helper()
	return ask[[]string](b, `[...document.querySelectorAll("main tbody .id")].map(e => e.title)`)
}

// other waits until the listing has other rows, and gives them.
func (b *tab) other(than []string) []string {
	b.t.Helper()
	b.wait(fmt.Sprintf(`(ids => ids && ids !== %q)([...document.querySelectorAll("main tbody .id")].map(e => e.title).join())`, strings.Join(than, ",")))
	return b.rows()
}

// secret is what a page shows once; not the one before.
func (b *tab) secret(before string) string {
	b.t.Helper()
	b.wait(fmt.Sprintf(`document.querySelector("#secret") && document.querySelector("#secret").textContent !== %q`, before))
	return ask[string](b, `document.querySelector("#secret").textContent`)
}

// hides checks that a text is nowhere on the page, fields included.
func (b *tab) hides(text string) {
	b.t.Helper()
	if ask[bool](b, fmt.Sprintf(`document.documentElement.outerHTML.includes(%q)`, text)) {
		b.t.Errorf("the page has %q (%s)", text, b.where())
	}
}

// enter opens a portal by its link.
func (b *tab) enter(link string) {
	b.t.Helper()
	b.do(chromedp.Navigate(link))
	b.reveal(".side")
	b.wait(`location.pathname.startsWith("/portal/t/")`)
}
