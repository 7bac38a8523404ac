package markdown

import (
	"strings"
	"testing"
)

func TestHTMLBecomesMarkdown(t *testing.T) {
	for source, want := range map[string]string{
		`<p class="note">A <code>cart</code> was closed.</p>`:                          "A `cart` was closed.",
		"<P>One<p>Two<br>lines<br/><br />Three":                                        "One\n\nTwo  \nlines\n\nThree",
		`See <a title="a > b" href='https://a.test/x (1)?a=1&amp;b'>the guide</a>.`:    `See [the guide](https://a.test/x%20%281%29?a=1&b "a > b").`,
		"<b>Note: </b>it is <em>final</em> &amp; <span style=\"x\">free</span>":        "**Note:** it is *final* & free",
		"Values:<ul>\n    <li><p>a</p></li>\n\n    <li>b\n      c</li>\n</ul>End":      "Values:\n\n- a\n- b c\n\nEnd",
		"<h2>Use</h2><pre><code>if a &lt; b {\n  <b>c</b>\n}</code></pre>":             "## Use\n\n```\nif a < b {\n  c\n}\n```",
		`A<!-- draft --><script>run()</script> <img src="https://a.test/i" alt="map">`: "A ![map](https://a.test/i)",
		"Use `<b>x</b>` for <b>bold</b>":                                               "Use `<b>x</b>` for **bold**",
		"10<sup>3</sup> or 2<sup>-1</sup> on the 1<sup>st</sup>":                       "10^3 or 2^-1 on the 1st",
		"<dl><dt>paid</dt><dd>All done</dd></dl>":                                      "paid\n\nAll done",
	} {
		if got := FromHTML(source); got != want {
			t.Errorf("%q became %q, want %q", source, got, want)
		}
	}
}

func TestListsAndTablesKeepTheirStructure(t *testing.T) {
	for source, want := range map[string]string{
		"<ul><li>Totals < 50 fail<ul><li>except in JPY</li></ul></li></ul><table><tr><th>Status</th><th>Meaning</th></tr><tr><td>paid</td><td>All done</td></tr></table>": "- Totals &lt; 50 fail\n  \n  - except in JPY\n\n| Status | Meaning |\n|---|---|\n| paid | All done |",
		"<ol><li>a<li>b</ol>":                                "1. a\n2. b",
		"<table><tr><td>a<td>b<tr><td colspan=2>c|d</table>": "| a | b |\n|---|---|\n| c\\|d |  |",
		"<table><tr><th>a</th></tr><tr><td><p>b</p><ul><li>c</li><li>d</li></ul></td></tr></table>": "| a |\n|---|\n| b • c • d |",
		"<table>\n    <tr><th>a</th></tr>\n\n    <tr><td>b</td></tr>\n</table>\n\n    code":         "| a |\n|---|\n| b |\n\n```\ncode\n```",
		"| a | b |\n|---|---|\n| one<br>two | `c\\|d` |":                                            "| a | b |\n|---|---|\n| one two | `c\\|d` |",
	} {
		if got := FromHTML(source); got != want {
			t.Errorf("%q became %q, want %q", source, got, want)
		}
	}
}

func TestMarkdownBesideHTMLKeepsItsMeaning(t *testing.T) {
	for source, want := range map[string]string{
		"<details><summary>More</summary>\n\n- **a**\n- [b](https://a.test)\n\n```json\n{\"c\": \"<p>\"}\n```\n</details>": "More\n\n- **a**\n- [b](https://a.test)\n\n```json\n{\"c\": \"<p>\"}\n```",
		"<b>A</b> List<Order> in <table>.csv": "**A** List&lt;Order&gt; in &lt;table&gt;.csv",
		"<b>A</b> ~~b~~ \\*c\\* order_id":     "**A** ~~b~~ \\*c* order\\_id",
	} {
		if got := FromHTML(source); got != want {
			t.Errorf("%q became %q, want %q", source, got, want)
		}
	}
}

func TestTextThatOnlyLooksLikeHTMLIsKept(t *testing.T) {
	for _, source := range []string{
		"A List<Order> in <table>.csv, from <user@a.test> or <https://a.test>, if a < b and b > c.",
		"<order><id>1</id></order>",
		"Send:\n\n```html\n<p>Hi</p>\n```\n\nor:\n\n    <p>Hi</p>\n\nor ``<p>`</p>`` or \\<br>.\n\n- a\n  - b\n",
	} {
		if got := FromHTML(source); got != source {
			t.Errorf("%q became %q, want it unchanged", source, got)
		}
	}
}

func TestHTMLPastTheLimitsIsKept(t *testing.T) {
	for name, source := range map[string]string{
		"long":            strings.Repeat("<p>a", maxSource),
		"deep":            strings.Repeat("<blockquote>", 100) + "a</blockquote>",
		"wide cell":       `<table><tr><td colspan="9223372036854775807" rowspan="2">a</table>`,
		"padded rows":     "<table><tr>" + strings.Repeat("<td>", 3000) + strings.Repeat("<tr>", 3000) + "</table>",
		"reference links": "<br>a\n\n" + strings.Repeat("[a] ", 1000) + "\n\n[a]: https://a.test/" + strings.Repeat("b", 8000),
	} {
		if got := FromHTML(source); got != source {
			t.Errorf("%s: %d bytes became %d", name, len(source), len(got))
		}
	}
}
