package operations

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/surehook/surehook/internal/testkit"
	"github.com/surehook/surehook/internal/testkit/alerttest"
	"github.com/surehook/surehook/internal/testkit/enginetest"
	"github.com/surehook/surehook/internal/testkit/nodetest"
	"github.com/surehook/surehook/internal/testkit/receivertest"
)

func TestAStallPagesAndASlowCustomerDoesNot(t *testing.T) {
	testkit.Require(t, testkit.Proof, "minutes of real time")
	t.Parallel()
	start := func(dsn string, delay time.Duration) (node *nodetest.Node, resume func()) {
		node = nodetest.New(t, dsn)
		node.Start()
		receiver := receivertest.New(t, func(int, receivertest.Request) receivertest.Answer { return receivertest.Answer{Delay: delay} })
		path := "/v1/webhooks/" + node.Call("POST", "/v1/webhooks", fmt.Sprintf(`{"platform":true,"url":%q,"ordering":"sequence"}`, receiver.URL)).Get("id").String()
		node.Call("PATCH", path, `{"paused":true}`)
		for range 100 {
			publish(t, node, `{"type":"a.created","owner":"order","data":{}}`)
		}
		return node, func() { node.Call("PATCH", path, `{"paused":false}`) }
	}
	slow, resume := start("", 5*time.Second)
	resume()
	dsn := enginetest.Database(t)
	stalled, resume := start(dsn, 0)
	conn, err := pgx.Connect(t.Context(), dsn)
	check(t, err)
	defer func() { _ = conn.Close(context.Background()) }()
	_, err = conn.Exec(t.Context(), `BEGIN; SELECT FROM surehook.pending FOR UPDATE`)
	check(t, err)
	resume()

	expectListed(t, stalled, fmt.Sprint("pid ", conn.PgConn().PID()))
	testkit.WaitFor(t, 10*time.Minute, "the stall to be listed", func() bool {
		return strings.Contains(stalled.Log.String(), "deliveries_stalled")
	})
	alerttest.ExpectAmong(t, []string{stalled.Addr}, `severity="critical"`, "SurehookBacklogStalled")
	alerttest.ExpectAmong(t, []string{slow.Addr}, `severity="critical"`)
}
