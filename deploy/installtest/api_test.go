//go:build linux

package installtest

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"testing"

	"github.com/surehook/surehook/internal/testkit"
)

// api calls an HTTP server with a bearer token.
type api struct {
	t        *testing.T
	client   *http.Client
	url, key string
}

// newAPI returns a client for a server in a network namespace.
func newAPI(t *testing.T, n network, address, key string) api {
	transport := &http.Transport{DialContext: n.dial, DisableKeepAlives: true} // the tests restart servers
	return api{t, &http.Client{Transport: transport}, "http://" + address, key}
}

func (a api) request(method, path string, object any) (string, error) {
	var body []byte
	if object != nil {
		var err error
		body, err = json.Marshal(object)
		must(a.t, err)
	}
	req, err := http.NewRequestWithContext(a.t.Context(), method, a.url+path, bytes.NewReader(body))
	must(a.t, err)
	req.Header.Set("Authorization", "Bearer "+a.key)
	req.Header.Set("Content-Type", "application/json")
	resp, err := a.client.Do(req)
	if err != nil {
		return "", err
	}
	defer func() { _ = resp.Body.Close() }()
	if body, err = io.ReadAll(resp.Body); err == nil && resp.StatusCode >= 300 {
		err = fmt.Errorf("%s %s: %s %s", method, path, resp.Status, body)
	}
	return string(body), err
}

func (a api) call(method, path string, object any) document {
	a.t.Helper()
	out, err := a.request(method, path, object)
	must(a.t, err)
	return parse(a.t, out)[0]
}

func (a api) get(path string) document {
	a.t.Helper()
	return a.call(http.MethodGet, path, nil)
}

func (a api) awaitOK(path string) {
	a.t.Helper()
	testkit.WaitFor(a.t, patience, "GET "+path+" succeeds", func() bool {
		_, err := a.request(http.MethodGet, path, nil)
		return err == nil
	})
}

// subscribe creates an endpoint for the receiver, and returns its path in the API.
func (a api) subscribe() string {
	a.t.Helper()
	return "/v1/webhooks/" + a.call(http.MethodPost, "/v1/webhooks", map[string]any{"platform": true, "url": receiverURL, "secret": receiverSecret}).text("id")
}

func (a api) publish() (marker string) {
	a.t.Helper()
	marker = newMarker()
	a.call(http.MethodPost, "/v1/events", map[string]any{"type": "order.paid", "data": map[string]string{"order": marker}})
	return marker
}
