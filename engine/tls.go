package engine

import (
	"crypto/tls"
	"crypto/x509"
)

// SetTLS replaces Options.RootCAs and Options.ClientCertificates for new
// connections. Established connections stay in use until they expire.
func (e *Engine) SetTLS(roots *x509.CertPool, certificates []tls.Certificate) {
	e.client.SetTLS(roots, certificates)
}
