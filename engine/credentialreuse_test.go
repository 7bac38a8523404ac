package engine

import (
	"testing"

	"github.com/surehook/surehook"
)

func TestStoredSecretsAreNotReusedForAnotherServer(t *testing.T) {
	oauth := func(secret, audience string, scopes ...string) *surehook.OAuth2 {
		return &surehook.OAuth2{TokenURL: "https://id.example/token", ClientID: "c", ClientSecret: secret, Audience: audience, Scopes: scopes}
	}
	withResource := oauth("", "api", "a", "b")
	withResource.Resource = "urn:other"
	withOAuth := surehook.Credentials{OAuth2: oauth("sealed", "api", "a", "b")}
	withPassword := surehook.Credentials{BasicAuth: &surehook.BasicAuth{Username: "u", Password: "sealed"}}
	withKey := surehook.Credentials{TLS: &surehook.ClientTLS{Certificate: "pem", PrivateKey: "sealed"}}
	samePlace, otherPort := new("https://A.example:443/new"), new("https://a.example:8443/")
	for name, c := range map[string]struct {
		stored  surehook.Credentials
		patch   Patch
		refused bool
	}{
		"new path":                {withOAuth, Patch{URL: samePlace}, false},
		"new port":                {withOAuth, Patch{URL: otherPort}, true},
		"new port, secret given":  {withOAuth, Patch{URL: otherPort, OAuth2: oauth("s", "api")}, false},
		"new port, OAuth removed": {withOAuth, Patch{URL: otherPort, OAuth2: &surehook.OAuth2{}}, false},
		"reordered scopes":        {withOAuth, Patch{OAuth2: oauth("", "api", "b", "a")}, false},
		"new scope":               {withOAuth, Patch{OAuth2: oauth("", "api", "a", "b", "c")}, true},
		"new resource":            {withOAuth, Patch{OAuth2: withResource}, true},
		"new audience":            {withOAuth, Patch{OAuth2: oauth("", "other", "a", "b")}, true},
		"password omitted":        {withPassword, Patch{URL: otherPort, BasicAuth: &surehook.BasicAuth{Username: "u"}}, true},
		"password untouched":      {withPassword, Patch{URL: otherPort}, true},
		"password given":          {withPassword, Patch{URL: otherPort, BasicAuth: &surehook.BasicAuth{Username: "u", Password: "p"}}, false},
		"client certificate":      {withKey, Patch{URL: otherPort}, true},
		"only a CA":               {surehook.Credentials{TLS: &surehook.ClientTLS{CA: "pem"}}, Patch{URL: otherPort}, false},
	} {
		for _, required := range []bool{false, true} {
			c.patch.RequireSecrets = required
			err := c.patch.guardCredentials(&surehook.Endpoint{URL: "https://a.example/old", Credentials: c.stored})
			if want := c.refused && (required || c.patch.URL != nil); (err != nil) != want {
				t.Errorf("%s, with RequireSecrets %t: %v", name, required, err)
			}
		}
	}
}
