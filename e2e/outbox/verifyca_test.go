package outbox_test

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/surehook/surehook/internal/testkit/mysqlserver"
	"github.com/surehook/surehook/internal/testkit/outboxtest"
)

// issueCertificate returns a certificate without a host name, like those that MySQL generates.
// Without an issuer, it returns an authority.
func issueCertificate(t *testing.T, commonName string, issuer *certificate) certificate {
	t.Helper()
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	check(t, err)
	template := &x509.Certificate{
		Subject:               pkix.Name{CommonName: commonName},
		NotBefore:             time.Now().Add(-time.Hour),
		NotAfter:              time.Now().Add(48 * time.Hour),
		IsCA:                  issuer == nil,
		BasicConstraintsValid: true,
	}
	signer := tls.Certificate{Leaf: template, PrivateKey: key}
	if issuer != nil {
		signer, err = tls.LoadX509KeyPair(issuer.file, issuer.keyFile)
		check(t, err)
	}
	certificateDER, err := x509.CreateCertificate(rand.Reader, template, signer.Leaf, key.Public(), signer.PrivateKey)
	check(t, err)
	keyDER, err := x509.MarshalPKCS8PrivateKey(key)
	check(t, err)
	dir := t.TempDir()
	c := certificate{file: filepath.Join(dir, "cert.pem"), keyFile: filepath.Join(dir, "key.pem")}
	check(t, os.WriteFile(c.file, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: certificateDER}), 0o600))
	check(t, os.WriteFile(c.keyFile, pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: keyDER}), 0o600))
	return c
}

func TestMySQLVerifyCAChecksTheChainButNotTheName(t *testing.T) {
	t.Parallel()
	authority := issueCertificate(t, "authority", nil)
	own := issueCertificate(t, "server", &authority)
	client := issueCertificate(t, "client", &authority)
	database := mysqlserver.New(t, "--ssl-ca="+authority.file, "--ssl-cert="+own.file, "--ssl-key="+own.keyFile)
	db := newTable(t, outboxtest.OnMySQL(t, database))
	reader := db.readerURL(readerPrivileges...)
	db.Exec("ALTER USER " + db.reader() + " REQUIRE X509")
	db.Insert(event("waiting"))

	login := fmt.Sprintf("cert_file: %q, key_file: %q", client.file, client.keyFile)
	trusted := fmt.Sprintf("ca_file: %q", authority.file)
	impostor := fmt.Sprintf("ca_file: %q", issueCertificate(t, "authority", nil).file)
	start := func(mode, settings string) *server {
		s := newServer(t, reader+"?ssl-mode="+mode)
		s.fields = "tls: " + settings
		return s.start()
	}
	for _, c := range []struct{ mode, settings, want string }{
		{"VERIFY_CA", "{" + impostor + ", " + login + "}", "unknown authority"},
		{"VERIFY_CA", "false", "tls.ca_file"},
		{"VERIFY_CA", "{" + trusted + "}", "Access denied"},
		{"VERIFY_CA", "{" + trusted + ", " + login + ", server_name: other.test}", "other.test"},
		{"VERIFY_IDENTITY", "{" + trusted + ", " + login + "}", "certificate for 127.0.0."},
		{"REQUIRED", "{" + trusted + ", " + login + "}", "certificate for 127.0.0."},
	} {
		s := start(c.mode, c.settings)
		if got := s.await("state", "disconnected").Get("last_error").Str; !containsFold(got, c.want) {
			t.Errorf("with %s and %s the error is %q, want %q", c.mode, c.settings, got, c.want)
		}
		s.stop()
	}
	db.expectRows(1, 0)
	start("VERIFY_CA", "{"+trusted+", "+login+"}")
	db.awaitEmpty()
}
