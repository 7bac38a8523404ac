package svix_test

import (
	"fmt"
	"net/url"
	"strings"
	"testing"
	"time"

	"github.com/golang-jwt/jwt/v5"

	"github.com/surehook/surehook/internal/config"
)

func TestAnOrganizationMayHaveAnyName(t *testing.T) {
	for _, org := range []string{"org_shop", "org_Müller & Co"} {
		loaded, err := config.Load(config.Source{Environ: []string{"SUREHOOK_SVIX_ORG=" + org}})
		if err != nil {
			t.Fatal(err)
		}
		s := newSite(t, func(c *config.Config) { c.SvixOrg = loaded.SvixOrg })
		as := func(claims jwt.MapClaims) site { return s.asJWT(jwt.SigningMethodHS256, []byte(jwtSecret), claims) }
		app := as(jwt.MapClaims{"sub": org}).call(201, "POST", "app", `{"name":"n"}`).Get("id").Str
		later := time.Now().Add(time.Hour).Unix()
		as(jwt.MapClaims{"sub": app, "org": org, "exp": later}).call(200, "GET", "app/"+app, "")
		for _, other := range []jwt.MapClaims{{"sub": defaultOrg}, {"sub": app, "org": defaultOrg, "exp": later}} {
			if detail := as(other).call(401, "GET", "app/"+app, "").Get("detail").Str; !strings.Contains(detail, "--svix-org") {
				t.Errorf("%v: %s", other, detail)
			}
		}
	}
}
