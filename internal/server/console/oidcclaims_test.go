package console_test

import (
	"context"
	"log/slog"
	"net"
	"net/http"
	"net/http/httptest"
	"net/url"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/server/console"
	"github.com/surehook/surehook/internal/testkit"
)

func TestOIDCDoesNotReadAnUnknownClaimAsEmpty(t *testing.T) {
	type claims = map[string]any
	const tenantRule, everyone, leftOut = "groups=acme=manage@tenant:acme", "email=*@example.com=read", "left out your groups claim"
	without := func(name string) claims {
		return claims{"sub": "u-1", "groups": nil, "_claim_names": claims{name: "src1"},
			"_claim_sources": claims{"src1": claims{"endpoint": "https://directory.invalid/users/u-1/getMemberObjects"}}}
	}
	overage := without("groups")
	nothingMore := claims{"sub": "u-1"}
	for name, c := range map[string]struct {
		first, second   string
		token, userInfo claims // UserInfo fails if it has no claims
		status          int
		message         string
	}{
		"too many groups":             {tenantRule, everyone, overage, nothingMore, 403, leftOut},
		"too many, and no UserInfo":   {tenantRule, everyone, overage, nil, 403, leftOut},
		"hasgroups":                   {tenantRule, everyone, claims{"groups": nil, "hasgroups": true}, nothingMore, 403, leftOut},
		"withheld by UserInfo":        {tenantRule, everyone, without("other"), overage, 403, leftOut},
		"a nested claim":              {"access.roles=acme=read@tenant:acme", everyone, without("access"), nothingMore, 403, "left out your access.roles claim"},
		"UserInfo has the groups":     {tenantRule, "sub=other=read", overage, claims{"sub": "u-1", "groups": []string{"acme"}}, 200, ""},
		"an earlier rule matches":     {everyone, tenantRule, overage, nothingMore, 200, ""},
		"no rule depends on it":       {"roles=ops=admin", everyone, overage, nothingMore, 200, ""},
		"in no group":                 {tenantRule, everyone, claims{"groups": nil}, nothingMore, 200, ""},
		"UserInfo hides a scope":      {tenantRule, everyone, claims{"groups": nil}, nil, 502, ""},
		"UserInfo hides a lower role": {"groups=interns=read", "email=*@example.com=manage", claims{"groups": nil}, nil, 502, ""},
		"UserInfo hides a wider role": {"groups=ops=manage", everyone + "@tenant:acme", claims{"groups": nil}, nil, 200, ""},
	} {
		t.Run(name, func(t *testing.T) {
			p := newIDP(t)
			p.play(script{claims: c.token, userInfo: c.userInfo, hasUserInfo: true})
			b := lite(t, p.login(c.first, c.second)).browser()
			b.sees(b.get("/console/oidc"), c.status, c.message)
			if signedIn := b.get("/console/").URL.Path != "/console/login"; signedIn != (c.status == 200) {
				t.Errorf("signed in: %v", signedIn)
			}
		})
	}
}

func TestAuditLogNamesAnEntraUserByObjectID(t *testing.T) {
	for want, claims := range map[string]map[string]any{
		"oidc:object-1":        {"oid": "object-1", "tid": "directory-1", "email_verified": nil},
		"oidc:ann@example.com": {"oid": "object-1", "tid": "directory-1"},
		"oidc:u-1":             {"oid": "organization-1", "email": nil},
	} {
		p := newIDP(t)
		p.play(script{claims: claims})
		s := lite(t, p.login("groups=ops=read"))
		s.browser().goOn("")
		entries, err := s.store.ListAudit(t.Context(), "", surehook.Page{Limit: 1})
		if err != nil {
			t.Fatal(err)
		}
		if entries[0].Actor != want {
			t.Errorf("the actor is %s, want %s", entries[0].Actor, want)
		}
	}
}

func TestOIDCLogsRefusalsWithoutClaimValues(t *testing.T) {
	const eve = "planted@example.com"
	for want, s := range map[string]script{
		"the provider denied the request: invalid_scope no groups":               {refuse: url.Values{"error": {"invalid_scope"}, "error_description": {"no groups"}}},
		"no rule matches; claims received: aud, email, email_verified, exp, iat": {claims: map[string]any{"groups": nil, "email": "planted@example.org", "team": "planted"}},
		"has not verified this email address; claims received: aud":              {claims: map[string]any{"groups": "planted", "email": eve, "email_verified": false}},
		"the claim groups, which the provider replaced":                          {claims: map[string]any{"groups": nil, "email": eve, "hasgroups": true}},
		"claims received: aaaa": {claims: map[string]any{"groups": nil, "email": nil, strings.Repeat("a", 5000): "planted"}},
	} {
		var log testkit.Buffer
		p := newIDP(t)
		s.hasUserInfo, s.userInfo = true, map[string]any{"sub": "u-1"}
		p.play(s)
		b := lite(t, p.login("groups=ops=admin", "email=*@example.com=read"), func(o *console.Options) { o.Logger = slog.New(slog.NewTextHandler(&log, nil)) }).browser()
		b.sees(b.get("/console/oidc"), http.StatusForbidden, "")
		if got := log.String(); !strings.Contains(got, want) || strings.Contains(got, "planted") || strings.Contains(got, "xms_edov") || len(got) > 2000 {
			t.Errorf("logged %q, want %q", got, want)
		}
	}
}

func TestOIDCTellsAWrongIssuerFromAnUnreachableOne(t *testing.T) {
	const wrong, unreachable = "check --oidc-issuer", "is unreachable"
	p := newIDP(t)
	website := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		status, _ := strconv.Atoi(strings.Split(r.URL.Path, "/")[1]) // each issuer below has a number there
		http.Error(w, "<html>", status)
	}))
	defer website.Close()
	for name, c := range map[string]struct {
		issuer    string
		dialError error
		want      string
	}{
		"a trailing slash":    {p.issuer + "/", nil, wrong},
		"an unknown realm":    {p.issuer + "/realms/typo", nil, wrong},
		"an unknown tenant":   {website.URL + "/400", nil, wrong},
		"a web page":          {website.URL + "/200", nil, wrong},
		"an unknown host":     {p.issuer, &net.DNSError{IsNotFound: true}, wrong},
		"a failing DNS":       {p.issuer, &net.DNSError{IsTimeout: true}, unreachable},
		"a closed port":       {p.issuer, syscall.ECONNREFUSED, unreachable},
		"a rate limit":        {website.URL + "/429", nil, unreachable},
		"an overloaded proxy": {website.URL + "/503", nil, unreachable},
	} {
		t.Run(name, func(t *testing.T) {
			b := lite(t, p.login("groups=ops=read"), func(o *console.Options) {
				o.OIDC.Issuer = c.issuer
				if c.dialError != nil {
					o.OIDC.Client = &http.Client{Transport: &http.Transport{DialContext: func(context.Context, string, string) (net.Conn, error) { return nil, c.dialError }}}
				}
			}).browser()
			b.sees(b.get("/console/oidc"), http.StatusBadGateway, c.want)
		})
	}
}
