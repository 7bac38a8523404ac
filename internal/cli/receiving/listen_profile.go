package receiving

import (
	"cmp"
	"net/http"
	"time"

	"github.com/surehook/surehook/internal/cli/kit"
	"github.com/surehook/surehook/internal/cli/receiving/diagnose"
	"github.com/surehook/surehook/internal/core/secret/credential"
	"github.com/surehook/surehook/internal/core/wire"
	"github.com/surehook/surehook/internal/core/wire/recorded"
	"github.com/surehook/surehook/signing"
)

// listenedProfile is the custom profile whose requests a listener gets.
type listenedProfile struct {
	format   *recorded.Format
	receiver recorded.Receiver
}

// checkSecrets refuses a secret with which no request could be valid.
func (p *listenedProfile) checkSecrets(secrets []string) error {
	for _, secret := range secrets {
		if _, err := wire.ParseKeys(p.format.Profile(), secret); err != nil {
			return badSecret(err)
		}
	}
	return nil
}

// verify is listener.verify for a custom profile. Without secrets, it accepts every request.
func (p *listenedProfile) verify(r *received, secrets []string, now time.Time) (right bool) {
	request := r.request()
	identity := p.format.Identify(request)
	r.ID = identity.ID
	r.Attempt = identity.Attempt
	r.Signature = "unchecked"
	if len(secrets) == 0 {
		return true
	}
	v, err := diagnose.JudgeProfile(diagnose.ProfileInput{Format: p.format, Receiver: p.receiver, Secrets: secrets, Request: request, Now: now, Tolerance: signing.Tolerance})
	if v.Valid {
		r.Signature = "valid"
		return true
	}
	r.Signature = whyNot(cmp.Or(err, v.Reason))
	r.Status = http.StatusUnauthorized
	r.Causes = v.Causes
	return false
}

// signAgain gives a recorded request a fresh time and signatures.
func (p *listenedProfile) signAgain(r *received, secret string, now time.Time) error {
	keys, err := wire.ParseKeys(p.format.Profile(), secret)
	if err != nil {
		return badSecret(err)
	}
	request := r.request()
	if err := p.format.SignAgain(request, p.receiver, keys, now); err != nil {
		return kit.Usage("--sign-again: %s", err)
	}
	r.setBody(request.Body)
	return nil
}

// shown returns a request for standard output, which must not have the secret. p may be nil.
func (p *listenedProfile) shown(r *received) *received {
	if p == nil {
		return r
	}
	shown := *r
	shown.Header = r.Header.Clone()
	for name := range shown.Header {
		if p.format.SendsSecretIn(name) {
			shown.Header.Set(name, credential.Hidden)
		}
	}
	return &shown
}
