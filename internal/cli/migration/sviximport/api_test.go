package sviximport

import (
	"io"
	"net/http"
	"net/http/httptest"
	"sync/atomic"
	"testing"
	"time"
)

func TestListsEndDespiteAFaultyServer(t *testing.T) {
	for name, c := range map[string]struct {
		status, requests int
		temporary        bool
	}{
		"5xx has limited retries":    {503, maxFailures, true},
		"429 does not use them up":   {429, 12, false},
		"501 is final":               {501, 1, false},
		"the iterator must progress": {200, 2, false},
	} {
		t.Run(name, func(t *testing.T) {
			var requests atomic.Int32
			source := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
				if requests.Add(1) <= 10 {
					w.WriteHeader(c.status)
				}
				_, _ = io.WriteString(w, `{"data":[],"iterator":"same","done":false}`)
			}))
			defer source.Close()
			s := &Server{base: source.URL, http: source.Client(), firstWait: time.Microsecond}
			if _, err := list[resource](t.Context(), s, appsPath); err == nil || Temporary(err) != c.temporary || int(requests.Load()) != c.requests {
				t.Errorf("got %v after %d requests, want %+v", err, requests.Load(), c)
			}
		})
	}
}

func TestRetryAfter(t *testing.T) {
	date := time.Now().Add(time.Hour).UTC().Format(http.TimeFormat)
	for value, want := range map[string]time.Duration{"2": 2 * time.Second, "soon": 0, "99999999999999999999": maxRetryAfter, date: maxRetryAfter} {
		if got := retryAfter(value); got != want {
			t.Errorf("%q: got %v, want %v", value, got, want)
		}
	}
}
