package console_test

import (
	"log/slog"
	"strings"
	"testing"

	"github.com/surehook/surehook/internal/server/console"
	"github.com/surehook/surehook/internal/testkit"
)

func TestOIDCReadsMissingClaimsFromUserInfo(t *testing.T) {
	type claims = map[string]any
	const ann = "ann@example.com"
	noFlag := claims{"groups": nil, "email_verified": nil}
	for name, c := range map[string]struct {
		token, userInfo claims
		status          int
		message         string
	}{
		"flag at UserInfo":        {noFlag, claims{"sub": "u-1", "email": ann, "email_verified": true}, 200, ""},
		"groups at UserInfo":      {noFlag, claims{"sub": "u-1", "groups": []string{"ops"}}, 200, ""},
		"Entra ID":                {claims{"groups": nil, "email_verified": nil, "xms_edov": true}, claims{"sub": "u-1"}, 200, ""},
		"token suffices":          {claims{"groups": nil}, nil, 200, ""},
		"UserInfo fails":          {noFlag, nil, 502, ""},
		"another user":            {noFlag, claims{"sub": "u-2", "groups": []string{"ops"}}, 502, ""},
		"flag of another address": {noFlag, claims{"sub": "u-1", "email": "ann@example.org", "email_verified": true}, 403, "email_verified"},
		"flag without an address": {claims{"groups": nil, "email": nil}, claims{"sub": "u-1", "email": ann}, 403, "email_verified"},
		"token says unverified":   {claims{"groups": nil, "email_verified": false, "xms_edov": true}, claims{"sub": "u-1", "email": ann, "email_verified": true}, 403, "verified your email"},
	} {
		t.Run(name, func(t *testing.T) {
			p := newIDP(t)
			p.play(script{claims: c.token, userInfo: c.userInfo, hasUserInfo: true})
			b := lite(t, p.login("groups=ops=admin", "email=*@example.com=read")).browser()
			b.sees(b.get("/console/oidc"), c.status, c.message)
		})
	}
}

func TestWildcardEmailRuleWithGoogleLogsAWarning(t *testing.T) {
	for rule, want := range map[string]bool{"email=*@example.com=read": true, "email=ann@example.com=read": false, "hd=example.com=read": false} {
		var log testkit.Buffer
		lite(t, newIDP(t).login(rule), func(o *console.Options) {
			o.OIDC.Issuer, o.Logger = "https://accounts.google.com", slog.New(slog.NewTextHandler(&log, nil)) // contacted only at a login
		})
		if strings.Contains(log.String(), "personal Google accounts") != want {
			t.Errorf("%s: logged %q", rule, &log)
		}
	}
}
