package svix_test

import (
	"strings"
	"testing"
	"time"

	"github.com/surehook/surehook/internal/testkit/enginetest"
)

func TestOfferedReplayIncludesAnEventFromAClockThatIsAhead(t *testing.T) {
	enginetest.EachStore(t, func(t *testing.T, dsn string) {
		s := newShop(t, dsn)
		s.call(200, "PATCH", mainEndpoint, `{"disabled":true}`)
		s.call(202, "POST", "/v1/events", `{"type":"a.b","tenant_id":"shop","data":{},"occurred_at":"`+time.Now().Add(time.Hour).UTC().Format(time.RFC3339)+`"}`)
		offer := strings.SplitN(s.call(200, "PATCH", "/v1/webhooks/"+s.endpointID, `{"enabled":true}`).Get("skipped.replay").Str, " ", 3)
		s.call(202, offer[0], offer[1], offer[2])
		s.receiver.Wait(s.T, 1)
	})
}
