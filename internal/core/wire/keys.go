package wire

import (
	"strings"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/secret/credential"
	"github.com/surehook/surehook/internal/core/wire/hmacsig"
	"github.com/surehook/surehook/internal/core/wire/profiles"
	"github.com/surehook/surehook/profile"
	"github.com/surehook/surehook/signing"
)

// Keys are an endpoint's decrypted secrets.
type Keys struct {
	// Secondary is the endpoint's secondary signature with its secret in clear text, or nil.
	Secondary *surehook.SecondarySignature

	signer  *signing.Signer     // of a built-in profile
	secrets [][]byte            // of a custom profile
	decoded map[string][][]byte // the secrets as keys, by ProfileSignature.Key
}

// NewKeys takes the live keys, newest first. With a text secret, each is a signing.Secret.
// A secret that a custom signature cannot decode gives a *hmacsig.KeyError.
func NewKeys(p *profiles.Profile, live ...signing.Key) (keys *Keys, err error) {
	keys = &Keys{}
	switch p.Scheme {
	case profile.StandardWebhooks:
		keys.signer, err = signing.NewSvixSigner(live...) // an endpoint keeps its keys when it leaves that profile
	case profile.PurpleWolfHMAC:
		keys.signer, err = signing.NewPurpleWolf(live[0].(signing.Secret))
	default:
		for _, key := range live {
			keys.secrets = append(keys.secrets, key.(signing.Secret).Bytes())
		}
		err = keys.decode(p.Definition.Signatures)
	}
	return keys, err
}

func (k *Keys) decode(signatures []surehook.ProfileSignature) error {
	k.decoded = map[string][][]byte{"": k.secrets}
	for _, s := range signatures {
		if k.decoded[s.Key] != nil {
			continue
		}
		for _, secret := range k.secrets {
			key, err := hmacsig.Key(s.Key, string(secret))
			if err != nil {
				return err
			}
			k.decoded[s.Key] = append(k.decoded[s.Key], key)
		}
	}
	return nil
}

// ParseKeys is NewKeys for one symmetric secret in the form that a receiver has.
func ParseKeys(p *profiles.Profile, secret string) (*Keys, error) {
	parse := signing.ParseSvixSecret
	if p.TextSecret() {
		parse = func(text string) (signing.Secret, error) { return signing.RawSecret([]byte(text)) }
	}
	key, err := parse(secret)
	if err != nil {
		return nil, err
	}
	return NewKeys(p, key)
}

// Texts returns a custom profile's secrets, which a receiver might repeat. k may be nil.
func (k *Keys) Texts() (texts []string) {
	if k == nil {
		return nil
	}
	for _, secret := range k.secrets {
		texts = append(texts, string(secret))
	}
	return texts
}

// signing returns the keys of a custom signature, which may have room for only the newest.
func (k *Keys) signing(s *signature) [][]byte {
	if s.Separator != "" {
		return k.decoded[s.Key]
	}
	return k.decoded[s.Key][:1]
}

// Signatures are the signatures of one request.
type Signatures struct {
	builtIn string   // the value of a built-in profile's signature header
	digests []string // the others, without their layout
}

// First returns a custom profile's first signature, without its layout. The request must have one.
func (s Signatures) First() string { return s.digests[0] }

// Redact removes the signatures from a receiver's text, so that a reader of the response
// cannot repeat the request.
func (s Signatures) Redact(text string) string {
	if text == "" { // as most responses are
		return ""
	}
	for entry := range strings.FieldsSeq(s.builtIn) {
		text = credential.RedactSignature(text, entry[strings.IndexAny(entry, ",=")+1:]) // after "v1," or "sha256="
	}
	for _, digest := range s.digests {
		text = credential.RedactSignature(text, digest)
	}
	return text
}

// Signer has all that is needed to build an endpoint's requests without sending them.
type Signer struct {
	Endpoint    *surehook.Endpoint
	Builder     *Builder
	Keys        *Keys
	Credentials surehook.Credentials // decrypted
}
