package conformance

import (
	"context"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/surehook/surehook/receiver"
)

func TestBatchesAndMethods(t *testing.T) {
	for name, c := range map[string]struct {
		byEventID bool
		failed    []string
	}{
		"by event ID":   {true, nil},
		"by webhook-id": {false, []string{"split batch", "overlapping batches"}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			ids := receiver.NewMemory(1000, time.Hour)
			rc, err := receiver.New(receiver.Standard(current), ids)
			if err != nil {
				t.Fatal(err)
			}
			var effects counter
			h := rc.Handle(func(context.Context, receiver.Message) error { effects.add(); return nil })
			if !c.byEventID {
				h = deduplicateByWebhookID(rc, ids, &effects)
			}
			mux := http.NewServeMux()
			mux.Handle("PUT /hooks", h)
			r := run(t, mux, Options{Profile: "standard", Secrets: []string{current}, Effects: effects.count, Batch: true, Method: "put"})
			if got := failed(r); !slices.Equal(got, c.failed) {
				t.Errorf("failed %v, want %v", got, c.failed)
			}
		})
	}
}

func TestAReceiverOfDeleteRequestsPasses(t *testing.T) {
	t.Parallel()
	rc, err := receiver.New(receiver.Standard(current), receiver.NewMemory(1000, time.Hour))
	if err != nil {
		t.Fatal(err)
	}
	var effects counter
	h := rc.Handle(func(context.Context, receiver.Message) error { effects.add(); return nil })
	mux := http.NewServeMux()
	mux.HandleFunc("DELETE /hooks", func(w http.ResponseWriter, r *http.Request) {
		post := r.Clone(r.Context())
		post.Method = http.MethodPost // receiver.Standard refuses DELETE
		h.ServeHTTP(w, post)
	})
	r := run(t, mux, Options{Profile: "standard", Secrets: []string{current}, Effects: effects.count, Method: "delete"})
	if got := failed(r); len(got) > 0 {
		t.Errorf("failed %v", got)
	}
}

func deduplicateByWebhookID(rc *receiver.Receiver, ids receiver.Dedupe, effects *counter) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		m, err := rc.Verify(w, r)
		if err != nil {
			w.WriteHeader(http.StatusBadRequest)
			return
		}
		_, _ = ids.Do(r.Context(), m.ID, func(context.Context) error {
			for range m.Batch {
				effects.add()
			}
			return nil
		})
	})
}

func TestUnsupportedBatchesAndMethodsAreRefused(t *testing.T) {
	for want, o := range map[string]Options{
		"POST, PUT or PATCH":   {Profile: "standard", Method: "GET"},
		"the pylota profile":   {Profile: "pylota", Batch: true},
		"the sentinel profile": {Profile: "sentinel", Method: "PUT"},
	} {
		o.URL = "http://127.0.0.1/"
		o.Secrets = []string{current}
		if _, err := newKit(o); !strings.Contains(reason(err), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
}
