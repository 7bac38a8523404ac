package egress

import (
	"crypto/sha256"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"

	"github.com/surehook/surehook"
)

// TLSCredentials override the client's certificate, its trusted CAs, or both.
// Requests with different credentials never share a connection or a TLS session.
type TLSCredentials struct {
	key         string // part of the pool key
	certificate *tls.Certificate
	roots       *x509.CertPool // replaces the client's CAs
	caPEM       string         // added to the client's CAs if roots is nil
	maxVersion  uint16         // 0 for no limit
}

// NewTLSCredentials parses settings whose private key is in clear text.
func NewTLSCredentials(settings surehook.ClientTLS) (*TLSCredentials, error) {
	c := &TLSCredentials{caPEM: settings.CA,
		key: fmt.Sprintf(" %x %x", sha256.Sum256([]byte(settings.Certificate)), sha256.Sum256([]byte(settings.CA)))}
	if settings.MaxVersion == "1.2" {
		c.maxVersion = tls.VersionTLS12
		c.key += " 1.2"
	}
	if settings.Certificate != "" {
		pair, err := tls.X509KeyPair([]byte(settings.Certificate), []byte(settings.PrivateKey))
		if err != nil {
			return nil, errors.New("the private key is invalid or does not match the certificate")
		}
		c.certificate = &pair
	}
	if settings.CA != "" {
		if c.roots = x509.NewCertPool(); !c.roots.AppendCertsFromPEM([]byte(settings.CA)) {
			return nil, errors.New("the CA contains no valid certificate")
		}
	}
	return c, nil
}

// WithDefaultRoots returns credentials for a server other than the receiver. They also
// trust the client's CAs, and do not limit the version. c may be nil.
func (c *TLSCredentials) WithDefaultRoots() *TLSCredentials {
	if c == nil {
		return nil
	}
	if c.roots == nil && c.maxVersion == 0 {
		return c
	}
	return &TLSCredentials{key: c.key + " default roots", certificate: c.certificate, caPEM: c.caPEM}
}

func (c *TLSCredentials) apply(cfg *tls.Config) {
	cfg.MaxVersion = c.maxVersion
	if c.certificate != nil {
		// Config.Certificates would withhold it from a server that does not list its issuer.
		cfg.GetClientCertificate = func(*tls.CertificateRequestInfo) (*tls.Certificate, error) { return c.certificate, nil }
	}
	if c.roots != nil {
		cfg.RootCAs = c.roots
	} else if c.caPEM != "" {
		cfg.RootCAs = cloneRoots(cfg.RootCAs)
		cfg.RootCAs.AppendCertsFromPEM([]byte(c.caPEM))
	}
}

// cloneRoots copies a pool, where nil stands for the system's CAs.
func cloneRoots(roots *x509.CertPool) *x509.CertPool {
	if roots != nil {
		return roots.Clone()
	}
	if system, err := x509.SystemCertPool(); err == nil {
		return system
	}
	return x509.NewCertPool()
}
