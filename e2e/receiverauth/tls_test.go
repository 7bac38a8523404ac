package receiverauth

import (
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/engine"
)

func TestTLSCredentialsShareNoConnectionOrSession(t *testing.T) {
	for _, mode := range []struct{ http2, reconnect bool }{{false, false}, {false, true}, {true, false}, {true, true}} {
		t.Run(fmt.Sprintf("%+v", mode), func(t *testing.T) {
			url, ca := serveTLS(t, mode.http2, func(w http.ResponseWriter, r *http.Request) {
				if mode.reconnect {
					w.Header().Set("Connection", "close")
				}
				for _, peer := range r.TLS.PeerCertificates {
					w.Header().Set("Peer", peer.Subject.CommonName)
				}
			})
			h := start(t, engine.Options{})
			with := func(c *surehook.ClientTLS) string { return h.create(url, surehook.Credentials{TLS: c}) }
			peer := func(id string) string {
				_, rest, _ := strings.Cut(string(h.test(id, surehook.OK).Attempt.ResponseRecord), "peer:")
				return strings.Split(rest, "\n")[0]
			}
			a, b := with(certificate(t, "a", time.Hour, ca)), with(certificate(t, "b", time.Hour, ca))
			anonymous := with(&surehook.ClientTLS{CA: ca})
			for range 2 {
				equal(t, "peers", [3]string{peer(a), peer(b), peer(anonymous)}, [3]string{"a", "b", ""})
			}
			h.test(with(nil), surehook.TLS)
			renewed := certificate(t, "renewed", time.Hour, ca)
			equal(t, "subject", renewed.Summary().Subject, "CN=renewed")
			check(t, h.update(a, engine.Patch{TLS: renewed}))
			equal(t, "peer", peer(a), "renewed")
			check(t, h.update(a, engine.Patch{TLS: &surehook.ClientTLS{Certificate: renewed.Certificate, CA: renewed.Certificate}}))
			h.test(a, surehook.TLS)
		})
	}
}
