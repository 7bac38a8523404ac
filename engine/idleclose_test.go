package engine_test

import (
	"net/http"
	"net/http/httptest"
	"sync/atomic"
	"testing"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/engine"
	"github.com/surehook/surehook/internal/testkit"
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
			endpoint, _, err := e.CreateWebhook(t.Context(), engine.Webhook{Platform: true, URL: s.URL, Profile: name}, engine.Actor{})
			if err != nil {
				t.Fatal(err)
			}
			var got outcome
			// A close counts as idle only within a second of the request, so a slower round is repeated.
			testkit.WaitFor(t, time.Minute, "a prompt close", func() bool {
				requests.Store(0)
				var attempt *surehook.Attempt
				for range 2 {
					if attempt, err = e.TestWebhook(t.Context(), endpoint.ID, engine.Actor{}); err != nil {
						t.Fatal(err)
					}
				}
				got = outcome{attempt.Code, requests.Load()}
				return attempt.Duration < time.Second
			})
			if got != want {
				t.Errorf("got %+v, want %+v", got, want)
			}
		})
	}
}
