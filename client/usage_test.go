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
