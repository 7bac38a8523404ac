package inbound

import (
	"errors"
	"net/url"
	"strconv"
	"strings"
	"time"

	"github.com/surehook/surehook/internal/core/wire/profiles"
	"github.com/surehook/surehook/internal/core/wire/recorded"
	"github.com/surehook/surehook/internal/source"
	"github.com/surehook/surehook/signing"
)

var errSignableBody = errors.New("the body could be a handshake's challenge, so its signature proves nothing")

// customHMAC is a provider whose format the operator or a preset describes.
type customHMAC struct {
	*source.HMAC
	authenticator   *recorded.Authenticator
	signsChallenges bool

	// The source's public URL, which a proxy may have changed in the request.
	origin string
	path   string
}

func hmacProvider(name string, hook *source.Webhook, public *url.URL) (p provider, err error) {
	c := &customHMAC{HMAC: hook.HMAC, path: pathPrefix + name}
	c.signsChallenges = hook.Handshake != nil && hook.Handshake.HMACField != ""
	if public != nil {
		c.origin = public.Scheme + "://" + public.Host
		c.path = strings.TrimRight(public.EscapedPath(), "/") + c.path
	} else if c.UsesURL() {
		return provider{}, errors.New("{url} requires public-url")
	}
	var secrets []string
	for _, secret := range hook.Secrets {
		secrets = append(secrets, string(secret))
	}
	if c.authenticator, err = recorded.NewAuthenticator(c.Signature, c.Headers, secrets); err != nil {
		return provider{}, err
	}
	return provider{verify: c.verify, decode: labeled(hook.Labels)}, nil
}

func (c *customHMAC) verify(req *request) error {
	value := req.Header.Get(c.Signature.Header)
	if value == "" {
		return signing.ErrMissingHeader
	}
	if c.signsChallenges && signable(req.body) {
		return errSignableBody
	}
	value, ok := strings.CutPrefix(value, c.Prefix)
	if !ok {
		return signing.ErrNoMatch
	}
	r := &recorded.Request{Method: req.Method, Target: c.path + req.querySuffix(), Header: req.Header.Clone(), Body: req.body}
	r.Header.Set(c.Signature.Header, value)
	proof, err := c.authenticator.Authenticate(r, c.origin+r.Target)
	if err != nil {
		return err
	}
	req.secretIndex = proof.Secret
	req.verified.ID = proof.ID
	// A second is too coarse to stand in for an ID: distinct events can share it and their body.
	if c.Signs(profiles.TimestampMS) {
		req.signedMillis = strconv.FormatInt(proof.Time.UnixMilli(), 10)
	}
	return c.checkAge(proof.Time)
}

func (c *customHMAC) checkAge(signedAt time.Time) error {
	switch age := time.Since(signedAt); {
	case !c.SignsTime():
		return nil
	case age > c.Tolerance:
		return signing.ErrTooOld
	case age < -c.Tolerance:
		return signing.ErrTooNew
	}
	return nil
}
