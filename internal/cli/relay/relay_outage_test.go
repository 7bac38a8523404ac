package relay_test

import (
	"fmt"
	"net/http"
	"path/filepath"
	"sync/atomic"
	"testing"

	"github.com/surehook/surehook/internal/testkit"
	"github.com/surehook/surehook/internal/testkit/enginetest"
	"github.com/surehook/surehook/internal/testkit/receivertest"
)

func TestARelayKeepsItsBacklogThroughAnOutageAndAKill(t *testing.T) {
	testkit.Slow(t)
	const (
		events   = 1000 // enough that some are never tried, however long the outage takes
		attempts = 8
	)
	enginetest.EachStore(t, func(t *testing.T, dsn string) {
		var up atomic.Bool
		subscriber := receivertest.New(t, func(int, receivertest.Request) receivertest.Answer {
			if up.Load() {
				return receivertest.Answer{}
			}
			return receivertest.Answer{Status: http.StatusServiceUnavailable}
		})
		b := newRelayBedOn(t, dsn)
		b.write(fmt.Sprintf(`sources: [{type: log_tail, path: %q, from_beginning: true}]
subscribers: [{id: siem, url: %q, secret_env: WOLF_SECRET, retry: {max_attempts: %d, base_delay_ms: 50, max_delay_ms: 100}}]
relay: {admin_token_env: WOLF_TOKEN}
`, filepath.Join(b.dir, "access.log"), subscriber.URL, attempts))
		b.audit(events, "low")
		b.start()
		b.metric(`pwrelay_backlog_waiting{reason="breaker",subscriber_id="siem"}`, "1")
		b.metric(`pwrelay_backlog_depth{subscriber_id="siem"}`, fmt.Sprint(events))
		subscriber.Wait(t, 5*attempts) // more than any event may have
		b.metric(`pwrelay_deliveries_total{outcome="dlq",subscriber_id="siem"}`, "0")
		if err := b.Cmd.Process.Kill(); err != nil {
			t.Fatal(err)
		}
		<-b.Ended
		_ = b.Cmd.Wait() // it reports the kill

		up.Store(true)
		b.start()
		b.metric(`pwrelay_deliveries_total{outcome="delivered",subscriber_id="siem"}`, fmt.Sprint(events))
		b.metric(`pwrelay_backlog_depth{subscriber_id="siem"}`, "0")
		b.metric(`pwrelay_dlq_depth{subscriber_id="siem"}`, "0")
		b.end()
	})
}
