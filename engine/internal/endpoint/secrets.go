package endpoint

import (
	"crypto/hmac"
	"encoding/base64"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"slices"
	"strings"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/event/accept"
	"github.com/surehook/surehook/internal/core/secret/seal"
	"github.com/surehook/surehook/internal/core/wire"
	"github.com/surehook/surehook/internal/core/wire/hmacsig"
	"github.com/surehook/surehook/internal/core/wire/profiles"
	"github.com/surehook/surehook/signing"
)

// ErrHasSecret refuses a rotation to the current secret. A repeated request would otherwise
// displace the old secret, which still has to sign.
var ErrHasSecret = errors.New("the endpoint already has this secret")

const maxTextSecret = 16 << 10

const maxRetiredSecrets = signing.MaxSvixKeys - 1

// Secrets generates, encrypts and rotates signing secrets. Its methods change only the
// endpoint that they are given, and so may run in a transaction.
type Secrets struct {
	Keys    *seal.Keyring
	Entropy io.Reader
	Log     *slog.Logger
	Now     func() time.Time
}

// Parse returns the bytes of a given secret, or of a new one if given is empty, and the form
// in which a receiver needs it. With the svix profile, it sets ep.Signature to match the key.
func (sc *Secrets) Parse(ep *surehook.Endpoint, given string) (raw []byte, shown string, err error) {
	if p := profiles.Of(ep); p.TextSecret() {
		return sc.textSecret(&p, given)
	}
	if IsSvix(ep) && (given != "" || ep.Signature != "v1a") {
		return sc.svixSecret(ep, given)
	}
	if ep.Signature == "v1a" {
		if given != "" {
			return nil, "", surehook.Invalid("secret", "must be omitted for v1a, whose key is generated")
		}
		key, err := signing.NewPrivateKey(sc.Entropy)
		if err != nil {
			return nil, "", err
		}
		raw, err := base64.StdEncoding.DecodeString(strings.TrimPrefix(key.Encode(), "whsk_"))
		return raw, key.Public().Encode(), err // receivers need only the public key
	}
	if given != "" {
		s, err := signing.ParseSecret(given)
		if errors.Is(err, signing.ErrPrefix) {
			return nil, "", surehook.Invalid("secret", err.Error()+"; to sign with a secret of another format, use a custom profile or secondary_signature")
		}
		if err != nil {
			return nil, "", surehook.Invalid("secret", err.Error())
		}
		return s.Bytes(), given, nil
	}
	s, err := signing.NewSecret(sc.Entropy)
	if err != nil {
		return nil, "", err
	}
	return s.Bytes(), s.Encode(), nil
}

// textSecret is Parse for a secret that is stored as text.
func (sc *Secrets) textSecret(p *profiles.Profile, given string) (raw []byte, shown string, err error) {
	switch {
	case len(given) > maxTextSecret:
		return nil, "", surehook.Invalid("secret", fmt.Sprintf("must be at most %d bytes", maxTextSecret))
	case given == "":
		fresh := make([]byte, 32)
		if _, err := io.ReadFull(sc.Entropy, fresh); err != nil {
			return nil, "", err
		}
		given = hex.EncodeToString(fresh)
		if p.Definition != nil {
			given = p.Definition.SecretPrefix + given
		}
	case p.SendsSecret() && !accept.ValidHeaderValue(given):
		return nil, "", surehook.Invalid("secret", "cannot have control characters or surrounding whitespace, because the profile "+p.Name+" sends it in a header")
	}
	if bad := undecodable(p, given); bad != nil {
		return nil, "", surehook.Invalid("secret", bad.Rule())
	}
	return []byte(given), given, nil
}

// undecodable returns why a custom profile cannot decode a secret, or nil.
func undecodable(p *profiles.Profile, secret string) *hmacsig.KeyError {
	_, err := wire.ParseKeys(p, secret)
	bad, _ := errors.AsType[*hmacsig.KeyError](err)
	return bad
}

// ChangeProfile stores ep's secrets in the form that its new profile needs, so that receivers
// keep the same secret. was is the endpoint before the change.
func (sc *Secrets) ChangeProfile(ep, was *surehook.Endpoint) error {
	if ep.Pulled() || ep.Profile == was.Profile {
		return nil
	}
	if !profiles.IsCustom(ep.Profile) && !profiles.IsCustom(was.Profile) {
		return nil
	}
	current, err := sc.convert(ep, was, seal.CurrentColumn, was.Secrets.Current)
	if err != nil {
		return err
	}
	ep.Secrets = surehook.Secrets{Current: current}
	ep.RetiredSecrets = nil
	if !was.Secrets.PreviousUntil.After(sc.Now()) {
		return nil
	}
	if was.Secrets.Previous == "" || len(was.RetiredSecrets) > 0 || profiles.Of(ep).OverlapMax == 0 {
		return surehook.Errorf(surehook.Conflict, "an old secret still signs, and would stop with the profile %s; revoke it, or wait until its overlap ends", ep.Profile)
	}
	ep.Secrets.PreviousUntil = was.Secrets.PreviousUntil
	ep.Secrets.Previous, err = sc.convert(ep, was, seal.PreviousColumn, was.Secrets.Previous)
	return err
}

