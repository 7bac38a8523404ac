package client_test

import (
	"encoding/json"
	"errors"
	"testing"
	"time"

	"github.com/surehook/surehook/client"
	"github.com/surehook/surehook/internal/testkit"
)

func meters(t *testing.T, c *client.Client) {
	t.Helper()
	if u := collect(t, c.Usage(t.Context(), client.UsageFilter{TenantID: "unused"})); len(u) != 0 {
		t.Error(u)
	}
	if feed := must[client.AttemptFeed](t)(c.FollowAttempts(t.Context(), "", 1)); len(feed.Items) > 1 || feed.Next == "" {
		t.Errorf("the first page of one attempt is %+v", feed)
	}
	for _, b := range must[[]client.StatsBucket](t)(c.TenantStats(t.Context(), "unused", time.Time{}, time.Time{}, time.Hour)) {
		if b.Attempts != 0 {
			t.Errorf("an unused tenant has the attempts %+v", b)
		}
	}
}

func TestQuotaErrorIsReturnedAtOnce(t *testing.T) {
	testkit.AvoidMidnight()
	_, c := start(t)
	ctx := t.Context()
	must[client.Tenant](t)(c.PutTenant(ctx, "acme", client.TenantInput{Quota: &client.Quota{EventsPerDay: new(int64(1))}}))
	event := client.Event{TenantID: "acme", Type: "a", Data: json.RawMessage(`123`)}
	must[client.Receipt](t)(c.Publish(ctx, event))
	_, err := c.Publish(ctx, event) // four retries would take four minutes
	if p, ok := errors.AsType[*client.Problem](err); !ok || p.Code != "tenant_quota" || p.Details.Limit != "events_per_day" {
		t.Fatal(err)
	}
	var top []client.Usage
	testkit.WaitFor(t, time.Minute, "the event is counted", func() bool {
		top = collect(t, c.Usage(ctx, client.UsageFilter{RankBy: "bytes", Since: time.Now()}))
		return len(top) > 0
	})
	if *top[0].TenantID != "acme" || top[0].Bytes != 3 || top[0].Day != "" {
		t.Errorf("%+v", top)
	}
}
