package migration

import (
	"context"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/endpoint/endpointstate"
	"github.com/surehook/surehook/internal/core/secret/credential"
)

// A file can be older than the endpoints that it describes. Apply and import share these rules
// for the changes that it would undo.

// newSecrets are the signing secrets that an update puts into use. The others are empty.
type newSecrets struct{ current, previous, secondary string }

// oldSecrets returns a sentence for each secret that was replaced earlier, and so may have
// leaked. Other credentials need no such check, because the receiver issues and revokes them.
func (s *Service) oldSecrets(ctx context.Context, ep *surehook.Endpoint, secrets newSecrets) (reasons []string, err error) {
	for _, given := range []struct{ field, secret string }{
		{"secret", secrets.current},
		{"previous_secret", secrets.previous},
		{credential.SignatureSecret, secrets.secondary},
	} {
		if given.secret == "" {
			continue
		}
		had, unknown, err := s.parts.HadSecret(ctx, ep, given.secret)
		switch {
		case err != nil:
			return nil, err
		case had:
			reasons = append(reasons, given.field+" was replaced earlier, and would sign again")
		case unknown && given.field != credential.SignatureSecret:
			reasons = append(reasons, given.field+" may be the one that was revoked before the upgrade, of which there is no record, so even a new secret must be allowed")
		}
	}
	return reasons, nil
}

// newSecondarySecret returns the given secondary signature's secret, if an update changes it.
func newSecondarySecret(was, is *surehook.Endpoint, given surehook.Credentials) string {
	if secondarySecret(was.Credentials) == secondarySecret(is.Credentials) { // an unchanged secret keeps its ciphertext
		return ""
	}
	return secondarySecret(given)
}

func secondarySecret(c surehook.Credentials) string {
	if c.SecondarySignature == nil {
		return ""
	}
	return c.SecondarySignature.Secret
}

// endedDisabling returns why the server had disabled an endpoint, if an update ends that state.
func endedDisabling(was, is *surehook.Endpoint) string {
	if disabledByServer(was) && is.DisabledReason != was.DisabledReason {
		return was.DisabledReason
	}
	return ""
}

func disabledByServer(ep *surehook.Endpoint) bool {
	return endpointstate.Of(ep).Has(endpointstate.Disabled) && ep.DisabledReason != surehook.ReasonManual
}
