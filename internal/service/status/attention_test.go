package status_test

import (
	"strings"
	"testing"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/text/count"
	"github.com/surehook/surehook/internal/service/endpoints"
	"github.com/surehook/surehook/internal/service/publish"
	"github.com/surehook/surehook/internal/service/status"
	"github.com/surehook/surehook/internal/testkit"
	"github.com/surehook/surehook/internal/testkit/servicetest"
)

func TestAFailingEndpointNeedsItsOwnTenantsAttention(t *testing.T) {
	s := servicetest.New(t)
	platform := s.Caller(t, servicetest.Keys[0])
	in := endpoints.WebhookInput{TenantID: "acme", URL: servicetest.FailingReceiver(t) + "/in?token=private"}
	id := servicetest.Must(s.Endpoints.CreateWebhook(t.Context(), platform, endpoints.CreateWebhookRequest{Body: in})).ID
	servicetest.Must(s.Publish.PublishBatch(t.Context(), platform, publish.BatchRequest{Events: []surehook.Event{servicetest.AcmeEvent}}))

	tenant := s.Caller(t, servicetest.Keys[2])
	var found []status.TroubledEndpoint
	testkit.WaitFor(t, time.Minute, "the endpoint is failing", func() bool {
		found = servicetest.Must(status.WorstEndpoints(s.Status, t.Context(), tenant, 5))
		return len(found) == 1
	})
	got := found[0]
	if strings.Contains(got.URL, "private") {
		t.Errorf("the URL is %s, want its query hidden", got.URL)
	}
	if got.FailingSince.IsZero() {
		t.Error("failing_since is null, want the time of the first failure")
	}
	want := status.TroubledEndpoint{WebhookID: id, TenantID: "acme", URL: got.URL, State: "degraded", Pending: count.Exact(1),
		LastError: "status_5xx", LastStatus: 500, FailingSince: got.FailingSince}
	if got != want {
		t.Errorf("got %+v, want %+v", got, want)
	}

	foreign := s.Caller(t, servicetest.Keys[3])
	if seen := servicetest.Must(status.WorstEndpoints(s.Status, t.Context(), foreign, 5)); len(seen) != 0 {
		t.Errorf("another tenant sees %+v, want nothing", seen)
	}
}
