package svix_test

import (
	"bufio"
	"fmt"
	"net"
	"net/http"
	"regexp"
	"runtime"
	"slices"
	"strings"
	"testing"

	"github.com/surehook/surehook/internal/config"
	"github.com/surehook/surehook/internal/server/console"
	"github.com/surehook/surehook/internal/server/svix"
	"github.com/surehook/surehook/internal/testkit"
)

// writeRoutes lists the routes of /api/v1, /v1, the console and the portal that take a body.
func (s site) writeRoutes() []string {
	pages, err := console.New(console.Options{})
	if err != nil {
		s.Fatal(err)
	}
	defer pages.Close()
	routes := slices.Concat(svix.Routes(), pages.Routes())
	for path, operations := range s.call(200, "GET", "/openapi.json", "").Get("paths").Map() {
		for method := range operations.Map() {
			routes = append(routes, strings.ToUpper(method)+" "+path)
		}
	}
	writes := regexp.MustCompile(`^(POST|PUT|PATCH|DELETE) `)
	logins := regexp.MustCompile(`(console|portal)/(login|logout|open)$`) // open to anyone, with small forms
	return slices.DeleteFunc(routes, func(route string) bool { return !writes.MatchString(route) || logins.MatchString(route) })
}

// announce sends a request's head with Expect: 100-continue, and returns the first status.
// That is 100 if the server starts to read the body.
func (s site) announce(route, cookies string) int {
	conn, err := new(net.Dialer).DialContext(s.Context(), "tcp", strings.TrimPrefix(s.url, "http://"))
	if err != nil {
		s.Fatal(err)
	}
	defer func() { _ = conn.Close() }()
	media := "application/json"
	if console.Takes(strings.Fields(route)[1]) {
		media = "application/x-www-form-urlencoded"
	}
	const head = "%s HTTP/1.1\r\nHost: localhost\r\nAuthorization: Bearer %s\r\nCookie: %s\r\nContent-Type: %s\r\n" +
		"Content-Length: 1000\r\nExpect: 100-continue\r\n\r\n"
	if _, err := fmt.Fprintf(conn, head, regexp.MustCompile(`\{\w+}`).ReplaceAllString(route, "shop"), s.token, cookies, media); err != nil {
		s.Fatal(err)
	}
	res, err := http.ReadResponse(bufio.NewReader(conn), nil)
	if err != nil {
		s.Fatalf("%s: %v", route, err)
	}
	return res.StatusCode
}

// signIn returns a new key, and the cookies of a console session and of a portal session.
func (s site) signIn(key, appToken string) (site, string) {
	s.call(201, "POST", "app", `{"name":"n","uid":"shop"}`)
	portal := s.asAppToken("shop", appToken).openPortal()
	user := s.as(s.call(201, "POST", "/v1/keys", testkit.Scoped(key)).Get("key").Str)
	_, h, _ := s.send("POST", "/console/login", "key="+user.token, "Content-Type", "application/x-www-form-urlencoded")
	operator, _, _ := strings.Cut(h.Get("Set-Cookie"), ";")
	return user, operator + "; " + portal
}

func TestEveryRouteChecksThePermissionBeforeTheBody(t *testing.T) {
	s := newSite(t, "")
	reader, cookies := s.signIn(`{"permissions":["read"]}`, `{"readOnly":true}`)
	forReaders := regexp.MustCompile(`/(preview|expressions|auth/logout|redrive-dlq)$`)
	for _, route := range s.writeRoutes() {
		want := http.StatusForbidden
		if forReaders.MatchString(route) && route != "POST /v1/sources/preview" { // that one shows refused messages
			want = http.StatusContinue
		}
		if got := reader.announce(route, cookies); got != want {
			t.Errorf("%s: status %d, want %d", route, got, want)
		}
	}
	if got := s.asAppToken("shop", "").announce("POST /api/v1/operational-webhook/endpoint", ""); got != http.StatusForbidden {
		t.Errorf("an app token got %d for an operational endpoint", got)
	}
}

func TestEveryRouteChecksTheRateBeforeTheBody(t *testing.T) {
	s := newSite(t, "", func(c *config.Config) { c.KeyRate = 3 })
	user, cookies := s.signIn(`{"permissions":["read","admin","events:write","events:pull","webhooks:manage"]}`, "")
	for _, route := range s.writeRoutes() {
		if strings.Contains(route, "/portal/sessions/") { // this portal lacks events:pull
			continue
		}
		status := http.StatusContinue
		for try := 0; try < 200 && status == http.StatusContinue; try++ {
			status = user.announce(route, cookies)
		}
		if status != http.StatusTooManyRequests {
			t.Errorf("%s: status %d, want 429", route, status)
		}
	}
}

func TestRefusedBodiesAreNotDecoded(t *testing.T) {
	s := newSite(t, "")
	s.call(201, "POST", "app", `{"name":"n","uid":"shop"}`)
	objects := "[" + strings.Repeat(`{"":0},`, 290_000) + "{}]"
	texts := "[" + strings.Repeat(`"",`, 650_000) + `""]`
	for _, c := range []struct{ path, field, value string }{
		{"msg", "deliverAt", objects}, {"msg/precheck/active", "deliverAt", objects}, {"msg", "channels", texts},
		{"endpoint", "filterTypes", texts}, {"endpoint/e/bulk-replay", "eventTypes", texts},
	} {
		body := `{"eventType":"a","payload":{},"` + c.field + `":` + c.value + `}`
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		s.has(s.call(422, "POST", "app/shop/"+c.path, body), "detail.0.loc.1", `"`+c.field+`"`)
		runtime.ReadMemStats(&after)
		if used := after.TotalAlloc - before.TotalAlloc; used > 8*uint64(len(body)) {
			t.Errorf("%s with %s allocated %d bytes for a body of %d", c.path, c.field, used, len(body))
		}
	}
	s.call(202, "POST", "app/shop/msg", `{"eventType":"a","application":{"name":"n","uid":"shop"},"payload":{"a":`+objects+`}}`)
}
