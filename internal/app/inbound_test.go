package app

import (
	"encoding/json"
	"net/url"
	"strings"
	"testing"

	"github.com/surehook/surehook/internal/config"
	"github.com/surehook/surehook/internal/source"
)

func TestInboundWebhooksUnderAPrefixAndWithoutTheAPI(t *testing.T) {
	for _, withAPI := range []bool{true, false} {
		a, base := hooked(t, func(c *config.Config) {
			c.API = withAPI
			c.PublicURL = &url.URL{Scheme: "https", Host: "example.com", Path: "/hooks"}
			c.Sources = []source.Config{{Name: "code", Type: source.TypeWebhook, Webhook: &source.Webhook{Provider: "github", Secrets: []source.Secret{hookSecret}}}}
		})
		var receipt struct {
			ID        string
			Duplicate bool
		}
		for i, path := range []string{"/hooks/inbound/code", "/inbound/code"} {
			status, body := postHook(t, base+path, hookSecret, "1", []byte(`{"action":"closed"}`))
			if err := json.Unmarshal([]byte(body), &receipt); err != nil {
				t.Fatal(err)
			}
			if status != 200 || receipt.Duplicate != (i > 0) {
				t.Fatalf("%s: %d %s", path, status, body)
			}
		}
		if status, body := postHook(t, base+"/hooks/inbound/other", hookSecret, "1", nil); status != 404 {
			t.Errorf("an unknown name: %d %s", status, body)
		}
		status, body := get(t, base+"/v1/events/"+receipt.ID, a.AdminKey)
		if strings.Contains(body, `"code.pull_request.closed"`) != withAPI {
			t.Errorf("reading the event with api=%v: %d %s", withAPI, status, body)
		}
	}
}
