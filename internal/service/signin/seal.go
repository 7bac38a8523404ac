package signin

import (
	"encoding/base64"
	"fmt"
)

// SealForBrowser encrypts a value with the master key, so that a browser can hold it but neither read
// nor change it. Every node can open it, under the same name only.
func (s *Service) SealForBrowser(name string, plain []byte) (string, error) {
	sealed, err := s.e.SealAnswer(name, plain)
	if err != nil {
		return "", fmt.Errorf("sealing a value for the browser: %w", err)
	}
	return base64.RawURLEncoding.EncodeToString(sealed), nil
}

// OpenFromBrowser reverses SealForBrowser. It returns nil for any other text.
func (s *Service) OpenFromBrowser(name, sealed string) []byte {
	raw, err := base64.RawURLEncoding.DecodeString(sealed)
	if err != nil {
		return nil
	}
	plain, err := s.e.OpenAnswer(name, raw)
	if err != nil {
		return nil
	}
	return plain
}
