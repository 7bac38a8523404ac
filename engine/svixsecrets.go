package engine

import (
	"context"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/seal"
	"github.com/surehook/surehook/signing"
)

const maxRetiredSecrets = signing.MaxSvixKeys - 1

// svixSecret parses or generates a key, and sets the endpoint's signature scheme to match.
func (e *Engine) svixSecret(ep *surehook.Endpoint, given string) (raw []byte, shown string, err error) {
	switch {
	case given == "":
		raw = make([]byte, signing.MinSecret)
		if _, err := io.ReadFull(e.opt.Entropy, raw); err != nil {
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
	shown, err = verificationKey(ep, raw)
	return raw, shown, err
}

// verificationKey encodes the key that a receiver needs, which is never a private key.
func verificationKey(ep *surehook.Endpoint, raw []byte) (string, error) {
	if ep.Signature == "v1a" {
		key, err := signing.PrivateKeyFromBytes(raw)
		return key.Public().Encode(), err
	}
	key, err := signing.RawSecret(raw)
	return key.Encode(), err
}

// ReadSecret returns an endpoint's secret or public key, and writes an audit entry. The
// endpoint must have the svix profile, and must have had it when the secret was set.
func (e *Engine) ReadSecret(ctx context.Context, id string, by Actor) (string, error) {
	ep, err := e.store.Endpoint(ctx, id)
	if err != nil {
		return "", err
	}
	if !isSvix(ep) {
		return "", surehook.Errorf(surehook.Forbidden, "a secret can be read back only while its endpoint has the svix profile")
	}
	if !ep.Secrets.Readable {
		return "", surehook.Errorf(surehook.Forbidden, "only a secret that was set under the svix profile can be read back; rotate it to get a new one")
	}
	raw, err := e.keys.Open(seal.SecretTable, seal.CurrentColumn, ep.ID, ep.Secrets.Current)
	if err != nil {
		return "", surehook.Errorf(surehook.Conflict, "the secret cannot be decrypted; restore the master key or rotate the secret").WithCause(err)
	}
	apps, err := e.caps.RequireApplications()
	if err == nil {
		err = apps.Audit(ctx, e.audit(by, "webhook.read_secret", ep.ID, ep.Tenant, ""))
	}
	if err != nil {
		return "", err
	}
	return verificationKey(ep, raw)
}

// RotateSvixSecret is RotateSecretTo by Svix's rules, for that profile only: older keys
// keep their grace periods even if grace is 0, and the current secret may be given again.
func (e *Engine) RotateSvixSecret(ctx context.Context, id, secret string, grace time.Duration, by Actor) (ep *surehook.Endpoint, shown string, err error) {
	if grace < 0 || grace > MaxOverlap {
		return nil, "", surehook.Invalid("overlap_hours", "must be 0 to 168")
	}
	ep, err = e.change(ctx, id, func(ep *surehook.Endpoint) error {
		if !isSvix(ep) || ep.Pulled() {
			return surehook.Errorf(surehook.Conflict, "the endpoint does not send requests with the svix profile")
		}
		old := *ep
		raw, encoded, err := e.secret(ep, secret)
		if shown = encoded; err != nil || old.Signature == ep.Signature && e.hasSecret(ep, raw) {
			return err
		}
		return e.replaceSvixSecret(ep, &old, raw, grace)
	}, e.audit(by, "webhook.rotate_secret", id, "", fmt.Sprintf(`{"overlap_hours":%g}`, grace.Hours())))
	return ep, shown, err
}

// replaceSvixSecret gives ep a new secret and retires the keys of old, its earlier state.
func (e *Engine) replaceSvixSecret(ep, old *surehook.Endpoint, raw []byte, grace time.Duration) error {
	sealed, err := e.keys.Seal(seal.SecretTable, seal.CurrentColumn, ep.ID, raw)
	if err != nil {
		return err
	}
	var retired []surehook.RetiredSecret
	for _, s := range []surehook.Secrets{e.overlapping(old, sealed, grace), old.Secrets} {
		retired = append(retired, surehook.RetiredSecret{Sealed: s.Previous, Signature: old.Signature, Until: s.PreviousUntil})
	}
	retired = slices.DeleteFunc(append(retired, old.RetiredSecrets...), func(s surehook.RetiredSecret) bool {
		_, err := e.keys.Open(seal.SecretTable, seal.PreviousColumn, ep.ID, s.Sealed)
		return err != nil || !s.Until.After(e.now())
	})
	if len(retired) > maxRetiredSecrets {
		return surehook.Errorf(surehook.LimitReached, "%d old secrets still sign; wait until one expires, or rotate without a grace period", maxRetiredSecrets)
	}
	// Secrets are never readable if they were set under another profile, even when given again.
	readable := old.Secrets.Readable || !e.hasSecret(old, raw)
	ep.Secrets, ep.RetiredSecrets, ep.UpdatedAt = surehook.Secrets{Current: sealed, Readable: readable}, retired, e.now()
	for _, s := range retired {
		if s.Until.After(ep.Secrets.PreviousUntil) {
			ep.Secrets.PreviousUntil = s.Until
		}
	}
	return nil
}
