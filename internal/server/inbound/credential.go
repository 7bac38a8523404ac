package inbound

import (
	"errors"

	"github.com/surehook/surehook/internal/source"
)

var (
	errNoCredential    = errors.New("the token or password is missing")
	errWrongCredential = errors.New("the credentials do not match")
)

// credentialProvider accepts requests that carry a secret, as a token or as a password.
func credentialProvider(hook *source.Webhook) provider {
	p := provider{verify: func(req *request) error { return verifyCredential(hook, req) }, decode: labeled(hook.Labels)}
	if hook.Credential.Username != "" {
		p.challenge = `Basic realm="inbound", charset="UTF-8"` // some clients send no password until they get this
	}
	return p
}

func verifyCredential(hook *source.Webhook, req *request) error {
	c := hook.Credential
	given := req.Header.Get(c.Header)
	if given == "" {
		return errNoCredential
	}
	prefix := c.Prefix
	if c.Username != "" { // one comparison, which does not reveal whether the name was right
		username, password, _ := req.BasicAuth()
		given = username + ":" + password
		prefix = c.Username + ":"
	}
	for _, secret := range hook.Secrets {
		if equalTokens(given, prefix+string(secret)) {
			return nil
		}
	}
	return errWrongCredential
}
