package request

import (
	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/secret/credential"
	"github.com/surehook/surehook/internal/core/wire"
)

// Signer returns the builder and the keys that Compile would use. Unlike Compile, it logs
// nothing and leaves the cached tokens alone.
func (s *Sender) Signer(e *surehook.Endpoint) (*wire.Signer, error) {
	undecryptable := surehook.Errorf(surehook.Conflict, "the endpoint's secret or credentials cannot be decrypted; restore the master key, or set them again")
	if len(credential.Ciphertexts(e)) > 0 {
		return nil, undecryptable
	}
	r := describe(e)
	keys, err := s.keys(r)
	if err != nil {
		return nil, undecryptable.WithCause(err)
	}
	plain, err := credential.OpenSecrets(s.opt.Keyring, e)
	if err != nil {
		return nil, undecryptable.WithCause(err)
	}
	if !wire.SendsBasicAuth(e) {
		plain.BasicAuth = nil
	}
	keys.Secondary = plain.SecondarySignature
	return &wire.Signer{Endpoint: e, Builder: wire.NewBuilder(e, &r.profile, s.userAgent(r)), Keys: keys, Credentials: plain}, nil
}
