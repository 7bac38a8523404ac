package auth

import (
	"cmp"
	"crypto/rsa"
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/secret/credential"
)

const (
	maxName    = 1024
	maxScopes  = 50
	maxPEM     = 32 << 10
	maxRSABits = 4096 // bounds the CPU time of a handshake
)

// scopePattern is the scope-token of RFC 6749, with a length limit.
var scopePattern = regexp.MustCompile(`^[!#-\[\]-~]{1,256}$`)

// CheckOAuth2 validates clear-text settings, except for the token URL.
func CheckOAuth2(o surehook.OAuth2) error {
	switch {
	case o.ClientID == "":
		return surehook.Invalid("oauth2.client_id", "is required")
	case len(o.Scopes) > maxScopes:
		return surehook.Invalid("oauth2.scopes", fmt.Sprintf("must have at most %d entries", maxScopes))
	}
	for i, scope := range o.Scopes {
		if !scopePattern.MatchString(scope) {
			return surehook.Invalid(fmt.Sprintf("oauth2.scopes[%d]", i), "must be one scope of 1 to 256 ASCII characters without spaces, quotes or backslashes")
		}
	}
	return cmp.Or(credential.CheckText("oauth2.client_id", o.ClientID, maxName), credential.CheckText("oauth2.audience", o.Audience, maxName),
		credential.CheckText("oauth2.resource", o.Resource, maxName), credential.CheckPrintable(credential.ClientSecret, o.ClientSecret))
}

// CheckBasicAuth validates a username and a clear-text password.
func CheckBasicAuth(username, password string) error {
	if username == credential.Hidden || strings.Contains(username, ":") {
		return surehook.Invalid(credential.Username, "must not contain a colon or be the placeholder "+credential.Hidden)
	}
	return cmp.Or(credential.CheckText(credential.Username, username, maxName), credential.CheckPrintable(credential.Password, password))
}

var (
	// accessKeyID has no slash or comma, which separate the parts of an Authorization header.
	accessKeyID     = regexp.MustCompile(`^[!-+\-.0-~]{1,256}$`)
	secretAccessKey = regexp.MustCompile(`^[!-~]{1,256}$`)
)

// CheckAccessKey validates a destination's clear-text access key.
func CheckAccessKey(id, secret string) error {
	switch {
	case !accessKeyID.MatchString(id):
		return surehook.Invalid(credential.AccessKeyID, "must be up to 256 printable ASCII characters without spaces, slashes or commas")
	case strings.HasPrefix(id, "ASIA"):
		return surehook.Invalid(credential.AccessKeyID, "is a temporary key, which expires; use an IAM user's access key or role_arn")
	case !secretAccessKey.MatchString(secret):
		return surehook.Invalid(credential.SecretAccessKey, "must be up to 256 printable ASCII characters without spaces")
	}
	return nil
}

// indentation is the white space at the start of a line, with a byte order mark.
var indentation = regexp.MustCompile(`(?m)^[\t\p{Zs}\x{feff}]+`)

// UnindentPEM removes the indentation that PEM text has when it is copied from YAML.
func UnindentPEM(c *surehook.ClientTLS) {
	for _, text := range []*string{&c.Certificate, &c.PrivateKey, &c.CA} {
		if strings.Contains(*text, "-----BEGIN") {
			*text = indentation.ReplaceAllString(*text, "")
		}
	}
}

// CheckCertificates validates the public parts of TLS settings.
func CheckCertificates(c surehook.ClientTLS) error {
	if !slices.Contains([]string{"", "1.2", "1.3"}, c.MaxVersion) {
		return surehook.Invalid("tls.max_version", "must be 1.2 or 1.3")
	}
	leaf, err := firstCertificate("tls.certificate", c.Certificate)
	switch {
	case err != nil:
		return err
	case leaf == nil && c.PrivateKey != "":
		return surehook.Invalid("tls.certificate", "is required with private_key")
	case leaf != nil:
		if key, ok := leaf.PublicKey.(*rsa.PublicKey); ok && key.N.BitLen() > maxRSABits {
			return surehook.Invalid("tls.certificate", fmt.Sprintf("must not have an RSA key of more than %d bits", maxRSABits))
		}
	}
	_, err = firstCertificate("tls.ca", c.CA)
	return err
}

// firstCertificate checks every block of a PEM text. It returns nil for an empty text.
func firstCertificate(path, text string) (first *x509.Certificate, err error) {
	switch {
	case len(text) > maxPEM:
		return nil, surehook.Invalid(path, fmt.Sprintf("must be at most %d bytes", maxPEM))
	case strings.Contains(text, "PRIVATE KEY"): // this field is not encrypted
		return nil, surehook.Invalid(path, "must contain only certificates; put the key in private_key")
	}
	valid := 0
	for block, rest := pem.Decode([]byte(text)); block != nil; block, rest = pem.Decode(rest) {
		if certificate, err := x509.ParseCertificate(block.Bytes); err == nil && block.Type == "CERTIFICATE" && len(block.Headers) == 0 {
			first = cmp.Or(first, certificate)
			valid++
		}
	}
	if text != "" && (valid == 0 || valid != strings.Count(text, "-----BEGIN")) {
		return nil, surehook.Invalid(path, "must be one or more valid certificates in PEM format")
	}
	return first, nil
}
