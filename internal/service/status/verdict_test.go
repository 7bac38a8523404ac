package status_test

import (
	"encoding/json"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/engine"
	"github.com/surehook/surehook/internal/service"
	"github.com/surehook/surehook/internal/service/apikeys"
	"github.com/surehook/surehook/internal/service/apitypes"
	"github.com/surehook/surehook/internal/service/status"
	"github.com/surehook/surehook/internal/testkit"
	"github.com/surehook/surehook/internal/testkit/enginetest"
	"github.com/surehook/surehook/internal/testkit/receivertest"
	"github.com/surehook/surehook/internal/testkit/servicetest"
)

func statusFor(t *testing.T, n *servicetest.Node, tenant string) *status.Status {
	t.Helper()
	caller := n.Caller(t, apikeys.KeyInput{Name: "reader", TenantID: tenant, Permissions: []string{"read"}})
	return servicetest.Must(n.Status.GetStatus(t.Context(), caller, status.GetStatusRequest{}))
}

func TestEachCallerSeesOnlyItsOwnDeliveries(t *testing.T) {
	const slow = 50 * time.Millisecond
	enginetest.EachStore(t, func(t *testing.T, dsn string) {
		e := enginetest.Start(t, engine.Options{Store: enginetest.Open(t, dsn), AllowNetworks: enginetest.Loopback()})
		n := servicetest.Start(t, service.Options{Engine: e, EmailFailure: func() string { return "smtp.internal refuses us" }})
		working := receivertest.New(t, func(int, receivertest.Request) receivertest.Answer {
			return receivertest.Answer{Status: http.StatusOK, Delay: slow}
		})
		for tenant, url := range map[string]string{"acme": working.URL, "globex": servicetest.FailingReceiver(t), "": receivertest.New(t, nil).URL} {
			if _, _, err := e.CreateWebhook(t.Context(), engine.Webhook{URL: url, Tenant: tenant, Platform: tenant == ""}, engine.Actor{}); err != nil {
				t.Fatal(err)
			}
		}
		for _, tenant := range []string{"acme", "acme", "globex"} {
			servicetest.Must(e.Publish(t.Context(), surehook.Event{Type: "order.paid", Tenant: tenant, Data: []byte("1")}))
		}
		var operator *status.Status
		testkit.WaitFor(t, time.Minute, "five deliveries and a failure", func() bool {
			operator = statusFor(t, n, "")
			d := operator.Deliveries
			return d.Delay != nil && d.Delay.Deliveries == 5 && len(d.Attention) == 1
		})
		if operator.Healthy || len(operator.Problems) != 1 || operator.Problems[0].Code != status.ProblemEmailFailing || len(operator.Nodes) != 1 {
			t.Errorf("the operator's status is %+v, want one node, and only the problem email_failing", operator)
		}

		acme := statusFor(t, n, "acme")
		if d := acme.Deliveries; d.Delay == nil || d.Delay.Deliveries != 2 || d.Delay.P50MS < apitypes.Millis(slow)-1 {
			t.Errorf("acme's delay is %+v, want its own two deliveries, including the receiver's %v", d.Delay, slow)
		}
		text := string(servicetest.Must(json.Marshal(acme)))
		for _, want := range []string{`"healthy":true`, `"problems":[]`, `"nodes":[]`, `"sources":[]`, `"free_disk_bytes":null`, `"needs_attention":[]`, `"pending":0`} {
			if !strings.Contains(text, want) {
				t.Errorf("acme's status lacks %s: %s", want, text)
			}
		}

		globex := statusFor(t, n, "globex")
		if d := globex.Deliveries; !globex.Healthy || d.Delay != nil || len(d.Attention) != 1 || d.Pending != 1 {
			t.Errorf("globex has healthy %v and %+v, want a healthy server, no delay, and one failing endpoint with one delivery", globex.Healthy, d)
		}
	})
}