// convert takes a sealed secret of was, and seals it as if its text had been given for ep.
func (sc *Secrets) convert(ep, was *surehook.Endpoint, column, sealed string) (string, error) {
	raw, err := sc.Keys.Open(seal.SecretTable, column, ep.ID, sealed)
	if err != nil {
		return "", errUndecryptable(err)
	}
	text := string(raw)
	if p := profiles.Of(was); !p.TextSecret() {
		if text, err = VerificationKey(was, raw); err != nil {
			return "", err
		}
	}
	if bad := undecodable(new(profiles.Of(ep)), text); bad != nil {
		return "", surehook.Invalid("profile", "cannot use this endpoint's secret, which "+bad.Rule()+"; first rotate it, without an overlap")
	}
	parsed := *ep
	if raw, _, err = sc.Parse(&parsed, text); err != nil || parsed.Signature != ep.Signature {
		return "", surehook.Invalid("profile", "cannot use this endpoint's secret; first rotate it, without an overlap, to one that "+ep.Profile+" accepts")
	}
	return sc.Keys.Seal(seal.SecretTable, column, ep.ID, raw)
}

func errUndecryptable(cause error) error {
	return surehook.Errorf(surehook.Conflict, "the secret cannot be decrypted; restore the master key or rotate the secret").WithCause(cause)
}

// svixSecret parses or generates a key, and sets the endpoint's signature scheme to match.
func (sc *Secrets) svixSecret(ep *surehook.Endpoint, given string) (raw []byte, shown string, err error) {
	switch {
	case given == "":
		raw = make([]byte, signing.MinSecret)
		if _, err := io.ReadFull(sc.Entropy, raw); err != nil {
			return nil, "", err
		}
	case strings.HasPrefix(given, "whsk_"):
		key, err := signing.ParsePrivateKey(given)
		if err != nil {
			return nil, "", surehook.Invalid("secret", err.Error())
		}
		raw, ep.Signature = key.Bytes(), "v1a"
	default:
		key, err := signing.ParseSvixSecret(given)
		if err != nil {
			return nil, "", surehook.Invalid("secret", err.Error())
		}
		raw, ep.Signature = key.Bytes(), "v1"
	}
	shown, err = VerificationKey(ep, raw)
	return raw, shown, err
}

// VerificationKey encodes the key that a receiver needs, which is never a private key.
func VerificationKey(ep *surehook.Endpoint, raw []byte) (string, error) {
	if ep.Signature == "v1a" {
		key, err := signing.PrivateKeyFromBytes(raw)
		return key.Public().Encode(), err
	}
	key, err := signing.RawSecret(raw)
	return key.Encode(), err
}

// Set makes raw an endpoint's only secret.
func (sc *Secrets) Set(ep *surehook.Endpoint, raw []byte) error {
	sealed, err := sc.seal(ep.ID, raw)
	if err != nil {
		return err
	}
	ep.Secrets = surehook.Secrets{Current: sealed, Readable: IsSvix(ep)}
	ep.RetiredSecrets = nil
	return nil
}

// seal encrypts a secret for the Secrets.Current of the endpoint with an ID.
func (sc *Secrets) seal(id string, raw []byte) (string, error) {
	return sc.Keys.Seal(seal.SecretTable, seal.CurrentColumn, id, raw)
}

// Read decrypts an endpoint's secret, if its profile allows that it is shown again.
func (sc *Secrets) Read(ep *surehook.Endpoint) ([]byte, error) {
	if !IsSvix(ep) {
		return nil, surehook.Errorf(surehook.Forbidden, "a secret can be read back only while its endpoint has the svix profile")
	}
	if !ep.Secrets.Readable {
		return nil, surehook.Errorf(surehook.Forbidden, "only a secret that was set under the svix profile can be read back; rotate it to get a new one")
	}
	raw, err := sc.Keys.Open(seal.SecretTable, seal.CurrentColumn, ep.ID, ep.Secrets.Current)
	if err != nil {
		return nil, errUndecryptable(err)
	}
	return raw, nil
}

// IsCurrent reports whether raw is an endpoint's current secret.
func (sc *Secrets) IsCurrent(ep *surehook.Endpoint, secret []byte) bool {
	raw, err := sc.Keys.Open(seal.SecretTable, seal.CurrentColumn, ep.ID, ep.Secrets.Current)
	return err == nil && hmac.Equal(raw, secret)
}

