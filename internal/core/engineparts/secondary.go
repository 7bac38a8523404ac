package engineparts

import (
	"crypto/hmac"
	"slices"
	"strings"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/secret/credential"
	"github.com/surehook/surehook/internal/core/secret/seal"
	"github.com/surehook/surehook/signing"
)

// SecondaryKeepsOldSecret reports whether a rotation left an endpoint's secondary signature
// with one of its earlier signing secrets. A secret that cannot be decrypted matches nothing.
func (c *Common) SecondaryKeepsOldSecret(before, after *surehook.Endpoint) bool {
	if after.Credentials.SecondarySignature == nil {
		return false
	}
	text, err := c.Keys.Open(seal.SecretTable, credential.SignatureSecret, after.ID, after.Credentials.SecondarySignature.Secret)
	if err != nil {
		return false
	}
	matches := func(column, sealed string) bool {
		key, err := c.Keys.Open(seal.SecretTable, column, after.ID, sealed)
		return err == nil && spellsKey(text, key)
	}
	switch {
	case matches(seal.CurrentColumn, after.Secrets.Current):
		return false
	case matches(seal.CurrentColumn, before.Secrets.Current), matches(seal.PreviousColumn, before.Secrets.Previous):
		return true
	}
	return slices.ContainsFunc(before.RetiredSecrets, func(s surehook.RetiredSecret) bool {
		return matches(seal.PreviousColumn, s.Sealed)
	})
}

// spellsKey reports whether text is a signing key itself, or its base64 with or without whsec_.
func spellsKey(text, key []byte) bool {
	if hmac.Equal(text, key) {
		return true
	}
	const prefix = "whsec_"
	decoded, err := signing.ParseSvixSecret(prefix + strings.TrimPrefix(strings.TrimSpace(string(text)), prefix))
	return err == nil && hmac.Equal(decoded.Bytes(), key)
}
