package apidoc

import (
	"testing"

	"github.com/surehook/surehook/internal/core/text/markdown"
)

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
`, Options{FromHTML: markdown.FromHTML})
	wantText(t, []byte(result.Types[0].Description), "A `cart` was closed.")
	wantText(t, result.Types[0].Schema, `{"$schema":"`+draft7URI+`","properties":{"description":{"description":"**Text**","const":"<b>kept</b>"},`+
		`"pair":{"items":[{"$ref":"#/definitions/Id"},{"description":"*Second*"}]}},"definitions":{"Id":{"description":"First"}}}`)

	stored := mustRead(t, `{"name":"a","validate":false,"description":"<b>A</b>","schema":{"description":"<b>B</b>"}}`, Options{FromHTML: markdown.FromHTML}).Types[0]
	wantText(t, append([]byte(stored.Description), stored.Schema...), `<b>A</b>{"description":"<b>B</b>"}`)
}
