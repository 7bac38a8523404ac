package svix_test

import (
	"net/http"
	"testing"

	"github.com/surehook/surehook/internal/config"
	"github.com/surehook/surehook/internal/testkit"
)

func TestMessagesOverTheDefaultQuota(t *testing.T) {
	testkit.AvoidMidnight()
	s := newSite(t, "", func(c *config.Config) { c.Quota.EventsPerDay = new(int64(1)) })
	s.call(http.StatusCreated, "POST", "app", `{"name":"Shop","uid":"shop"}`)
	const message = `{"eventType":"a","eventId":"first","payload":{}}`
	first := s.call(http.StatusAccepted, "POST", "app/shop/msg", message, "Idempotency-Key", "k")

	s.has(s.call(http.StatusAccepted, "POST", "app/shop/msg", message, "Idempotency-Key", "k"), "id", first.Get("id").Raw)
	s.call(http.StatusConflict, "POST", "app/shop/msg", message)
	status, header, refusal := s.send("POST", "app/shop/msg", `{"eventType":"a","payload":{}}`)
	if status != http.StatusTooManyRequests || header.Get("Retry-After") == "" {
		t.Errorf("%d %v", status, header)
	}
	s.has(refusal, "code", `"tenant_quota"`)
}
