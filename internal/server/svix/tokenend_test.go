package svix_test

import (
	"net/http"
	"testing"
	"time"

	"github.com/golang-jwt/jwt/v5"

	"github.com/surehook/surehook/internal/testkit/enginetest"
)

func (s site) asJWTIssued(app string, fromNow time.Duration) site {
	return s.asJWT(jwt.SigningMethodHS256, []byte(jwtSecret),
		jwt.MapClaims{"sub": app, "org": defaultOrg, "iat": time.Now().Add(fromNow).Unix(), "exp": time.Now().Add(time.Hour).Unix()})
}

func (s site) portalStatus(cookie string) int {
	status, _, _ := s.as("").send("GET", "/portal/endpoints", "", "Cookie", cookie)
	return status
}

func TestDeletingAnApplicationEndsItsTokensForGood(t *testing.T) {
	enginetest.EachStore(t, func(t *testing.T, dsn string) {
		s := newShop(t, dsn)
		token := s.asAppToken("shop", `{}`)
		used := s.asJWTIssued(s.appID, -time.Second)
		unused := s.asJWTIssued(s.appID, -time.Minute)
		used.call(200, "GET", "app/shop", "")
		link := s.call(201, "POST", "/v1/portal-links", `{"tenant_id":"shop"}`).Get("url").Str
		cookies := []string{token.openPortal(), s.as(link[len(s.url+"/portal/open?token="):]).openPortal()}
		for _, cookie := range cookies {
			if status := s.portalStatus(cookie); status != http.StatusOK {
				s.Fatalf("the portal before the deletion: status %d", status)
			}
		}

		s.call(204, "DELETE", "app/shop", "")
		s.call(201, "POST", "app", `{"name":"Shop","uid":"shop","surehookImport":{"id":"`+s.appID+`"}}`)
		for _, old := range []site{token, used, unused} {
			old.call(401, "GET", "app/shop/msg", "")
		}
		for _, cookie := range cookies {
			if status := s.portalStatus(cookie); status != http.StatusSeeOther {
				s.Errorf("the portal after the deletion: status %d", status)
			}
		}
		s.asAppToken("shop", `{}`).call(200, "GET", "app/shop/msg", "")
		s.asJWTIssued(s.appID, 2*time.Second).call(200, "GET", "app/shop/msg", "")
	})
}

func TestExpireAllAllowsForClockDifferences(t *testing.T) {
	enginetest.EachStore(t, func(t *testing.T, dsn string) {
		s := newShop(t, dsn)
		ahead := s.asJWTIssued(s.appID, 30*time.Second)
		s.call(204, "POST", "auth/app/shop/expire-all", `{}`)
		s.call(204, "POST", "auth/app/shop/expire-all", `{"expiry":600}`)
		ahead.call(401, "GET", "app/shop", "")
	})
}
