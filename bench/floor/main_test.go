package main

import (
	"crypto/rand"
	"crypto/x509"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/surehook/surehook/signing"
)

func TestAnEventIsSignedAndForwarded(t *testing.T) {
	const event = `{"type":"a","data":1}`
	secret, err := signing.NewSecret(rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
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
	roots := x509.NewCertPool()
	roots.AddCert(receiver.Certificate())
	floor, err := newForwarder(secret, roots)
	if err != nil {
		t.Fatal(err)
	}
	post := func(path, body string, want int) {
		t.Helper()
		response := httptest.NewRecorder()
		floor.ServeHTTP(response, httptest.NewRequestWithContext(t.Context(), http.MethodPost, path, strings.NewReader(body)))
		if response.Code != want {
			t.Fatalf("%s: got status %d, want %d", path, response.Code, want)
		}
	}
	post("/v1/events", event, http.StatusConflict)
	post("/v1/webhooks", `{"url":"`+receiver.URL+`"}`, http.StatusCreated)
	post("/v1/events", event, http.StatusAccepted)
	if err := <-verified; err != nil {
		t.Error(err)
	}
}
