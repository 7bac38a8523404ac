package console_test

import (
	"net/http"
	"testing"
)

func TestAReplacedSessionLinksBackToItsOwnApplication(t *testing.T) {
	s := lite(t)
	b := s.browser()
	home := b.follow(s.portalLink(`"return_url":"https://app.example/acme"`)).URL.Path
	other := s.rest("POST", "/v1/portal-links", `{"tenant_id":"globex","return_url":"https://app.example/globex"}`)
	b.follow(other["url"].(string))
	replaced := b.get(home + "?done=created")
	b.sees(replaced, http.StatusConflict, "Your session was replaced", `href="https://app.example/acme"`)
	b.lacks(replaced, "Endpoint created", "globex")
}

func TestAUsedLinkOffersTheBrowsersSession(t *testing.T) {
	s := lite(t)
	s.rest("PUT", "/v1/tenants/acme", `{"name":"Acme Ltd"}`)
	b, link := s.browser(), s.portalLink(`"layout":"standalone"`)
	home := b.follow(link).URL.Path
	b.sees(b.follow(link), http.StatusUnauthorized, "already used", "still signed in as <b>Acme Ltd</b>", `href="`+home+`"`)

	stranger := s.browser()
	stranger.lacks(stranger.follow(link), "still signed in", "Acme")
}

func TestAnErrorPageHasNoNoteOfSuccess(t *testing.T) {
	b := lite(t).portal("acme", "read")
	b.lacks(b.get("/portal/endpoints/whk_missing?done=created"), "Endpoint created")
}
