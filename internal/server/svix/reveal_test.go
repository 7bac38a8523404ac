package svix_test

import (
	"testing"

	"github.com/surehook/surehook/internal/testkit/enginetest"
)

func (s site) asKeyWith(permissions string) site {
	return s.as(s.call(201, "POST", "/v1/keys", `{"platform":true,"permissions":[`+permissions+`]}`).Get("key").Str)
}

func TestRevealingNeedsItsPermissionAndIsAudited(t *testing.T) {
	enginetest.OneStore(t, func(t *testing.T, dsn string) {
		m := newMailer(newSite(t, dsn))
		m.call(200, "PUT", "/v1/profiles/legacy", `{}`)
		revealer := m.asKeyWith(`"webhooks:reveal"`)
		others := []site{m.site, m.asKeyWith(`"read"`), m.asAppToken("a", ""), m.asAppToken("a", `{"capabilities":["ViewBase","ViewEndpointSecret"]}`)}
		for _, fields := range []string{`"profile":"standard"`, `"signature":"v1a"`, `"profile":"legacy"`} {
			made := m.call(201, "POST", "/v1/webhooks", `{"tenant_id":"a","url":"`+m.receiver.URL+`",`+fields+`}`)
			id := made.Get("id").Str
			for _, other := range others {
				other.call(403, "GET", "app/a/endpoint/"+id+"/secret", "")
			}
			for range 2 {
				m.has(revealer.call(200, "GET", "app/a/endpoint/"+id+"/secret", ""), "key", made.Get("secret").Raw)
			}
			m.has(m.call(200, "GET", "/v1/webhooks/"+id+"/history", ""), `items.#(action=="webhook.read_secret")#|#`, "2")
		}
	})
}

func TestSecretsOfOtherSystemsProfilesStayHidden(t *testing.T) {
	enginetest.OneStore(t, func(t *testing.T, dsn string) {
		m := newMailer(newSite(t, dsn))
		revealer := m.asKeyWith(`"webhooks:reveal"`)
		var id string
		for _, name := range []string{"purple-wolf", "sentinel", "pylota"} {
			id = m.call(201, "POST", "/v1/webhooks", `{"tenant_id":"a","url":"`+m.receiver.URL+`","profile":"`+name+`"}`).Get("id").Str
			revealer.call(403, "GET", "app/a/endpoint/"+id+"/secret", "")
		}
		secret := "app/a/endpoint/" + id + "/secret"
		m.call(200, "POST", "/v1/webhooks/"+id+"/rotate-secret", `{}`)
		for _, name := range []string{"svix", "standard"} {
			m.call(200, "PATCH", "/v1/webhooks/"+id, `{"profile":"`+name+`"}`)
			revealer.call(403, "GET", secret, "")
		}
		rotated := m.call(200, "POST", "/v1/webhooks/"+id+"/rotate-secret", `{}`)
		m.has(revealer.call(200, "GET", secret, ""), "key", rotated.Get("secret").Raw)
	})
}

func TestOnlyItsHoldersAndAdminsGiveALinkTheRevealPermission(t *testing.T) {
	const link = `{"tenant_id":"a","permissions":["read","webhooks:reveal"]}`
	s := newSite(t, "")
	s.asKeyWith(`"portal:create","webhooks:manage"`).call(403, "POST", "/v1/portal-links", link)
	s.asKeyWith(`"portal:create","webhooks:reveal"`).call(201, "POST", "/v1/portal-links", link)
	s.has(s.call(201, "POST", "/v1/portal-links", link), "warnings", "")
}
