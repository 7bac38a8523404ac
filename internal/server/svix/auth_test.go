package svix_test

import (
	"strings"
	"testing"
	"time"

	"github.com/golang-jwt/jwt/v5"

	"github.com/surehook/surehook/internal/config"
	"github.com/surehook/surehook/internal/core/event/svixid"
	"github.com/surehook/surehook/internal/testkit"
	"github.com/surehook/surehook/internal/testkit/enginetest"
)

var defaultOrg = config.Default().SvixOrg

func (s site) asJWT(method jwt.SigningMethod, key any, claims jwt.MapClaims) site {
	token, err := jwt.NewWithClaims(method, claims).SignedString(key)
	if err != nil {
		s.Fatal(err)
	}
	return s.as(token)
}

func (s site) asAppJWT(app string, lifetime time.Duration) site {
	return s.asJWT(jwt.SigningMethodHS256, []byte(jwtSecret), jwt.MapClaims{"sub": app, "org": defaultOrg, "iat": time.Now().Unix(), "exp": time.Now().Add(lifetime).Unix()})
}

func (s site) asAppToken(app, options string) site {
	return s.as(s.call(200, "POST", "auth/app-portal-access/"+app, options).Get("token").Str)
}

func (s site) openPortal() (cookie string) {
	_, h, _ := s.send("POST", "/portal/open", "token="+s.token, "Content-Type", "application/x-www-form-urlencoded")
	cookie, _, _ = strings.Cut(h.Get("Set-Cookie"), ";")
	return cookie
}

func TestOnlyTheOrganizationsOwnJWTsAreAccepted(t *testing.T) {
	s, key, hs256 := newSite(t, ""), []byte(jwtSecret), jwt.SigningMethodHS256
	org, later := jwt.MapClaims{"sub": defaultOrg}, time.Now().Add(time.Hour).Unix()
	valid := s.asJWT(hs256, key, org)
	valid.asAppToken("new", `{"application":{"name":"n","uid":"new"}}`).call(200, "GET", "app/new", "")
	valid.call(401, "GET", "/v1/webhooks", "")
	if valid.openPortal()+s.openPortal() != "" {
		t.Error("the portal opened without an app token")
	}
	for _, invalid := range []site{
		s.asJWT(hs256, []byte(jwtSecret+"x"), org),
		s.asJWT(jwt.SigningMethodHS512, key, org),
		s.asJWT(jwt.SigningMethodNone, jwt.UnsafeAllowNoneSignatureType, org),
		s.asJWT(hs256, key, jwt.MapClaims{"sub": svixid.New(svixid.Organization)}),
		s.asJWT(hs256, key, jwt.MapClaims{"sub": defaultOrg, "exp": time.Now().Unix() - 1}),
		s.asJWT(hs256, key, jwt.MapClaims{"sub": defaultOrg, "nbf": later}),
		s.asJWT(hs256, key, jwt.MapClaims{"sub": "", "org": defaultOrg, "exp": later}),
		s.asJWT(hs256, key, jwt.MapClaims{"sub": svixid.New(svixid.App), "org": defaultOrg}),
		s.asJWT(hs256, key, jwt.MapClaims{"sub": svixid.New(svixid.App), "org": svixid.New(svixid.Organization), "exp": later}),
		newSite(t, "", func(c *config.Config) { c.SvixJWTSecret = "" }).as(valid.token),
	} {
		invalid.call(401, "GET", "event-type", "")
	}
}

func TestAppTokensReachOneApplicationUntilLogout(t *testing.T) {
	enginetest.OneStore(t, func(t *testing.T, dsn string) {
		s := newSite(t, dsn)
		id := s.call(201, "POST", "app", `{"name":"mine"}`).Get("id").Str
		s.call(201, "POST", "app", `{"name":"other","uid":"other"}`)
		for _, user := range []site{s.asAppToken(id, ""), s.asAppJWT(id, time.Hour)} {
			user.call(200, "GET", "app/"+id, "")
			user.call(404, "GET", "app/other", "")
			user.call(403, "POST", "auth/app-portal-access/"+id, "")
			user.call(401, "GET", "/v1/webhooks", "")
			user.openPortal()
			cookie := user.openPortal()
			user.call(200, "GET", "/portal/endpoints", "", "Cookie", cookie)
			user.call(204, "POST", "auth/logout", "")
			user.call(401, "GET", "app/"+id, "")
			user.call(303, "GET", "/portal/endpoints", "", "Cookie", cookie)
		}
		cookie := s.asAppToken(id, "").openPortal()
		s.call(204, "DELETE", "app/"+id, "")
		s.call(303, "GET", "/portal/endpoints", "", "Cookie", cookie)
	})
}

func TestAppTokensExpire(t *testing.T) {
	enginetest.OneStore(t, func(t *testing.T, dsn string) {
		s := newSite(t, dsn)
		id := s.call(201, "POST", "app", `{"name":"n"}`).Get("id").Str
		expect := func(status int, users ...site) {
			s.Helper()
			for _, user := range users {
				user.call(status, "GET", "app/"+id, "")
			}
		}
		expire := "auth/app/" + id + "/expire-all"
		named, plain, used, unused := s.asAppToken(id, `{"sessionId":"a"}`), s.asAppToken(id, ""), s.asAppJWT(id, time.Hour), s.asAppJWT(id, 2*time.Hour)
		s.call(204, "POST", expire, `{"sessionIds":["a"]}`)
		s.call(204, "POST", expire, `{"expiry":600}`)
		expect(401, named)
		expect(200, plain, used)
		s.call(204, "POST", expire, `{}`)
		s.call(204, "POST", expire, `{"expiry":600}`)
		expect(200, s.asAppToken(id, ""))
		expect(401, plain, used, unused)

		brief := s.asAppToken(id, `{"expiry":1}`)
		testkit.WaitFor(s, time.Minute, "the token's expiry", func() bool {
			status, _, _ := brief.send("GET", "app/"+id, "")
			return status == 401
		})
	})
}

func TestAppTokenRestrictionsAreHonoredOrRefused(t *testing.T) {
	s := newSite(t, "")
	s.call(201, "POST", "app", `{"name":"n","uid":"a"}`)
	for _, options := range []string{`{"readOnly":true}`, `{"capabilities":["ViewBase"]}`, `{"readOnly":true,"capabilities":["ViewBase","ManageEndpoint"]}`} {
		s.asAppToken("a", options).call(403, "POST", "app/a/endpoint", `{"url":"`+s.url+`"}`)
	}
	s.call(201, "PUT", "event-type/hidden", `{"description":"","featureFlags":["beta"]}`)
	s.asAppToken("a", `{"featureFlags":[]}`).call(404, "GET", "event-type/hidden", "")
	s.asAppToken("a", `{"featureFlags":["beta"]}`).call(200, "GET", "event-type/hidden", "")
}

func TestThePortalShowsAMessage(t *testing.T) {
	s := newSite(t, "")
	id := s.call(202, "POST", "app/a/msg", `{"eventType":"t","eventId":"order-17","tags":["tag-18"],"payload":{},"application":{"name":"n","uid":"a"}}`).Get("id").Str
	page := s.call(200, "GET", "/portal/events/"+id, "", "Cookie", s.asAppToken("a", "").openPortal()).Raw
	if !strings.Contains(page, "order-17") || !strings.Contains(page, "tag-18") {
		t.Error("the page lacks the eventId or the tag")
	}
}
