package engine_test

import (
	"net/http"
	"net/http/httptest"
	"sync/atomic"
	"testing"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/engine"
	"github.com/surehook/surehook/internal/testkit/enginetest"
)

func TestProfileDecidesWhetherAnIdleCloseIsResent(t *testing.T) {
	type outcome struct {
		code     surehook.Code
		requests int32
	}
	resent := outcome{surehook.OK, 3}
	failed := outcome{surehook.Connect, 2}
	for name, want := range map[string]outcome{"standard": resent, "svix": resent, "pylota": failed, "sentinel": failed, "purple-wolf": failed} {
		t.Run(name, func(t *testing.T) {
			var requests atomic.Int32
			s := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {
				if requests.Add(1) == 2 {
					panic(http.ErrAbortHandler)
				}
			}))
			defer s.Close()
			e := enginetest.Start(t, engine.Options{AllowNetworks: enginetest.Loopback()})
			endpoint, _, err := e.CreateWebhook(t.Context(), engine.Webhook{URL: s.URL, Profile: name}, engine.Actor{})
			if err != nil {
				t.Fatal(err)
			}
			var got outcome
			for range 2 {
				attempt, err := e.TestWebhook(t.Context(), endpoint.ID, engine.Actor{})
				if err != nil {
					t.Fatal(err)
				}
				got = outcome{attempt.Code, requests.Load()}
			}
			if got != want {
				t.Errorf("got %+v, want %+v", got, want)
			}
		})
	}
}
