package outbox_test

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"fmt"
	"net/url"
	"os"
	"path/filepath"
	"testing"
	"time"
)

// certificateName is the only name in a test certificate. Nothing resolves it.
const certificateName = "database.test"

// certificate is a self-signed certificate and its key, as PEM files.
type certificate struct{ file, keyFile string }

func newCertificate(t *testing.T) certificate {
	t.Helper()
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	check(t, err)
	template := &x509.Certificate{
		Subject:   pkix.Name{CommonName: certificateName},
		DNSNames:  []string{certificateName},
		NotBefore: time.Now().Add(-time.Hour),
		NotAfter:  time.Now().Add(48 * time.Hour),
	}
	certificateDER, err := x509.CreateCertificate(rand.Reader, template, template, key.Public(), key)
	check(t, err)
	keyDER, err := x509.MarshalPKCS8PrivateKey(key)
	check(t, err)
	dir := t.TempDir()
	c := certificate{file: filepath.Join(dir, "server.crt"), keyFile: filepath.Join(dir, "server.key")}
	check(t, os.WriteFile(c.file, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: certificateDER}), 0o600))
	check(t, os.WriteFile(c.keyFile, pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: keyDER}), 0o600))
	return c
}

// checkTLS needs a database that presents the certificate, and a URL whose login requires TLS.
// The parameter asks for encryption without verification.
func checkTLS(t *testing.T, db *table, c certificate, databaseURL, parameter string) {
	t.Helper()
	bare := changeURL(t, databaseURL, func(u *url.URL) { u.RawQuery = "" })
	db.Insert(event("verified"))
	for _, fields := range []string{
		"tls: true",
		fmt.Sprintf("tls: {ca_file: %q}", c.file), // the URL has an address
		fmt.Sprintf("tls: {ca_file: %q, server_name: %s}", newCertificate(t).file, certificateName),
	} {
		t.Log(fields)
		s := newServer(t, bare)
		s.fields = fields
		s.start()
		if got := s.await("state", "disconnected").Get("last_error").Str; !containsFold(got, "certificate") {
			t.Errorf("with %s the error is %q, want it to name the certificate", fields, got)
		}
		s.stop()
		db.expectRows(1, 0)
	}

	s := newServer(t, bare)
	s.fields = fmt.Sprintf("tls: {ca_file: %q, server_name: %s}", c.file, certificateName)
	s.start()
	db.awaitEmpty()
	s.stop()

	s.url = bare + "?" + parameter
	s.fields = ""
	db.Insert(event("encrypted"))
	s.start()
	db.awaitEmpty()
	s.expectEvents("verified", "encrypted")
	s.stop()
}

func TestTLSFieldNeverFallsBackToPlainText(t *testing.T) {
	onKinds(t, []string{postgres}, func(t *testing.T, db *table) {
		db.Insert(event("waiting"))
		s := newServer(t, changeURL(t, db.URL, func(u *url.URL) { u.RawQuery = "" }))
		s.fields = "tls: true"
		s.start()
		s.await("state", "disconnected")
		db.expectRows(1, 0)
	})
}
