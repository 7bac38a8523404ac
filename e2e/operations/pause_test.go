package operations

import (
	"fmt"
	"strings"
	"testing"

	"github.com/surehook/surehook/internal/testkit"
	"github.com/surehook/surehook/internal/testkit/enginetest"
	"github.com/surehook/surehook/internal/testkit/nodetest"
	"github.com/surehook/surehook/internal/testkit/receivertest"
)

func TestAPauseReachesEveryNodeAndRaisesOneAlert(t *testing.T) {
	t.Parallel()
	dsn := enginetest.Database(t)
	receiver := receivertest.New(t, nil)
	api, sender := nodetest.New(t, dsn), nodetest.New(t, dsn)
	api.Args = append(api.Args, "--deliver=false")
	api.Start()
	sender.Start()
	api.Call("POST", "/v1/webhooks", fmt.Sprintf(`{"tenant_id":"acme","url":%q}`, receiver.URL))
	tenantKey := api.Call("POST", "/v1/keys", `{"tenant_id":"acme","permissions":["read"]}`).Get("key").Str

	api.Call("POST", "/v1/pause", `{"reason":"wrong invoices"}`)
	testkit.WaitFor(t, patience, "the other node to pause", func() bool { return sender.Call("GET", "/v1/status", "").Get("pause").Exists() })
	publish(t, api, anyEvent)
	publish(t, sender, anyEvent)
	expectProblem(t, sender, "wrong invoices", "SurehookPaused")
	_, status, err := sender.Request(tenantKey, "GET", "/v1/status", "")
	check(t, err)
	if !status.Get("pause.paused_at").Exists() || status.Get("healthy").Bool() || strings.Contains(status.Raw, "invoices") {
		t.Errorf("a tenant sees the status %s, want the pause without its reason", status.Raw)
	}
	if n := len(receiver.Requests()); n > 0 {
		t.Fatalf("%d requests were sent during the pause", n)
	}

	api.Call("POST", "/v1/resume", "")
	receiver.Wait(t, 2)
	expectNoProblem(t, sender)
}
