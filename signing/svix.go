package signing

// Svix's limits, which exceed those of Standard Webhooks.
const (
	MaxSvixSecret = 75 // bytes
	MaxSvixKeys   = 11 // the current key and ten old ones
)

// ParseSvixSecret is ParseSecret for secrets of 24 to 75 bytes.
func ParseSvixSecret(s string) (Secret, error) {
	b, err := decodeKey("secret", secretPrefix, s)
	if err == nil {
		err = checkLength(len(b), MaxSvixSecret)
	}
	if err != nil {
		return Secret{}, err
	}
	return RawSecret(b)
}

// NewSvixSigner is NewSigner with Svix's limits.
func NewSvixSigner(keys ...Key) (*Signer, error) { return newSigner(keys, MaxSvixKeys, MaxSvixSecret) }
