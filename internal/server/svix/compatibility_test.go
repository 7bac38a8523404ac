package svix_test

import (
	"fmt"
	"net/url"
	"strings"
	"testing"
	"time"

	"github.com/golang-jwt/jwt/v5"

	"github.com/surehook/surehook/internal/config"
	"github.com/surehook/surehook/internal/testkit/enginetest"
)

func TestAnOrganizationMayHaveAnyName(t *testing.T) {
	for _, org := range []string{"org_shop", "org_Müller & Co"} {
		loaded, err := config.Load(config.Source{Environ: []string{"SUREHOOK_SVIX_ORG=" + org}})
		if err != nil {
			t.Fatal(err)
		}
		s := newSite(t, "", func(c *config.Config) { c.SvixOrg = loaded.SvixOrg })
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

func TestMessagesThatSvixAcceptsAreNotLost(t *testing.T) {
	enginetest.EachStore(t, func(t *testing.T, dsn string) {
		m := newMailer(newSite(t, dsn))
		m.has(m.call(202, "POST", "app/a/msg", `{"eventType":"t","data":{"n": 1}}`), "payload", `{"n": 1}`)
		if body := string(m.receiver.Wait(m.T, 1)[0].Body); body != `{"n": 1}` {
			m.Errorf("delivered %s", body)
		}
		m.has(m.publish(`"tags":["müller","say \"hi\"","3","4","5","6"]`), "tags.#", "6")
		for _, tag := range []string{"müller", `say "hi"`, "6"} {
			m.has(m.call(200, "GET", "app/a/msg?tag="+url.QueryEscape(tag), ""), "data.#", "1")
		}
		m.has(m.publish(`"tags":["",7,null,"a\"#b","`+strings.Repeat("x", 513)+`","kept"]`), "tags", `["kept"]`)
		m.has(m.publish(`"tags":[`+strings.Repeat(`"x",`, 200)+`"y"]`), "tags.#", "100")
	})
}

func TestSpellingsThatSvixAccepts(t *testing.T) {
	m := newMailer(newSite(t, ""))
	for given, want := range map[string]string{`/a b?c=d e\u0020`: "/a%20b?c=d%20e", `?q=\u00a0x\r\n`: "/?q=%C2%A0x"} {
		base := strings.Join(strings.SplitN(m.receiver.URL, "/", 4)[:3], "/")
		m.has(m.call(201, "POST", "app/a/endpoint", `{"url":"\n `+base+given+`"}`), "url", `"`+base+want+`"`)
	}
	m.publish(`"eventId":"m"`)
	earlier := time.Now().Add(-time.Hour).UTC()
	for _, layout := range []string{"2006-01-02 15:04:05+00:00", "2006-01-02T15:04:05+0000", "2006-01-02 15:04:05.000 UTC"} {
		at := earlier.Format(layout)
		m.has(m.call(200, "GET", "app/a/msg?after="+url.QueryEscape(at), ""), "data.#", "1")
		m.has(m.call(200, "GET", "app/a/msg?before="+url.QueryEscape(at), ""), "data.#", "0")
		m.call(200, "GET", "app/a/endpoint/e/stats?since="+url.QueryEscape(at), "")
		m.call(202, "POST", "app/a/endpoint/"+m.addEndpoint(`"uid":null`)+"/recover", fmt.Sprintf(`{"since":%q}`, at))
	}
	m.has(m.call(422, "POST", "app/a/endpoint/e/recover", `{"since":"soon"}`), "detail.0.loc", `["body","since"]`)
	m.has(m.call(200, "GET", "//api/v1/app/a/", ""), "uid", `"a"`)
}

func TestListsBehaveAsInSvix(t *testing.T) {
	enginetest.EachStore(t, func(t *testing.T, dsn string) {
		m := newMailer(newSite(t, dsn))
		for _, list := range []string{"app", "app/a/endpoint", "operational-webhook/endpoint", "event-type"} {
			for _, iterator := range []string{"BAD-$$$", "-a%20b"} {
				m.has(m.call(422, "GET", list+"?iterator="+iterator, ""), "detail.0.loc", `["query","iterator"]`)
			}
		}
		m.send("PUT", "/v1/tenants/native:1", `{}`)
		m.call(200, "GET", "app?iterator=native:1", "")

		m.addEndpoint(`"uid":"f"`)
		m.addEndpoint(`"uid":"g"`)
		m.publish(`"eventId":"m"`)
		first := m.await("app/a/msg/m/endpoint?limit=2", "data.#.uid", `["e","f"]`)
		second := m.await("app/a/msg/m/endpoint?iterator="+first.Get("iterator").Str, "data.#.uid", `["g"]`)
		m.await("app/a/msg/m/endpoint?iterator="+second.Get("prevIterator").Str, "data.#.uid", `["e","f"]`)

		for _, schemas := range []string{"{}", "null"} {
			m.send("PUT", "event-type/t", `{"description":"","schemas":`+schemas+`}`)
			m.has(m.call(200, "GET", "event-type/t", ""), "schemas", schemas)
		}
	})
}

func TestAPausedEndpointShowsItsBacklogAndResumes(t *testing.T) {
	enginetest.EachStore(t, func(t *testing.T, dsn string) {
		m := newMailer(newSite(t, dsn))
		const path = "app/a/endpoint/paused"
		m.call(204, "DELETE", "app/a/endpoint/e", "")
		m.addEndpoint(`"uid":"paused","surehookImport":{"id":"ep_` + strings.Repeat("1", 27) + `","paused":true}`)
		for range 3 {
			m.publish(`"eventId":null`)
		}
		m.await(path+"/stats", "pending", "3")
		m.has(m.call(200, "GET", path+"/stats?until="+time.Now().Add(-time.Minute).UTC().Format(time.RFC3339), ""), "pending", "0")
		m.has(m.call(200, "PUT", path, m.call(200, "GET", path, "").Raw), "surehookPaused", "true")
		m.has(m.call(200, "PATCH", path, `{"disabled":null}`), "surehookPaused", "true")
		m.has(m.call(200, "PATCH", path, `{"disabled":false}`), "surehookPaused", "")
		m.await(path+"/stats", "[success,pending]", "[3,0]")
	})
}
