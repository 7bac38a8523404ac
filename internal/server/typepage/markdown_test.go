package typepage

import (
	"strings"
	"testing"

	md "github.com/surehook/surehook/internal/core/text/markdown"
)

func TestMarkdown(t *testing.T) {
	const attributes = `" rel="noreferrer" target="_blank">`
	for source, want := range map[string]string{
		"**paid** `a<b`\r\n~~old~~":        "<p><strong>paid</strong> <code>a&lt;b</code>\n<del>old</del></p>",
		"> [!NOTE]\n> a [!TIP]":            "<blockquote>\n<p><strong>Note:</strong>\na [!TIP]</p>\n</blockquote>",
		"<script>alert(1)</script>":        `<p>&lt;script&gt;alert(1)&lt;/script&gt;</p>`,
		"a <img src=x onerror=y> <!--b-->": `<p>a &lt;img src=x onerror=y&gt; &lt;!--b--&gt;</p>`,
		`[a](https://a.test/?b="c"&d)`:     `<p><a href="https://a.test/?b=%22c%22&amp;d` + attributes + `a</a></p>`,
		"see https://a.test/b.":            `<p>see <a href="https://a.test/b` + attributes + `https://a.test/b</a>.</p>`,
		"<a@b.test>":                       `<p><a href="mailto:a@b.test` + attributes + `a@b.test</a></p>`,
		"[a](javascript:alert(1))":         `<p>a</p>`,
		"[a](&#106;avaScript:x) [b](data:text/html,x) [c](//a.test) [d](/console/logout)": `<p>a b c d</p>`,
		"<javascript:alert(1)>":                    `<p>javascript:alert(1)</p>`,
		"![chart](https://a.test/c.png)":           `<p><a href="https://a.test/c.png` + attributes + `chart</a></p>`,
		"[![b](https://a.test/b)](https://a.test)": `<p><a href="https://a.test` + attributes + `b</a></p>`,
		"a\u202eb &#x202e;":                        `<p>a‹U+202E›b ‹U+202E›</p>`,
		"#### a\n###### b\n# c":                    "<h2>a</h2>\n<h3>b</h3>\n<h2>c</h2>",
		"|a|\n|-:|":                                "<table>\n<thead>\n<tr>\n<th align=\"right\">a</th>\n</tr>\n</thead>\n</table>",
	} {
		if got := string(markdown(source, 2)); got != want {
			t.Errorf("%q\n got %s\nwant %s", source, got, want)
		}
	}
}

func TestMarkdownThatMultipliesIsPlainText(t *testing.T) {
	for _, source := range []string{
		strings.Repeat("[a] ", 1000) + "\n\n[a]: https://a.test/" + strings.Repeat("b", 8000),
		strings.Repeat("|a", 3000) + "\n" + strings.Repeat("|-", 3000) + strings.Repeat("\nb", 3000),
	} {
		if got := markdown(source, 2); got != plainText([]byte(source)) {
			t.Errorf("%d bytes became %d", len(source), len(got))
		}
	}
}

func TestImportedHTMLKeepsItsStructureAndStaysInert(t *testing.T) {
	for source, want := range map[string]string{
		"<ul><li>a < b<ul><li>c</li></ul></li></ul>": "<ul><li><p>a &lt; b</p><ul><li>c</li></ul></li></ul>",
		"<ul><li>a</li></ul><table><tr><th>b</th><th>c</th></tr><tr><td><code>d|e</code></td><td>f</td></tr></table>": "<ul><li>a</li></ul>" +
			"<table><thead><tr><th>b</th><th>c</th></tr></thead><tbody><tr><td><code>d|e</code></td><td>f</td></tr></tbody></table>",
		`<p onclick="a()"><a href="javascript:b()">c</a><script>d()</script> &lt;img src=x&gt; <svg onload=e()></p>`: "<p>c &lt;img src=x&gt; &lt;svg onload=e()&gt;</p>",
	} {
		if got := strings.ReplaceAll(string(markdown(md.FromHTML(source), 2)), "\n", ""); got != want {
			t.Errorf("%q\n got %s\nwant %s", source, got, want)
		}
	}
}

func TestSummary(t *testing.T) {
	for description, want := range map[string]string{
		"# Title\nAn [order](https://a.test) was\n**paid** &amp; `sent`.\n\nMore.": "An order was paid & sent.",
		"| a | b |\n|---|---|\n| c | d |":                                          "a b c d",
		"> [!WARNING]\n> Old.":                                                     "Old.",
		"<b>a\\_b</b>":                                                             "<b>a_b</b>",
		strings.Repeat("words ", 30):                                               strings.Repeat("words ", 25) + "words…",
		strings.Repeat("é", 161):                                                   strings.Repeat("é", 160) + "…",
		"":                                                                         "",
	} {
		if got := Summary(description); got != want {
			t.Errorf("%q: got %q, want %q", description, got, want)
		}
	}
}

func TestHighlight(t *testing.T) {
	const data = `{"a": ["<b>\":", 9007199254740993, {}], "": null}`
	const want = "{\n  <b>\"a\"</b>: [\n    <i>\"&lt;b&gt;\\\":\"</i>,\n    <em>9007199254740993</em>,\n    {}\n  ],\n  <b>\"\"</b>: <em>null</em>\n}"
	if got, complete := highlight([]byte(data), 1000); got != want || !complete {
		t.Errorf("%v %s", complete, got)
	}
	for _, large := range []string{strings.Repeat("[", 5000) + strings.Repeat("]", 5000), `"` + strings.Repeat("a", 5000) + `"`} {
		if got, complete := highlight([]byte(large), 1000); len(got) > 1200 || complete {
			t.Errorf("complete: %v, %d bytes", complete, len(got))
		}
	}
}
