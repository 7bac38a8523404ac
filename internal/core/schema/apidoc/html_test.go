package apidoc

import "testing"

func TestHTMLBecomesMarkdown(t *testing.T) {
	for source, want := range map[string]string{
		`<p class="note">A <code>cart</code> was closed.</p>`:                           "A `cart` was closed.",
		"<P>One<p>Two<br>lines<br/><br />Three":                                         "One\n\nTwo  \nlines\n\nThree",
		`See <a title="a > b" href='https://a.test/x (1)?a=1&amp;b'>the guide</a>.`:     "See [the guide](https://a.test/x%20%281%29?a=1&b).",
		"<b>Note: </b>it is <em>final</em> &amp; <span style=\"x\">free</span>":         "**Note:** it is *final* &amp; free",
		"Values:<ul>\n    <li><p>a</p></li>\n\n    <li>b\n      c</li>\n</ul>End":       "Values:\n\n- a\n\n- b\nc\n\nEnd",
		"<h2>Use</h2><pre><code>if a &lt; b {\n  <b>c</b>\n}</code></pre>":              "### Use\n\n```\nif a < b {\n  c\n}\n```",
		"<table><tr><th>Key</th><th>Use</th></tr><tr><td>a</td><td>b</td></tr></table>": "- Key Use\n- a b",
		"| a | b |\n|---|---|\n| one<br>two | c |":                                      "| a | b |\n|---|---|\n| one two | c |",
		`A<!-- draft --><script>run()</script> <img src="https://a.test/i" alt="map">`:  "A [map](https://a.test/i)",
		"Use `<b>x</b>` for <b>bold</b>":                                                "Use `<b>x</b>` for **bold**",
	} {
		if got := htmlToMarkdown(source); got != want {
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
		if got := htmlToMarkdown(source); got != source {
			t.Errorf("%q became %q, want it unchanged", source, got)
		}
	}
}

func TestAnImportConvertsTheHTMLOfTypesAndFields(t *testing.T) {
	result := mustRead(t, `asyncapi: 2.6.0
components:
  messages:
    closed:
      description: <p class="note">A <code>cart</code> was closed.</p>
      payload:
        properties:
          description: {description: <b>Text</b>, const: <b>kept</b>}
          pair: {items: [$ref: '#/components/schemas/Id', description: <i>Second</i>]}
  schemas:
    Id: {description: <p>First</p>}
`, Options{})
	wantText(t, []byte(result.Types[0].Description), "A `cart` was closed.")
	wantText(t, result.Types[0].Schema, `{"$schema":"`+draft7URI+`","properties":{"description":{"description":"**Text**","const":"<b>kept</b>"},`+
		`"pair":{"items":[{"$ref":"#/definitions/Id"},{"description":"*Second*"}]}},"definitions":{"Id":{"description":"First"}}}`)

	stored := mustRead(t, `{"name":"a","validate":false,"description":"<b>A</b>","schema":{"description":"<b>B</b>"}}`, Options{}).Types[0]
	wantText(t, append([]byte(stored.Description), stored.Schema...), `<b>A</b>{"description":"<b>B</b>"}`)
}
