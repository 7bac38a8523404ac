package hmacsig

import (
	"encoding/base64"
	"encoding/hex"
	"strings"
)

// The ways in which a secret becomes a key. A normalized signature has "" for KeyText.
const (
	KeyText   = "text"
	KeyBase64 = "base64"
	KeyHex    = "hex"
)

// KeyPrefix may precede an encoded key, as in Standard Webhooks.
const KeyPrefix = "whsec_"

// KeyError reports a secret that does not decode. It holds no part of the secret.
type KeyError struct{ Encoding string }

// Rule completes a sentence whose subject is the secret.
func (e *KeyError) Rule() string {
	form := "standard base64"
	if e.Encoding == KeyHex {
		form = "an even number of hex digits"
	}
	return "must be " + form + ", optionally after " + KeyPrefix + ", because the signature has key: " + e.Encoding
}

func (e *KeyError) Error() string { return "the secret " + e.Rule() }

// Key returns the HMAC key of a secret. Its error is a *KeyError.
func Key(encoding, secret string) (key []byte, err error) {
	encoded := strings.TrimPrefix(secret, KeyPrefix)
	switch encoding {
	case KeyBase64: // the Standard Webhooks libraries do not require padding
		key, err = base64.RawStdEncoding.DecodeString(strings.TrimRight(encoded, "="))
	case KeyHex:
		key, err = hex.DecodeString(encoded)
	default:
		return []byte(secret), nil
	}
	if err != nil || len(key) == 0 {
		return nil, &KeyError{encoding}
	}
	if strings.ContainsAny(encoded, "\r\n") { // Go's decoder skips them, but a receiver's may not
		return nil, &KeyError{encoding}
	}
	return key, nil
}
