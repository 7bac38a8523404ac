//go:build linux

package installtest

import (
	"crypto/rand"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/jackc/pgx/v5"

	"github.com/surehook/surehook/client"
	"github.com/surehook/surehook/internal/testkit"
	"github.com/surehook/surehook/internal/testkit/pgserver"
)

// usePostgres makes pgserver find a major version that scripts/install-test-deps.sh installed.
// That build has absolute paths, so the server's user must be able to read the checkout.
func usePostgres(t *testing.T, major string) {
	t.Setenv("PATH", filepath.Join(testkit.Root(t), "bin/tools/conda/postgresql-"+major+"/bin")+":"+os.Getenv("PATH"))
	t.Setenv(pgserver.Env, "")
	bin, err := pgserver.Find()
	must(t, err)
	if version := onHost(t, filepath.Join(bin, "postgres"), "--version"); !strings.Contains(version, ") "+major+".") {
		t.Fatalf("found %s in %s", version, bin)
	}
}

// selfSigned writes a certificate and its key, for 127.0.0.1 and the name "receiver".
func selfSigned(t *testing.T, dir string) (cert, key string) {
	cert, key = filepath.Join(dir, "server.crt"), filepath.Join(dir, "server.key")
	onHost(t, "openssl", "req", "-x509", "-newkey", "rsa:2048", "-nodes", "-subj", "/CN=test",
		"-addext", "subjectAltName=IP:127.0.0.1,DNS:receiver", "-out", cert, "-keyout", key)
	return cert, key
}

// hardenedDatabase returns the URL of a database whose owner has no other privilege, on a
// server that admits that user only with TLS and SCRAM.
func hardenedDatabase(t *testing.T) string {
	server, err := pgserver.Start(t.Context(), pgserver.Config{})
	must(t, err)
	t.Cleanup(func() { must(t, server.Close()) })
	admin, err := pgx.Connect(t.Context(), server.DSN("postgres"))
	must(t, err)
	password := rand.Text()
	for _, sql := range []string{"CREATE USER app PASSWORD '" + password + "'", "CREATE DATABASE app OWNER app"} {
		_, err := admin.Exec(t.Context(), sql)
		must(t, err)
	}
	var data string
	must(t, admin.QueryRow(t.Context(), "SHOW data_directory").Scan(&data))
	must(t, admin.Close(t.Context()))

	dir, err := os.MkdirTemp(workDir, "tls-")
	must(t, err)
	must(t, os.Chmod(dir, 0o755))
	cert, key := selfSigned(t, dir)
	info, err := os.Stat(data)
	must(t, err)
	must(t, os.Chown(key, int(info.Sys().(*syscall.Stat_t).Uid), -1))
	must(t, os.Chmod(cert, 0o644))
	rules := "hostssl app app 127.0.0.1/32 scram-sha-256\nhost all " + admin.Config().User + " 127.0.0.1/32 trust\n"
	must(t, os.WriteFile(filepath.Join(data, "pg_hba.conf"), []byte(rules), 0o600))
	must(t, server.SetSettings(t.Context(), map[string]string{"ssl": "on", "ssl_cert_file": cert, "ssl_key_file": key}))

	url := fmt.Sprintf("postgres://app:%s@127.0.0.1:%d/app", password, server.Port())
	_, err = pgx.Connect(t.Context(), url+"?sslmode=disable")
	wantError(t, err, "no pg_hba.conf entry")
	return url + "?sslmode=verify-full&sslrootcert=" + cert
}

func TestTwoNodesDeliverOnPostgres18WithTLSAndNoSuperuser(t *testing.T) {
	installTier(t)
	usePostgres(t, "18")
	database := hardenedDatabase(t)
	first := newRollingNode(t, database, binary)
	second := newRollingNode(t, database, binary)
	r := &receiver{t: t, verify: standardSignature}
	server := httptest.NewServer(r)
	t.Cleanup(server.Close)
	_, err := first.api.CreateWebhook(t.Context(), client.WebhookInput{Platform: true, URL: server.URL, Secret: receiverSecret})
	must(t, err)
	for _, node := range []*rollingNode{first, second} {
		r.await(api{t, http.DefaultClient, "http://" + node.address, rollingAdminKey}.publish())
		node.stop(t)
	}
}

// make test-all runs the same tests on the installed version.
func TestStoreTestsPassOnOtherPostgresVersions(t *testing.T) {
	installTier(t)
	for _, major := range []string{"16", "17", "18"} {
		t.Run(major, func(t *testing.T) {
			usePostgres(t, major)
			cmd := exec.CommandContext(t.Context(), "go", "test", "-vet=off", "-count=1", "-timeout=15m", "../../store/postgres")
			cmd.Env = append(os.Environ(), testkit.TierEnv+"=all")
			_, err := output(cmd)
			must(t, err)
		})
	}
}
