// Command floor is the reference for Surehook's CPU time per event: a net/http program that
// signs each event and forwards it, and stores nothing. It has just enough of Surehook's
// command line and REST API for "go run ./bench --against floor", and no authentication.
package main

import (
	"bytes"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"strconv"
	"sync/atomic"
	"time"

	"github.com/surehook/surehook/signing"
)

const (
	// maxInFlight is the number of requests to the receiver at once. Publishers wait beyond it,
	// so that full load does not measure new connections.
	maxInFlight = 256
	// requestTimeout is that of Surehook's standard profile.
	requestTimeout = 15 * time.Second
)

func main() {
	if err := run(os.Args[1:]); err != nil {
		fmt.Fprintln(os.Stderr, "floor:", err)
		os.Exit(1)
	}
}

func run(args []string) error {
	if len(args) != 3 || args[0] != "serve" || args[1] != "--listen" {
		return errors.New("usage: floor serve --listen ADDRESS")
	}
	pem, err := os.ReadFile(os.Getenv("SUREHOOK_CA_FILE"))
	if err != nil {
		return fmt.Errorf("read SUREHOOK_CA_FILE: %w", err)
	}
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM(pem)
	secret, err := signing.NewSecret(rand.Reader)
	if err != nil {
		return err
	}
	handler, err := newForwarder(secret, roots)
	if err != nil {
		return err
	}
	server := &http.Server{Addr: args[2], Handler: handler, ReadHeaderTimeout: requestTimeout}
	return server.ListenAndServe()
}

// forwarder sends every event to the endpoint that was created last.
type forwarder struct {
	signer   *signing.Signer
	client   *http.Client
	endpoint atomic.Pointer[string]
	inFlight chan struct{}
}

func newForwarder(secret signing.Secret, roots *x509.CertPool) (http.Handler, error) {
	signer, err := signing.NewSigner(secret)
	if err != nil {
		return nil, err
	}
	transport := &http.Transport{
		TLSClientConfig:     &tls.Config{RootCAs: roots, MinVersion: tls.VersionTLS12},
		MaxIdleConnsPerHost: maxInFlight,
		DisableCompression:  true,
	}
	f := &forwarder{
		signer:   signer,
		client:   &http.Client{Transport: transport, Timeout: requestTimeout},
		inFlight: make(chan struct{}, maxInFlight),
	}
	mux := http.NewServeMux()
	mux.HandleFunc("GET /healthz", func(http.ResponseWriter, *http.Request) {})
	mux.HandleFunc("GET /readyz", func(http.ResponseWriter, *http.Request) {})
	mux.HandleFunc("POST /v1/webhooks", f.subscribe)
	mux.HandleFunc("POST /v1/events", f.publish)
	return mux, nil
}

func (f *forwarder) subscribe(w http.ResponseWriter, r *http.Request) {
	var in struct {
		URL string `json:"url"`
	}
	if err := json.NewDecoder(r.Body).Decode(&in); err != nil {
		http.Error(w, err.Error(), http.StatusBadRequest)
		return
	}
	f.endpoint.Store(&in.URL)
	w.WriteHeader(http.StatusCreated)
	_, _ = io.WriteString(w, "{}") // the caller notices a failure
}

func (f *forwarder) publish(w http.ResponseWriter, r *http.Request) {
	url := f.endpoint.Load()
	if url == nil {
		http.Error(w, "there is no endpoint", http.StatusConflict)
		return
	}
	body, err := io.ReadAll(r.Body)
	if err != nil {
		http.Error(w, err.Error(), http.StatusBadRequest)
		return
	}
	f.inFlight <- struct{}{}
	go func() {
		defer func() { <-f.inFlight }()
		if err := f.forward(*url, body); err != nil {
			fmt.Fprintln(os.Stderr, "floor:", err) // the benchmark reports the event as lost
		}
	}()
	w.WriteHeader(http.StatusAccepted)
}

func (f *forwarder) forward(url string, body []byte) error {
	req, err := http.NewRequest(http.MethodPost, url, bytes.NewReader(body))
	if err != nil {
		return err
	}
	id := rand.Text()
	now := time.Now().Unix()
	req.Header.Set("Content-Type", "application/json")
	req.Header.Set(signing.HeaderID, id)
	req.Header.Set(signing.HeaderTimestamp, strconv.FormatInt(now, 10))
	req.Header.Set(signing.HeaderSignature, f.signer.Sign(id, now, body))
	res, err := f.client.Do(req)
	if err != nil {
		return err
	}
	defer res.Body.Close()
	_, err = io.Copy(io.Discard, res.Body)
	return err
}
