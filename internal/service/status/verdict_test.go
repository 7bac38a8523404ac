package status_test

import (
	"context"
	"encoding/json"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/engine"
	"github.com/surehook/surehook/internal/core/system/budget"
	"github.com/surehook/surehook/internal/service"
	"github.com/surehook/surehook/internal/service/access"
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

func TestABusyServerStillGivesItsVerdict(t *testing.T) {
	n := servicetest.Start(t, service.Options{Engine: enginetest.Start(t, engine.Options{}), Limits: access.RequestLimits{ExpensiveRequests: 1}})
	newRequest := func() *access.Principal {
		ctx, request := budget.NewRequest(t.Context())
		t.Cleanup(request.Release)
		caller := n.Caller(t, servicetest.Keys[0])
		caller.Attach(ctx)
		return caller
	}
	servicetest.Must(n.Status.GetStatus(t.Context(), newRequest(), status.GetStatusRequest{})) // it keeps the only turn
	got, err := n.Status.GetStatus(t.Context(), newRequest(), status.GetStatusRequest{})
	if err != nil || !got.Healthy || got.Deliveries != nil {
		t.Errorf("the status is %+v, with the error %v, want a healthy one without deliveries", got, err)
	}
}

func TestALockedOwnerLeavesOtherTenantsHealthy(t *testing.T) {
	dsn := enginetest.Database(t)
	e := enginetest.Start(t, engine.Options{Store: enginetest.Open(t, dsn)})
	n := servicetest.Start(t, service.Options{Engine: e})
	owned := surehook.Event{Type: "order.paid", Tenant: "acme", Owner: "ann", Data: []byte("1")}
	servicetest.Must(e.Publish(t.Context(), owned))
	application := servicetest.Must(pgx.Connect(t.Context(), dsn))
	t.Cleanup(func() { _ = application.Close(context.Background()) })
	servicetest.Must(application.Exec(t.Context(), `BEGIN; SELECT FROM surehook.owners FOR UPDATE`))
	if _, err := e.Publish(t.Context(), owned); err == nil {
		t.Fatal("the event was stored, want a failure")
	}
	if got := statusFor(t, n, ""); !status.HasProblem(got.Problems, status.ProblemStoreFailing) {
		t.Errorf("the operator's problems are %+v, want store_failing", got.Problems)
	}
	if got := statusFor(t, n, "globex"); !got.Healthy {
		t.Errorf("another tenant is told %q, want a healthy server", got.Summary)
	}
}
