package inbound

import (
	"errors"
	"strconv"
	"time"

	"github.com/surehook/surehook/internal/core/wire/hmacsig"
	"github.com/surehook/surehook/internal/source"
	"github.com/surehook/surehook/signing"
)

var errSignableBody = errors.New("the body could be a handshake's challenge, so its signature proves nothing")

// customHMAC is a provider whose format the operator or a preset describes.
type customHMAC struct {
	*source.HMAC
	secrets         []source.Secret
	signsChallenges bool
}

func hmacProvider(hook *source.Webhook) provider {
	c := &customHMAC{HMAC: hook.HMAC, secrets: hook.Secrets}
	c.signsChallenges = hook.Handshake != nil && hook.Handshake.HMACField != ""
	return provider{verify: c.verify, decode: single(jsonData, c.describe)}
}

func (c *customHMAC) verify(req *request) error {
	signature := req.Header.Get(c.Signature.Header)
	if signature == "" {
		return signing.ErrMissingHeader
	}
	if c.signsChallenges && signable(req.body) {
		return errSignableBody
	}
	signedAt, err := c.signedAt(req)
	if err != nil {
		return err
	}
	format := c.Signature
	for i, secret := range c.secrets {
		format.Secret = string(secret)
		if hmacsig.Matches(&format, signedAt, req.body, signature) {
			req.secretIndex = i
			return nil
		}
	}
	return signing.ErrNoMatch
}

// signedAt returns the zero time if the format has no timestamp.
func (c *customHMAC) signedAt(req *request) (time.Time, error) {
	if c.Signature.TimestampHeader == "" {
		return time.Time{}, nil
	}
	text := req.Header.Get(c.Signature.TimestampHeader)
	if text == "" {
		return time.Time{}, signing.ErrMissingHeader
	}
	seconds, err := strconv.ParseInt(text, 10, 40) // milliseconds do not fit
	if err != nil {
		return time.Time{}, signing.ErrMalformedTimestamp
	}
	signedAt := time.Unix(seconds, 0)
	switch age := time.Since(signedAt); {
	case age > c.Tolerance:
		return time.Time{}, signing.ErrTooOld
	case age < -c.Tolerance:
		return time.Time{}, signing.ErrTooNew
	}
	return signedAt, nil
}

func (c *customHMAC) describe(req *request, m *message) {
	if c.TypeHeader != "" {
		m.kind = req.Header.Get(c.TypeHeader)
	} else {
		m.kind = m.field(c.TypeField)
	}
	if c.UniqueBody {
		m.identity = []string{} // not nil, so the type and data alone identify it
	}
	if id := req.Header.Get(c.IDHeader); id != "" {
		m.identity = []string{id}
	}
	if c.IDField == "" {
		return
	}
	m.signedID = m.field(c.IDField)
	m.objectID = true
}
