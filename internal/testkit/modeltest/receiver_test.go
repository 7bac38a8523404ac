package modeltest

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"path"
	"regexp"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"
)

var markers = regexp.MustCompile(`(DATA|RESPONSE|PASSWORD)-(\d+)-`)

// markedRequest copies an event's marker to the path, the query and a header, so that the
// checks of visibility and erasure also cover computed values.
const markedRequest = `cel.bind(text, event.data.?text.orValue("none"), {"path": [text], "query": {"text": text}, "headers": {"X-Text": text}})`

// customProfile sends the secret in a header, so that the checks of visibility also cover that.
const customProfile = "custom"

// receiver serves every endpoint at /NUMBER/…, with the status that the test has chosen for it.
type receiver struct {
	url       string
	published atomic.Int32

	mu       sync.Mutex
	statuses map[int]int // by endpoint; 200 if absent
	requests []arrival
}

type arrival struct {
	endpoint, event, status int
	published               int // the number of events at that time
	at                      time.Time
}

func newReceiver(t *testing.T) *receiver {
	r := &receiver{statuses: make(map[int]int)}
	server := httptest.NewServer(r)
	t.Cleanup(server.Close)
	r.url = server.URL
	return r
}

func (r *receiver) ServeHTTP(w http.ResponseWriter, req *http.Request) {
	body, _ := io.ReadAll(req.Body) // without a marker, the request counts as not arrived
	endpoint := number(strings.Split(req.URL.Path, "/")[1])
	status := r.status(endpoint)
	response := ""
	for _, marker := range markers.FindAllSubmatch(body, -1) { // several in a batch
		a := arrival{endpoint: endpoint, event: number(string(marker[2])), status: status, published: int(r.published.Load()), at: time.Now()}
		if !carriesMarker(req, string(marker[0])) {
			continue
		}
		r.mu.Lock()
		r.requests = append(r.requests, a)
		r.mu.Unlock()
		response += fmt.Sprintf("RESPONSE-%d-", a.event)
	}
	if response == "" {
		return
	}
	w.Header().Set("Location", "/"+response)
	w.WriteHeader(status)
	_, _ = io.WriteString(w, response)
}

// carriesMarker reports whether a request has either none or all of markedRequest's values.
func carriesMarker(req *http.Request, marker string) bool {
	if req.URL.RawQuery == "" {
		return req.Header.Get("X-Text") == ""
	}
	return path.Base(req.URL.Path) == marker && req.URL.Query().Get("text") == marker && req.Header.Get("X-Text") == marker
}

func number(digits string) int {
	n, _ := strconv.Atoi(digits) // the test wrote them
	return n
}

func (r *receiver) status(endpoint int) int {
	r.mu.Lock()
	defer r.mu.Unlock()
	if status, ok := r.statuses[endpoint]; ok {
		return status
	}
	return http.StatusOK
}

func (r *receiver) respondWith(endpoint, status int) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.statuses[endpoint] = status
}

func (r *receiver) arrivals() []arrival {
	r.mu.Lock()
	defer r.mu.Unlock()
	return append([]arrival(nil), r.requests...)
}
