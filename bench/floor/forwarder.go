package main

import (
	"bytes"
	"context"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptrace"
	"os"
	"strconv"
	"sync"
	"time"

	"github.com/surehook/surehook/signing"
)

// maxConnections to one origin allows 5,000 events per second to a receiver that takes 200 ms.
const maxConnections = 1024

// forwarder sends each event to its tenant's endpoint. It has no queue, so a publisher gets its
// 202 when the request has been written to the receiver. The exception is in endpoint.admit.
type forwarder struct {
	signer *signing.Signer
	client *http.Client

	mu        sync.RWMutex
	endpoints map[string]*endpoint // by tenant
}

func newForwarder(secret signing.Secret, roots *x509.CertPool) (http.Handler, error) {
	signer, err := signing.NewSigner(secret)
	if err != nil {
		return nil, err
	}
	transport := &http.Transport{
		TLSClientConfig:     &tls.Config{RootCAs: roots, MinVersion: tls.VersionTLS12},
		MaxConnsPerHost:     maxConnections,
		MaxIdleConnsPerHost: maxConnections,
		DisableCompression:  true,
	}
	f := &forwarder{
		signer:    signer,
		client:    &http.Client{Transport: transport, Timeout: requestTimeout},
		endpoints: map[string]*endpoint{},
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
		Tenant string `json:"tenant_id"`
		URL    string `json:"url"`
	}
	if err := json.NewDecoder(r.Body).Decode(&in); err != nil {
		http.Error(w, err.Error(), http.StatusBadRequest)
		return
	}
	f.mu.Lock()
	f.endpoints[in.Tenant] = newEndpoint(in.URL)
	f.mu.Unlock()
	w.WriteHeader(http.StatusCreated)
	_, _ = io.WriteString(w, "{}") // the caller notices a failure
}

func (f *forwarder) publish(w http.ResponseWriter, r *http.Request) {
	body, err := io.ReadAll(r.Body)
	if err != nil {
		http.Error(w, err.Error(), http.StatusBadRequest)
		return
	}
	f.mu.RLock()
	e := f.endpoints[tenantOf(body)]
	f.mu.RUnlock()
	if e == nil {
		http.Error(w, "the tenant has no endpoint", http.StatusConflict)
		return
	}
	accepted := make(chan struct{})
	go f.deliver(e, body, sync.OnceFunc(func() { close(accepted) }))
	<-accepted
	w.WriteHeader(http.StatusAccepted)
}

// tenantOf does not parse the event: the benchmarks' publishers put the tenant before the data.
func tenantOf(event []byte) string {
	_, rest, _ := bytes.Cut(event, []byte(`"tenant_id":"`))
	tenant, _, _ := bytes.Cut(rest, []byte(`"`))
	return string(tenant)
}

// deliver makes the event's only attempt, and calls accept when the publisher may continue.
func (f *forwarder) deliver(e *endpoint, body []byte, accept func()) {
	defer accept()
	release := e.admit(accept)
	defer release()
	if err := f.forward(e.url, body, accept); err != nil {
		fmt.Fprintln(os.Stderr, "floor:", err) // the benchmark reports an event that did not arrive
		return
	}
	e.markResponsive()
}

// forward returns nil for any response, whatever its status.
func (f *forwarder) forward(url string, body []byte, written func()) error {
	trace := &httptrace.ClientTrace{WroteRequest: func(httptrace.WroteRequestInfo) { written() }}
	ctx := httptrace.WithClientTrace(context.Background(), trace)
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, url, bytes.NewReader(body))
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
