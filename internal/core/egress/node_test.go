package egress

import (
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"os"
	"os/exec"
	"strings"
	"testing"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/testkit"
)

// nodeReceiver starts testdata/receiver.js and returns its URL. The path is the
// number of renegotiations to request. The script describes its arguments.
func nodeReceiver(t *testing.T, ca *authority, args ...string) string {
	t.Helper()
	node := testkit.Program(t, "node")
	check := func(err error) {
		if err != nil {
			t.Fatal(err)
		}
	}
	cert := ca.issue(t, time.Now().Add(time.Hour), "localhost")
	key, err := x509.MarshalPKCS8PrivateKey(cert.PrivateKey)
	check(err)
	cmd := exec.Command(node, append([]string{"testdata/receiver.js"}, args...)...)
	cmd.Stderr = os.Stderr
	cmd.Env = append(os.Environ(), fmt.Sprintf("PEM=%s%s",
		pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: cert.Certificate[0]}),
		pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: key})))
	in, err := cmd.StdinPipe()
	check(err)
	out, err := cmd.StdoutPipe()
	check(err)
	check(cmd.Start())
	t.Cleanup(func() { _ = in.Close(); _ = cmd.Wait() })
	var port int
	_, err = fmt.Fscan(out, &port)
	check(err)
	return fmt.Sprintf("https://localhost:%d/", port)
}

func TestRenegotiationWithNode(t *testing.T) {
	ca := newAuthority(t)
	url := nodeReceiver(t, ca)
	for name, certs := range map[string][]tls.Certificate{"anonymous": nil, "leaf": {ca.issue(t, time.Now().Add(time.Hour))}} {
		c := newClient(t, Config{AllowNetworks: loopback, RootCAs: ca.pool, ClientCertificates: certs})
		for renegotiations, format := range []string{"1.1 %d anonymous", "1.1 %d " + name} {
			for _, size := range []int{2, 0, 1 << 20, 2, 2} {
				res := post(t, c, fmt.Sprint(url, renegotiations), strings.Repeat("b", size))
				if expected := fmt.Sprintf(format, size); string(res.Body) != expected {
					t.Errorf("got %q (%s), want %q", res.Body, res.Err, expected)
				}
			}
		}
		want(t, post(t, c, url+"2", "{}"), surehook.TLS, "renegotiation")
	}
}
