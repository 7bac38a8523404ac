package main

import (
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"testing"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/testkit/pgserver"
)

func TestMain(m *testing.M) { os.Exit(pgserver.Main(m)) }

// BenchmarkRecordedResponse measures the cost of recording successful responses. The
// CPU time includes publishing and the receiver, but not the PostgreSQL server.
func BenchmarkRecordedResponse(b *testing.B) {
	for _, store := range []string{"sqlite", "postgres"} {
		for _, response := range []string{"empty", "typical"} {
			b.Run(store+"/"+response, func(b *testing.B) {
				s := scenario{Endpoints: 1, Remote: remote{URL: respondingReceiver(b, response == "typical")}}
				if store == "postgres" {
					s.Database = pgserver.Database(b)
				}
				r, err := newRig(b.Context(), s)
				if err != nil {
					b.Fatal(err)
				}
				defer func() { _ = r.close() }()
				got, err := r.flood(b.Context(), 1, 64, 1024, time.Second/2, 2*time.Second)
				if err != nil {
					b.Fatal(err)
				}
				b.ReportMetric(0, "ns/op")
				b.ReportMetric(got.PerS, "deliveries/s")
				b.ReportMetric(got.CPU, "cpu-µs/delivery")
				b.ReportMetric(attemptBytes(b, r), "B/attempt")
			})
		}
	}
}

func respondingReceiver(b *testing.B, typical bool) string {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		_, _ = io.Copy(io.Discard, r.Body)
		if typical {
			w.Header().Set("Content-Type", "application/json; charset=utf-8")
			w.Header().Set("Server", "nginx")
			w.Header().Set("X-Request-Id", "0b6f1c1e-8a52-4a3e-9d57-2f4c1f0a7b19")
			w.Header().Set("Strict-Transport-Security", "max-age=31536000")
			w.Header().Set("Cache-Control", "no-store")
			_, _ = io.WriteString(w, `{"received":true}`)
		}
	}))
	b.Cleanup(server.Close)
	return server.URL
}

// attemptBytes returns the size of an attempt's recorded request and response.
func attemptBytes(b *testing.B, r *rig) float64 {
	events, err := r.store.ListEvents(b.Context(), surehook.EventFilter{Status: surehook.Succeeded}, surehook.Page{Limit: 1})
	if err != nil || len(events) == 0 {
		b.Fatal("no delivered event: ", err)
	}
	attempts, err := r.store.EventAttempts(b.Context(), events[0].Key, 0, surehook.Page{Limit: 1})
	if err != nil {
		b.Fatal(err)
	}
	a := attempts[0]
	return float64(len(a.RequestRecord) + len(a.ResponseRecord) + len(a.Response))
}
