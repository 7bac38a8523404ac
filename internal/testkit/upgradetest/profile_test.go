package upgradetest

import (
	"crypto/hmac"
	"crypto/sha256"
	"encoding/hex"
	"strings"
	"testing"

	"github.com/surehook/surehook/engine"
)

func TestStoredProfileHeadersAndCompressedDataApply(t *testing.T) {
	eachUpgrade(t, fifthRelease, engine.Options{}, func(t *testing.T, s *server) {
		s.resume(t, "profile", "large")
		request := s.received(t, "/profile")
		mac := hmac.New(sha256.New, []byte("profile-secret"))
		mac.Write([]byte("profile-2.[1]"))
		compare(t, "body", string(request.Body), "[1]")
		compare(t, "the profile's signature", request.Get("X-Legacy-Signature"), "v1="+hex.EncodeToString(mac.Sum(nil)))
		compare(t, "the profile's header", request.Get("X-Legacy-Event"), "profile.created")
		compare(t, "the event's header", request.Get("X-Shop"), "stark.example.com")
		compare(t, "repetitions in the large event", strings.Count(string(s.received(t, "/large").Body), "compressed "), 1000)

		// This release is the first that stores disabled periods in a table.
		s.recoverOutage(t)
	})
}
