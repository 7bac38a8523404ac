package operations

import (
	"fmt"
	"testing"

	"github.com/surehook/surehook/internal/testkit"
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
	node.Call("POST", "/v1/webhooks", fmt.Sprintf(`{"url":%q,"limits":{"attempts":1}}`, receiver.URL))
	publish(t, node, anyEvent)
	expectProblem(t, node, "connecting to the egress proxy", "SurehookCannotSend")

	node.Stop()
	node.Args = direct
	node.Start()
	receiver.Wait(t, 1)
}
