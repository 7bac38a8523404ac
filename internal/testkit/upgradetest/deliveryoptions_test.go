package upgradetest

import (
	"crypto/hmac"
	"crypto/sha256"
	"encoding/hex"
	"strings"
	"testing"

	"github.com/surehook/surehook/engine"
)

func TestStoredDeliveryOptionsApply(t *testing.T) {
	eachUpgrade(t, thirdRelease, engine.Options{}, func(t *testing.T, s *server) {
		s.resume(t, "batch", "method", "form", "queue", "large", "scheduled")
		compare(t, "batch size", s.received(t, "/batch").Get("Surehook-Batch-Size"), "2")
		compare(t, "form", string(s.received(t, "/form").Body), "n=1")
		compare(t, "repetitions in the large event", strings.Count(string(s.received(t, "/large").Body), "compressed "), 1000)

		put := s.received(t, "/method")
		mac := hmac.New(sha256.New, []byte("hmac-secret"))
		mac.Write([]byte("v0:" + put.Get("X-Time") + ":" + string(put.Body)))
		compare(t, "method", strings.Fields(put.Line)[0], "PUT")
		compare(t, "secondary signature", put.Get("X-Digest"), hex.EncodeToString(mac.Sum(nil)))

		authorization := s.received(t, "/").Get("Authorization")
		if !strings.Contains(authorization, "Credential=AKIAUPGRADETEST/") {
			t.Errorf("the request to the queue has the authorization %q", authorization)
		}

		compare(t, "the scheduled event that was not canceled", s.received(t, "/scheduled").ID(), "scheduled-2")
		compare(t, "deliveries of the canceled event", s.call(t, "GET", "/v1/events/scheduled-1/deliveries", "")["items"], []any{})
	})
}
