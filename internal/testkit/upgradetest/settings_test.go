package upgradetest

import (
	"crypto/hmac"
	"crypto/sha256"
	"crypto/tls"
	"crypto/x509"
	"encoding/base64"
	"encoding/hex"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/surehook/surehook/engine"
	"github.com/surehook/surehook/internal/testkit"
	"github.com/surehook/surehook/internal/testkit/receivertest"
	"github.com/surehook/surehook/signing"
)

// tlsFixture describes the receiver of the mtls endpoint. One self-signed certificate
// is the client's, the server's and the CA's.
type tlsFixture struct {
	Port        uint16
	Certificate string
	PrivateKey  string `json:"private_key"`
}

// startTLSReceiver starts a receiver that requires the stored client certificate,
// and returns its address.
func (s *server) startTLSReceiver(t *testing.T) string {
	certificate, err := tls.X509KeyPair([]byte(s.TLS.Certificate), []byte(s.TLS.PrivateKey))
	check(t, err)
	clients := x509.NewCertPool()
	clients.AddCert(certificate.Leaf)
	receiver := httptest.NewUnstartedServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		s.tlsEvents.Store(r.Header.Get("webhook-id"), true)
	}))
	receiver.TLS = &tls.Config{Certificates: []tls.Certificate{certificate}, ClientAuth: tls.RequireAndVerifyClientCert, ClientCAs: clients}
	receiver.StartTLS()
	t.Cleanup(receiver.Close)
	return receiver.Listener.Addr().String()
}

// respond accepts every delivery, and is also the OAuth token server.
func respond(_ int, r receivertest.Request) receivertest.Answer {
	if !strings.HasPrefix(r.Line, "POST /token ") {
		return receivertest.Answer{}
	}
	return receivertest.Answer{Header: []string{"Content-Type: application/json"}, Body: `{"access_token":"issued-token","token_type":"Bearer"}`}
}

// received waits for the first request with the given path and query.
func (s *server) received(t *testing.T, target string) receivertest.Request {
	t.Helper()
	for n := 1; ; n++ {
		r := s.receiver.Wait(t, n)[n-1]
		if strings.Fields(r.Line)[1] == target {
			return r
		}
	}
}

func (s *server) resume(t *testing.T, endpoints ...string) {
	t.Helper()
	for _, name := range endpoints {
		s.call(t, "PATCH", s.webhook(name), `{"paused":false}`)
	}
}

func basicAuth(username, password string) string {
	return "Basic " + base64.StdEncoding.EncodeToString([]byte(username+":"+password))
}

func TestStoredCredentialsAreSent(t *testing.T) {
	eachUpgrade(t, secondRelease, engine.Options{}, func(t *testing.T, s *server) {
		s.resume(t, "headers", "basic", "oauth", "signature", "mtls")
		mac := hmac.New(sha256.New, []byte("github-secret"))
		mac.Write(s.received(t, "/signature").Body)
		for _, c := range []struct{ target, header, want string }{
			{"/headers?token=url-token", "X-Api-Key", "header-secret"},
			{"/basic", "Authorization", basicAuth("surehook", "basic-secret")},
			{"/token", "Authorization", basicAuth("surehook", "oauth-secret")},
			{"/oauth", "Authorization", "Bearer issued-token"},
			{"/signature", "X-Hub-Signature-256", "sha256=" + hex.EncodeToString(mac.Sum(nil))},
		} {
			compare(t, c.target+" "+c.header, s.received(t, c.target).Get(c.header), c.want)
		}
		testkit.WaitFor(t, time.Minute, "the delivery with a client certificate", func() bool {
			_, arrived := s.tlsEvents.Load("mtls-1")
			return arrived
		})
	})
}

func TestStoredExpressionsAndSubscriptionsApply(t *testing.T) {
	eachUpgrade(t, secondRelease, engine.Options{}, func(t *testing.T, s *server) {
		s.call(t, "POST", "/v1/events", `{"id":"filtered","type":"expressions.created","tenant_id":"globex","data":{"total":5}}`)
		s.call(t, "POST", "/v1/events", `{"id":"selected","type":"expressions.created","tenant_id":"globex","data":{"total":150}}`)
		s.resume(t, "expressions", "operational")
		compare(t, "transformed body", string(s.received(t, "/expressions").Body), `{"amount":150}`)
		testkit.WaitFor(t, time.Minute, "the attempt of the selected event", func() bool {
			return len(s.call(t, "GET", "/v1/events/selected/attempts", "")["items"].([]any)) == 1
		})
		compare(t, "deliveries of the filtered event", s.call(t, "GET", "/v1/events/filtered/deliveries", "")["items"], []any{})

		body := string(s.received(t, "/operational").Body)
		if !strings.Contains(body, `"event_id":"exhausted-1"`) {
			t.Errorf("want the operational event about exhausted-1, got %s", body)
		}
	})
}

func TestStoredSvixMessagesAreDelivered(t *testing.T) {
	secret, err := signing.ParseSecret(signingSecret)
	check(t, err)
	eachUpgrade(t, secondRelease, engine.Options{}, func(t *testing.T, s *server) {
		s.resume(t, "svix")
		r := s.received(t, "/svix")
		compare(t, "body", string(r.Body), `{"n": 2}`)
		compare(t, "custom header", r.Get("X-Region"), "eu")
		check(t, signing.Verify([]signing.Key{secret}, r.Get("svix-signature"), r.Get("svix-id"), r.Get("svix-timestamp"), r.Body, r.At, time.Hour))

		repeat := s.request("POST", "/api/v1/app/initech/msg", `{"eventType":"invoice.paid","eventId":"invoice-1","payload":{}}`)
		compare(t, "status of a repeated eventId", repeat.Code, http.StatusConflict)
	})
}
