package main

import (
	"crypto/rand"
	"crypto/x509"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/surehook/surehook/signing"
)

// startFloor returns a function that posts to a floor that trusts the receiver, and checks the status.
func startFloor(t *testing.T, secret signing.Secret, receiver *httptest.Server) func(path, body string, want int) {
	t.Helper()
	roots := x509.NewCertPool()
	roots.AddCert(receiver.Certificate())
	floor, err := newForwarder(secret, roots)
	if err != nil {
		t.Fatal(err)
	}
	return func(path, body string, want int) {
		t.Helper()
		response := httptest.NewRecorder()
		floor.ServeHTTP(response, httptest.NewRequestWithContext(t.Context(), http.MethodPost, path, strings.NewReader(body)))
		if response.Code != want {
			t.Fatalf("%s: got status %d, want %d", path, response.Code, want)
		}
	}
}

func newSecret(t *testing.T) signing.Secret {
	t.Helper()
	secret, err := signing.NewSecret(rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	return secret
}

func TestAnEventIsSignedAndForwarded(t *testing.T) {
	const event = `{"type":"a","data":1}`
	secret := newSecret(t)
	verified := make(chan error, 1)
	receiver := httptest.NewTLSServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		if body, _ := io.ReadAll(r.Body); string(body) != event {
			verified <- fmt.Errorf("got the body %q", body)
			return
		}
		verified <- signing.Verify([]signing.Key{secret}, r.Header.Get(signing.HeaderSignature), r.Header.Get(signing.HeaderID),
			r.Header.Get(signing.HeaderTimestamp), []byte(event), time.Now(), time.Hour)
	}))
	defer receiver.Close()
	post := startFloor(t, secret, receiver)
	post("/v1/events", event, http.StatusConflict)
	post("/v1/webhooks", `{"url":"`+receiver.URL+`"}`, http.StatusCreated)
	post("/v1/events", event, http.StatusAccepted)
	if err := <-verified; err != nil {
		t.Error(err)
	}
}

func TestAReceiverThatHangsGetsOneRequestAndDelaysNoOtherTenant(t *testing.T) {
	const events = 15
	recovered := make(chan struct{})
	arrived := make(chan string, events+1)
	var hanging atomic.Int64
	receiver := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/stalled" {
			hanging.Add(1)
			<-recovered
			w.WriteHeader(http.StatusServiceUnavailable) // any response lets the waiting events go
		}
		arrived <- r.URL.Path
	}))
	defer receiver.Close()
	post := startFloor(t, newSecret(t), receiver)
	for _, tenant := range []string{"stalled", "healthy"} {
		post("/v1/webhooks", fmt.Sprintf(`{"tenant_id":%q,"url":%q}`, tenant, receiver.URL+"/"+tenant), http.StatusCreated)
	}
	for range events {
		post("/v1/events", `{"tenant_id":"stalled","data":1}`, http.StatusAccepted)
	}
	post("/v1/events", `{"tenant_id":"healthy","data":{"tenant_id":"stalled"}}`, http.StatusAccepted)
	if got := <-arrived; got != "/healthy" {
		t.Errorf("the first response was from %s, want /healthy", got)
	}
	if got := hanging.Load(); got > 1 {
		t.Errorf("the receiver that hangs has %d requests, want at most 1", got)
	}
	close(recovered)
	for range events {
		<-arrived
	}
}
