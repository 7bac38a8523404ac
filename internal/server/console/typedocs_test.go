package console_test

import (
	"fmt"
	"net/http/httptest"
	"net/netip"
	"strings"
	"testing"

	"github.com/surehook/surehook/internal/server/catalog"
	"github.com/surehook/surehook/internal/server/console"
)

const documentedType = `{"description":"An order was **paid**.\n\n## Timing\n\n| a | b |\n|---|--:|\n| [c](https://example.com) | d |","tags":["Orders"],"deprecated":true,
	"examples":{"Refund":{"total":-1}},"example":{"total":1},"schema":{"required":["total"],"properties":{"total":{"type":"integer","description":"In cents."},
	"lines":{"items":{"properties":{"state":{"enum":["open"]},"order":{"$ref":"#"}}}}}}}`

func TestThePortalDocumentsAType(t *testing.T) {
	s := lite(t, func(o *console.Options) { o.SourceAddresses = []netip.Prefix{netip.MustParsePrefix("192.0.2.0/28")} })
	s.rest("PUT", "/v1/event-types/orders%2Fpaid", documentedType)
	const page = "/portal/event-types/orders%2Fpaid"
	b := s.portal("acme", "read")
	b.sees(b.get(page), 200, "<strong>paid</strong>", "In cents.", "<b>webhook-signature</b>", "192.0.2.0/28", "/event-types/orders%2Fpaid?example=Refund")
	b.sees(b.get(page+"?at=/absent"), 404)
	for path, want := range map[string]string{page + "?download=body": `"data":{"total":1}`, "/portal/static/typepage.css": ".doc-fields"} {
		if file := b.get(path); !strings.Contains(file.Body, want) {
			t.Errorf("%s has no %s: %.200s", path, want, file.Body)
		}
	}

	application := s.portal("app_23rb8YdGqMT0qIzpgGwdXfHirMu", "read")
	application.sees(application.get(page), 200, "<b>svix-signature</b>")
}

func TestTheFormOfALargeTypeLeavesItsPage(t *testing.T) {
	s := lite(t)
	b := s.signIn(adminKey)
	const page, form = "/console/event-types/a.b", `<textarea id="schema"`
	for _, c := range []struct {
		fields     int
		page, edit string
	}{{1, form, form}, {500, "Open the form", form}, {2500, "too large for a form", "too large for a form"}} {
		fields := make([]string, c.fields)
		for i := range fields {
			fields[i] = fmt.Sprintf(`"field%d":{"type":"string","description":"A field."}`, i)
		}
		s.rest("PUT", "/v1/event-types/a.b", `{"schema":{"properties":{`+strings.Join(fields, ",")+`}}}`)
		shown := b.get(page)
		b.sees(shown, 200, c.page)
		if len(shown.Body) > 100<<10 {
			t.Errorf("%d fields take %d bytes", c.fields, len(shown.Body))
		}
		b.sees(b.get(page+"?edit"), 200, c.edit)
	}
}

func TestTheFormKeepsADescriptionsLines(t *testing.T) {
	s := lite(t)
	b := s.signIn(adminKey)
	b.get("/console/event-types")
	b.sees(b.post("/console/event-types", "name", "a.b", "description", "One.\r\n\r\nTwo."), 200, ">One.\n\nTwo.</textarea>")
	if got := s.rest("GET", "/v1/event-types/a.b", "")["description"]; got != "One.\n\nTwo." {
		t.Errorf("stored %q", got)
	}
}

// The public catalog is tested here because this package has the browser.
func TestBrowserCatalogIsAccessible(t *testing.T) {
	t.Parallel()
	s := lite(t)
	s.rest("PUT", "/v1/event-types/order.paid", documentedType)
	s.rest("PUT", "/v1/event-types/ping", `{}`)
	parts := s.api.Service()
	public, err := catalog.New(catalog.Options{Auth: parts.Auth, EventTypes: parts.EventTypes, Profiles: parts.Profiles, Public: true})
	if err != nil {
		t.Fatal(err)
	}
	s.srv = httptest.NewServer(public.Before(s.pages))
	t.Cleanup(s.srv.Close)
	b := s.tab(t)
	b.dark(false)
	b.look("/catalog/", "public-catalog", false)
	b.open("/catalog/order.paid")
	ask[bool](b, `[...document.querySelectorAll("details")].every(d => d.open = true)`)
	b.looks("a public event type", "public-catalog-type", false)
	b.quiet()
}
