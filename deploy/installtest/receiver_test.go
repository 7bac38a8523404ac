//go:build linux

package installtest

import (
	"crypto/rand"
	"crypto/tls"
	"io"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"regexp"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	standardwebhooks "github.com/standard-webhooks/standard-webhooks/libraries/go"

	"github.com/surehook/surehook/internal/testkit"
)

const (
	receiverURL    = "https://receiver/hook"
	receiverSecret = "whsec_aW5zdGFsbGF0aW9uLXRlc3RzLXNpZ25pbmcta2V5"
)

var markerPattern = regexp.MustCompile(`marker-[A-Z0-9]+`)

// newMarker returns a text by which a receiver recognizes an event.
func newMarker() string { return "marker-" + rand.Text() }

// receiver accepts signed requests over HTTPS, under the name "receiver" in a container network.
type receiver struct {
	t                 *testing.T
	verify            func(body []byte, header http.Header) error
	responseTime      atomic.Int64 // in nanoseconds
	stallNext         atomic.Bool  // whether the next request gets no response
	stalled, accepted sync.Map     // by marker
}

func standardSignature(body []byte, header http.Header) error {
	verifier, err := standardwebhooks.NewWebhook(receiverSecret)
	if err != nil {
		return err
	}
	return verifier.Verify(body, header)
}

// startReceiver serves in the network namespace of an idle container, which provides the name.
func (h *host) startReceiver(networkName string, verify func([]byte, http.Header) error) *receiver {
	h.podman("run", "--detach", "--name=receiver", "--network="+networkName, debianImage, "sleep", "infinity")
	listener, err := h.container("receiver").network().listen(h.t.Context(), ":443")
	must(h.t, err)
	certificate, err := tls.LoadX509KeyPair(filepath.Join(workDir, "server.crt"), filepath.Join(workDir, "server.key"))
	must(h.t, err)
	r := &receiver{t: h.t, verify: verify}
	server := &httptest.Server{Listener: listener, Config: &http.Server{Handler: r}}
	server.TLS = &tls.Config{Certificates: []tls.Certificate{certificate}}
	server.StartTLS()
	h.t.Cleanup(func() {
		server.CloseClientConnections() // ends stalled requests
		server.Close()
	})
	return r
}

func (r *receiver) ServeHTTP(_ http.ResponseWriter, request *http.Request) {
	body, err := io.ReadAll(request.Body)
	if err != nil {
		return // the sender was stopped
	}
	if err := r.verify(body, request.Header); err != nil {
		r.t.Errorf("a request has no valid signature: %v", err)
		return
	}
	marker := string(markerPattern.Find(body))
	if r.stallNext.Swap(false) {
		r.stalled.Store(marker, true)
		select {
		case <-request.Context().Done():
		case <-r.t.Context().Done():
		}
		return
	}
	<-time.After(time.Duration(r.responseTime.Load()))
	r.accepted.Store(marker, true)
}

func (r *receiver) waitFor(markers *sync.Map, marker, what string) {
	r.t.Helper()
	testkit.WaitFor(r.t, patience, what, func() bool {
		_, found := markers.Load(marker)
		return found
	})
}

func (r *receiver) await(marker string) {
	r.t.Helper()
	r.waitFor(&r.accepted, marker, "the receiver accepts the event")
}

// wantDeliveryAcross calls restart while an event's request is in flight, and waits for the
// event to be sent again. The request never ends, so a graceful stop takes all of its grace period.
func (r *receiver) wantDeliveryAcross(publish func() (marker string), restart func()) {
	r.t.Helper()
	r.stallNext.Store(true)
	marker := publish()
	r.waitFor(&r.stalled, marker, "the event's request is in flight")
	restart()
	r.await(marker)
}
