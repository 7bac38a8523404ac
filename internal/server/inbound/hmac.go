package inbound

import (
	"cmp"
	"errors"
	"fmt"
	"net/url"
	"slices"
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
	labels          source.Labels
	signsChallenges bool

	// The source's public URL, which a proxy may have changed in the request.
	origin string
	path   string
}

func hmacProvider(name string, hook *source.Webhook, public *url.URL) (p provider, err error) {
	c := &customHMAC{HMAC: hook.HMAC, labels: hook.Labels, path: pathPrefix + name}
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
	signedIDs := c.signedValues(proof, profiles.DeliveryID, profiles.ID)
	if req.Header.Get(c.labels.IDHeader) != "" { // without the header, the signed ID is used
		if err := c.checkLabel(req, c.labels.IDHeader, signedIDs); err != nil {
			return err
		}
	}
	if err := c.checkLabel(req, c.labels.TypeHeader, c.signedValues(proof, profiles.Type)); err != nil {
		return err
	}
	req.secretIndex = proof.Secret
	req.verified.ID = cmp.Or(cmp.Or(signedIDs...), proof.Values[profiles.DeliveryID], proof.Values[profiles.ID])
	// A second is too coarse to stand in for an ID: distinct events can share it and their body.
	if c.Signs(profiles.TimestampMS) {
		req.signedMillis = strconv.FormatInt(proof.Time.UnixMilli(), 10)
	}
	return c.checkAge(proof.Time)
}

// signedValues returns a request's values for those of the placeholders that the signature covers.
func (c *customHMAC) signedValues(proof recorded.Proof, placeholders ...profiles.Placeholder) (values []string) {
	for _, p := range placeholders {
		if c.Signs(p) {
			values = append(values, proof.Values[p])
		}
	}
	return values
}

// checkLabel ensures that the header of an event's ID or type repeats a value that is signed
// elsewhere. The authenticator has already checked a header that has a template.
func (c *customHMAC) checkLabel(req *request, header string, signed []string) error {
	if header == "" || len(signed) == 0 || c.HasTemplate(header) {
		return nil
	}
	stated := req.Header.Values(header)
	if len(stated) == 0 || slices.ContainsFunc(stated, func(value string) bool { return !slices.Contains(signed, value) }) {
		return fmt.Errorf("%w: %s must repeat the signed value", recorded.ErrLayout, header)
	}
	return nil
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