// Replace gives ep a secret from a file, in a rotation with the profile's default overlap. was is
// the endpoint before the change. If the profile or the scheme changes too, the old secret may
// not suit it, and stops signing.
func (sc *Secrets) Replace(ep, was *surehook.Endpoint, given string) error {
	raw, _, err := sc.Parse(ep, given)
	switch {
	case err != nil:
		return err
	case ep.Profile != was.Profile || ep.Signature != was.Signature:
		return sc.Set(ep, raw)
	case sc.IsCurrent(ep, raw):
		return nil
	}
	_, err = sc.Rotate(ep, given, profiles.Of(ep).OverlapDefault)
	return err
}

// Rotate replaces ep's secret with the given one, or with a new one if that is empty. The
// old secret keeps signing for the overlap. It fails with ErrHasSecret if both would be the same.
func (sc *Secrets) Rotate(ep *surehook.Endpoint, given string, overlap time.Duration) (shown string, err error) {
	if err := profiles.Of(ep).Overlap(overlap); err != nil {
		return "", err
	}
	old := *ep
	raw, shown, err := sc.Parse(ep, given)
	if err != nil {
		return "", err
	}
	if overlap > 0 && sc.IsCurrent(ep, raw) {
		return "", ErrHasSecret
	}
	if overlap == 0 || !IsSvix(ep) {
		ep.RetiredSecrets, old.RetiredSecrets, old.Secrets.Previous = nil, nil, ""
	}
	if IsSvix(ep) {
		return shown, sc.replaceSvixSecret(ep, &old, raw, overlap)
	}
	sealed, err := sc.seal(ep.ID, raw)
	if err != nil {
		return "", err
	}
	ep.Secrets = sc.overlapping(ep, sealed, overlap)
	ep.UpdatedAt = sc.Now()
	return shown, nil
}

// overlapping returns secrets in which the current secret has become the previous one. If it
// cannot be decrypted, there is no overlap, because rotation is the remedy for a lost key.
func (sc *Secrets) overlapping(ep *surehook.Endpoint, sealed string, overlap time.Duration) surehook.Secrets {
	s := surehook.Secrets{Current: sealed}
	if overlap == 0 {
		return s
	}
	raw, err := sc.Keys.Open(seal.SecretTable, seal.CurrentColumn, ep.ID, ep.Secrets.Current)
	if err == nil {
		s.Previous, err = sc.Keys.Seal(seal.SecretTable, seal.PreviousColumn, ep.ID, raw)
	}
	if err != nil {
		sc.Log.Warn("cannot decrypt the previous secret; rotating without an overlap", "webhook_id", ep.ID, "error", err)
		return s
	}
	s.PreviousUntil = sc.Now().Add(overlap)
	return s
}

// RotateSvix is Rotate by Svix's rules: older secrets keep their grace periods, and the
// current secret changes nothing.
func (sc *Secrets) RotateSvix(ep *surehook.Endpoint, given string, grace time.Duration) (shown string, err error) {
	old := *ep
	raw, shown, err := sc.Parse(ep, given)
	if err != nil {
		return shown, err
	}
	if old.Signature == ep.Signature && sc.IsCurrent(ep, raw) {
		return shown, nil
	}
	return shown, sc.replaceSvixSecret(ep, &old, raw, grace)
}

// replaceSvixSecret gives ep a new secret and retires the keys of old, its earlier state.
func (sc *Secrets) replaceSvixSecret(ep, old *surehook.Endpoint, raw []byte, grace time.Duration) error {
	sealed, err := sc.seal(ep.ID, raw)
	if err != nil {
		return err
	}
	var retired []surehook.RetiredSecret
	for _, s := range []surehook.Secrets{sc.overlapping(old, sealed, grace), old.Secrets} {
		retired = append(retired, surehook.RetiredSecret{Sealed: s.Previous, Signature: old.Signature, Until: s.PreviousUntil})
	}
	retired = slices.DeleteFunc(append(retired, old.RetiredSecrets...), func(s surehook.RetiredSecret) bool {
		_, err := sc.Keys.Open(seal.SecretTable, seal.PreviousColumn, ep.ID, s.Sealed)
		return err != nil || !s.Until.After(sc.Now())
	})
	if len(retired) > maxRetiredSecrets {
		return surehook.Errorf(surehook.LimitReached, "%d old secrets still sign; wait until one expires, or rotate without a grace period", maxRetiredSecrets)
	}
	// Secrets are never readable if they were set under another profile, even when given again.
	readable := old.Secrets.Readable || !sc.IsCurrent(old, raw)
	ep.Secrets, ep.RetiredSecrets, ep.UpdatedAt = surehook.Secrets{Current: sealed, Readable: readable}, retired, sc.Now()
	for _, s := range retired {
		if s.Until.After(ep.Secrets.PreviousUntil) {
			ep.Secrets.PreviousUntil = s.Until
		}
	}
	return nil
}
