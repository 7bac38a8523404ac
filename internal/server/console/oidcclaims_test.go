package console_test

import (
	"testing"

	"github.com/surehook/surehook"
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
