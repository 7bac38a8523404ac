package egress

import (
	"bytes"
	"crypto/tls"
	"errors"
	"strings"
)

// crypto/tls has no types for these errors.
const (
	unparsedCertificate = "failed to parse certificate from server: "
	unsupportedKey      = "unsupported type of public key"
	unsupportedVersion  = "server selected unsupported protocol version"
)

const (
	likelyCipherSuites = "it probably shares no cipher suite with Surehook (enable ECDHE with AES-GCM), has an RSA-PSS key, or needs a client certificate"
	versionRequirement = "Surehook needs TLS 1.2 or 1.3"
)

// alertCauses has the likely cause of the alerts that name none.
var alertCauses = map[string]string{
	"handshake failure":              likelyCipherSuites,
	"insufficient security level":    likelyCipherSuites,
	"protocol version not supported": versionRequirement,
	"unrecognized name":              "it has no certificate for this host",
}

// alertReason describes an alert from the receiver.
func alertReason(alert error) string {
	name := strings.TrimPrefix(alert.Error(), "tls: ")
	reason := "the receiver refused: " + name
	if cause, known := alertCauses[name]; known {
		return reason + "; " + cause
	}
	return reason
}

// untrustedReason describes a chain that leads to no trusted authority. Without its issuer, a
// missing intermediate cannot be told from a private CA.
func untrustedReason(err error) string {
	const unknown = "the certificate is signed by an unknown authority"
	failure, ok := errors.AsType[*tls.CertificateVerificationError](err)
	if !ok || len(failure.UnverifiedCertificates) == 0 {
		return unknown
	}
	chain := failure.UnverifiedCertificates
	switch leaf := chain[0]; {
	case strings.Contains(err.Error(), "insecure algorithm"):
		return "the certificate's chain is signed with an insecure algorithm, such as SHA-1"
	case bytes.Equal(leaf.RawIssuer, leaf.RawSubject):
		return unknown + ": it is self-signed"
	case len(chain) == 1:
		return unknown + ": the receiver sends no intermediate certificate; it must send its full chain, unless its CA is private"
	}
	return unknown + ": its CA is private, or the receiver's chain is incomplete"
}

// untypedTLSReason describes the remaining failures of a handshake.
func untypedTLSReason(err error) string {
	text := err.Error()
	if _, cause, found := strings.Cut(text, unparsedCertificate); found {
		return "the certificate cannot be read, and must be reissued: " + printable(strings.TrimPrefix(cause, "x509: "), 100)
	}
	switch {
	case strings.Contains(text, unsupportedKey):
		return "the certificate has an unsupported type of key; use RSA, ECDSA or Ed25519"
	case strings.Contains(text, unsupportedVersion):
		return "the receiver chose an old TLS version; " + versionRequirement
	}
	const failed = "the TLS handshake failed"
	cause, found := strings.CutPrefix(text, "tls: ") // these texts contain no part of the request
	if !found {
		return failed
	}
	cause, _, _ = strings.Cut(cause, " (see ") // a link to Go's documentation
	return failed + ": " + printable(cause, 100)
}
