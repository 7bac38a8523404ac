package credential

import (
	"slices"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/secret/seal"
)

// KeyIDs returns the IDs of the master keys that encrypt an endpoint's secrets and credentials, with repeats.
func KeyIDs(e *surehook.Endpoint) []string {
	secrets := []string{e.Secrets.Current, e.Secrets.Previous}
	for _, old := range e.RetiredSecrets {
		secrets = append(secrets, old.Sealed)
	}
	var ids []string
	for _, ciphertext := range slices.Concat(Ciphertexts(e), Secrets(e.Credentials), secrets) {
		if id, err := seal.KeyID(ciphertext); err == nil {
			ids = append(ids, id)
		}
	}
	return ids
}
