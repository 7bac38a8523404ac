package endpoint

import (
	"crypto/hmac"
	"errors"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/endpoint/endpointsettings"
	"github.com/surehook/surehook/internal/core/secret/seal"
	"github.com/surehook/surehook/internal/core/text/parse"
	"github.com/surehook/surehook/internal/core/wire/profiles"
)

// PreviousSecret names a rotation's overlap in errors and in lists of settings.
const PreviousSecret = "previous_secret"

// Changed is endpointsettings.Changed, with PreviousSecret if the overlap differs.
func Changed(was, is *surehook.Endpoint) []string {
	names := endpointsettings.Changed(was, is)
	replaced := was.Secrets.Previous != is.Secrets.Previous && was.Profile == is.Profile // a new profile encrypts it again
	if replaced || !was.Secrets.PreviousUntil.Equal(is.Secrets.PreviousUntil) {
		names = append(names, PreviousSecret)
	}
	return names
}

// HasOverlap reports whether an older secret still signs.
func (sc *Secrets) HasOverlap(ep *surehook.Endpoint) bool {
	return ep.Secrets.PreviousUntil.After(sc.Now())
}

// EndOverlap removes all secrets but the current one.
func EndOverlap(ep *surehook.Endpoint) {
	ep.Secrets.Previous = ""
	ep.Secrets.PreviousUntil = time.Time{}
	ep.RetiredSecrets = nil
}

// OverlapOf reports whether given is an older secret that still signs, and until when.
func (sc *Secrets) OverlapOf(ep *surehook.Endpoint, given string) (until time.Time, signs bool) {
	raw, err := sc.parsePrevious(ep, given)
	if err != nil {
		return time.Time{}, false
	}
	previous := surehook.RetiredSecret{Sealed: ep.Secrets.Previous, Until: ep.Secrets.PreviousUntil}
	for _, old := range append([]surehook.RetiredSecret{previous}, ep.RetiredSecrets...) {
		if !old.Until.After(sc.Now()) {
			continue
		}
		stored, err := sc.Keys.Open(seal.SecretTable, seal.PreviousColumn, ep.ID, old.Sealed)
		if err == nil && hmac.Equal(stored, raw) {
			return old.Until, true
		}
	}
	return time.Time{}, false
}

// SetPrevious makes given sign beside the current secret, as after a rotation. It is
// idempotent. A time in the past only ends the overlap of that secret.
func (sc *Secrets) SetPrevious(ep *surehook.Endpoint, given string, until time.Time) error {
	if given == "" {
		return nil
	}
	until = until.Truncate(time.Millisecond) // which every store keeps
	stored, signs := sc.OverlapOf(ep, given)
	remaining := until.Sub(sc.Now())
	switch p := profiles.Of(ep); {
	case remaining <= 0:
		if signs {
			EndOverlap(ep)
		}
		return nil
	case stored.Truncate(time.Millisecond).Equal(until):
		return nil
	case ep.Pulled():
		return surehook.Invalid(PreviousSecret, notForPull)
	case p.OverlapMax == 0:
		return surehook.Invalid(PreviousSecret, "cannot be used, because the profile "+p.Name+" carries only one signature; give only the secret that the receiver verifies, or use a profile whose signatures have a separator")
	case remaining > p.OverlapMax:
		return surehook.Invalid("previous_secret_expires_at", "must be at most "+parse.FormatDuration(p.OverlapMax)+" from now with the profile "+p.Name)
	}
	raw, err := sc.parsePrevious(ep, given)
	if err != nil {
		return err
	}
	if sc.IsCurrent(ep, raw) {
		return surehook.Invalid(PreviousSecret, "must differ from the current secret")
	}
	ep.RetiredSecrets = nil
	ep.Secrets.PreviousUntil = until
	ep.Secrets.Previous, err = sc.Keys.Seal(seal.SecretTable, seal.PreviousColumn, ep.ID, raw)
	return err
}

// parsePrevious is Parse for a second secret, which cannot change the signature scheme.
func (sc *Secrets) parsePrevious(ep *surehook.Endpoint, given string) ([]byte, error) {
	parsed := *ep
	raw, _, err := sc.Parse(&parsed, given)
	if invalid, ok := errors.AsType[*surehook.Error](err); ok && len(invalid.Fields) > 0 {
		return nil, surehook.Invalid(PreviousSecret, invalid.Fields[0].Message)
	}
	if parsed.Signature != ep.Signature {
		return nil, surehook.Invalid(PreviousSecret, "must be the same kind of key as secret")
	}
	return raw, err
}
