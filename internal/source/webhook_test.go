package source_test

import (
	"bytes"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/base64"
	"net/http"
	"net/http/httptest"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/surehook/surehook/internal/source"
)

func TestAProvidersSecretNeedNotBeCanonical(t *testing.T) {
	zeros := make([]byte, 32)
	long := bytes.Repeat([]byte("long"), 18)
	for text, key := range map[string][]byte{
		strings.Repeat("A", 43):                 zeros, // no padding
		strings.Repeat("A", 42) + "D":           zeros, // unused bits are set
		strings.Repeat("A", 42) + "D=":          zeros,
		base64.StdEncoding.EncodeToString(long): long,
	} {
		hook := source.Webhook{Provider: "standard", Secrets: []source.Secret{source.Secret("whsec_" + text)}}
		rc, err := hook.Receiver()
		if err != nil {
			t.Fatalf("%s: %v", text, err)
		}
		timestamp := strconv.FormatInt(time.Now().Unix(), 10)
		mac := hmac.New(sha256.New, key)
		mac.Write([]byte("msg_1." + timestamp + ".{}"))
		req := httptest.NewRequest(http.MethodPost, "/", strings.NewReader("{}"))
		req.Header.Set("Webhook-Id", "msg_1")
		req.Header.Set("Webhook-Timestamp", timestamp)
		req.Header.Set("Webhook-Signature", "v1,"+base64.StdEncoding.EncodeToString(mac.Sum(nil)))
		if _, err := rc.Verify(nil, req); err != nil {
			t.Errorf("%s: %v", text, err)
		}
	}
	for _, text := range []string{"AAAA", strings.Repeat("A", 41), strings.Repeat("-", 44), strings.Repeat("A", 32) + "\nAAAA"} {
		hook := source.Webhook{Provider: "standard", Secrets: []source.Secret{source.Secret("whsec_" + text)}}
		if _, err := hook.Receiver(); err == nil {
			t.Errorf("%q was accepted", text)
		}
	}
}
