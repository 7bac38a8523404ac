package main

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/engine"
	"github.com/surehook/surehook/internal/testkit/pgserver"
)

// orderData is an order of about 1 KB, with 20 fields and a list of items.
func orderData() []byte {
	b := []byte(`{"order":"A-17","total":150,"currency":"EUR","customer":{"id":"cus_1","email":"a@example.com"},`)
	for i := range 15 {
		b = fmt.Appendf(b, `"field_%d":"some ordinary text",`, i)
	}
	for b = append(b, `"items":[`...); len(b) < 1000; {
		b = append(b, `{"sku":"SKU-1234","quantity":2,"price":12.5},`...)
	}
	return append(b[:len(b)-1], "]}"...)
}

// BenchmarkExpressions reports the throughput with a filter that matches every event
// and a transform, relative to that without them: the median of alternating rounds.
func BenchmarkExpressions(b *testing.B) {
	typical := engine.Patch{
		Filter:    new(`event.data.total > 100 && event.data.currency in ["EUR", "USD"]`),
		Transform: new(`{"text": "Paid: " + event.data.order, "email": event.data.customer.email, "items": event.data.items}`),
	}
	for _, store := range []string{"sqlite", "postgres"} {
		b.Run(store, func(b *testing.B) {
			s := scenario{Endpoints: 1, Remote: remote{URL: respondingReceiver(b, false)}}
			if store == "postgres" {
				s.Database = pgserver.Database(b)
			}
			ratios := make([]float64, 5)
			for i := range ratios {
				ratios[i] = orderThroughput(b, s, typical) / orderThroughput(b, s, engine.Patch{})
			}
			slices.Sort(ratios)
			b.ReportMetric(0, "ns/op")
			b.ReportMetric(ratios[len(ratios)/2], "×plain")
		})
	}
}

func orderThroughput(b *testing.B, s scenario, settings engine.Patch) float64 {
	r, err := newRig(b.Context(), s)
	if err != nil {
		b.Fatal(err)
	}
	defer func() { _ = r.close() }()
	r.data = orderData()
	endpoints, err := r.store.ListEndpoints(b.Context(), surehook.EndpointFilter{}, surehook.Page{Limit: 1})
	if err == nil {
		_, err = r.e.UpdateWebhook(b.Context(), endpoints[0].ID, settings, engine.Actor{})
	}
	if err != nil {
		b.Fatal(err)
	}
	got, err := r.flood(b.Context(), 1, 64, len(r.data), time.Second/2, 2*time.Second)
	if err != nil {
		b.Fatal(err)
	}
	return got.PerS
}
