package credential

import (
	"fmt"

	"github.com/surehook/surehook"
)

// Paths of the secrets in surehook.Credentials. Each ciphertext is bound to its path.
//
//nolint:gosec // field names, not credentials
const (
	ClientSecret    = "oauth2.client_secret"
	Password        = "basic_auth.password"
	Username        = "basic_auth.username" // a secret only without a password
	PrivateKey      = "tls.private_key"
	SignatureSecret = "secondary_signature.secret"
	AccessKeyID     = "destination.access_key_id"
	SecretAccessKey = "destination.secret_access_key"
)

// Opener is the part of a Keyring that decrypts.
type Opener interface {
	Open(table, column, row, sealed string) ([]byte, error)
}

// mapSecrets returns a copy of c with f applied to each secret that is set.
func mapSecrets(c surehook.Credentials, f func(path, value string) (string, error)) (_ surehook.Credentials, err error) {
	apply := func(path string, value *string) {
		if *value != "" && err == nil {
			*value, err = f(path, *value)
		}
	}
	if c.OAuth2 != nil {
		c.OAuth2 = new(*c.OAuth2)
		apply(ClientSecret, &c.OAuth2.ClientSecret)
	}
	if c.BasicAuth != nil {
		c.BasicAuth = new(*c.BasicAuth)
		if c.BasicAuth.Password == "" {
			apply(Username, &c.BasicAuth.Username)
		}
		apply(Password, &c.BasicAuth.Password)
	}
	if c.TLS != nil {
		c.TLS = new(*c.TLS)
		apply(PrivateKey, &c.TLS.PrivateKey)
	}
	if c.SecondarySignature != nil {
		c.SecondarySignature = new(*c.SecondarySignature)
		apply(SignatureSecret, &c.SecondarySignature.Secret)
	}
	if c.Destination != nil {
		c.Destination = new(*c.Destination)
		apply(AccessKeyID, &c.Destination.AccessKeyID)
		apply(SecretAccessKey, &c.Destination.SecretAccessKey)
	}
	return c, err
}

// Secrets lists the values of c's secret fields, whether encrypted or not.
func Secrets(c surehook.Credentials) (values []string) {
	_, _ = mapSecrets(c, func(_, value string) (string, error) {
		values = append(values, value)
		return value, nil
	})
	return values
}

// OpenSecrets returns a decrypted copy of an endpoint's Credentials.
func OpenSecrets(keys Opener, e *surehook.Endpoint) (surehook.Credentials, error) {
	return mapSecrets(e.Credentials, func(path, ciphertext string) (string, error) {
		plain, err := keys.Open(table, path, e.ID, ciphertext)
		if err != nil {
			return "", fmt.Errorf("%s cannot be decrypted: restore the master key, or set it again", path)
		}
		return string(plain), nil
	})
}
