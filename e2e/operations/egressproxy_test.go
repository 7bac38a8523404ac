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

func TestAnUnreachableEgressProxyIsReportedAndUsesNoAttempts(t *testing.T) {
	t.Parallel()
	node := nodetest.New(t, "")
	direct := node.Args
	node.Args = append(node.Args, "--egress-proxy", "http://"+testkit.FreeAddr(t))
	node.Start()
	receiver := receivertest.New(t, nil)
	node.Call("POST", "/v1/webhooks", fmt.Sprintf(`{"platform":true,"url":%q,"limits":{"attempts":1}}`, receiver.URL))
	publish(t, node, anyEvent)
	expectProblem(t, node, "connecting to the egress proxy", "SurehookCannotSend")

	node.Stop()
	node.Args = direct
	node.Start()
	receiver.Wait(t, 1)
}

func TestStatusHasTheProblemsOfOtherNodes(t *testing.T) {
	t.Parallel()
	dsn := enginetest.Database(t)
	proxy := []string{"--egress-proxy", "http://" + testkit.FreeAddr(t)}
	sender := nodetest.New(t, dsn)
	sender.Args = append(sender.Args, proxy...)
	sender.Start()
	api := nodetest.New(t, dsn)
	api.Args = append(append(api.Args, "--deliver=false"), proxy...)
	api.Start()
	api.Call("POST", "/v1/webhooks", fmt.Sprintf(`{"platform":true,"url":%q}`, receivertest.New(t, nil).URL))
	publish(t, api, anyEvent)

	const problem = `problems.#(code=="proxy_unreachable")`
	testkit.WaitFor(t, patience, "the API node to list the sender's problem", func() bool {
		return strings.Contains(api.Call("GET", "/v1/status", "").Get(problem+".node").Str, sender.Addr)
	})
	key := api.Call("POST", "/v1/keys", `{"name":"customer","tenant_id":"acme","permissions":["read"]}`).Get("key").Str
	_, own, err := api.Request(key, "GET", "/v1/status", "")
	check(t, err)
	if own.Get("healthy").Raw != "false" || strings.Contains(own.Raw, "proxy") {
		t.Errorf("a tenant's status is %s, want an unhealthy one without the cause", own.Raw)
	}

	sender.Stop()
	testkit.WaitFor(t, patience, "a stopped node's problem to end", func() bool { return !api.Call("GET", "/v1/status", "").Get(problem).Exists() })
}
