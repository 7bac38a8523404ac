package api_test

import (
	"log/slog"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/surehook/surehook/internal/core/engineparts"
	"github.com/surehook/surehook/internal/server/api"
	"github.com/surehook/surehook/internal/source"
	"github.com/surehook/surehook/internal/testkit"
	"github.com/surehook/surehook/internal/testkit/enginetest"
)

func TestUnreadOutboxIsAProblemUntilItIsRetired(t *testing.T) {
	testkit.Bubble(t, func(t *testing.T) {
		s := open(t)
		enginetest.StoppedOutbox(t, s.e, "shop")
		tracker := source.NewTracker(source.TrackerOptions{Store: engineparts.Of(s.e).Store, Logger: slog.New(slog.DiscardHandler)})
		tracker.Start(t.Context())
		defer tracker.Stop(t.Context())
		node := &sourceNode{handler: api.New(api.Options{Engine: s.e, Sources: tracker})}
		node.expect(t, "GET", "/v1/problems", "", "items", `[]`)

		<-time.After(75 * time.Second)
		node.expect(t, "GET", "/v1/problems", "", "items.#.[code,source]", `[["source_failing","shop"]]`)
		_, problems := node.call(adminKey, "GET", "/v1/problems", "")
		for _, want := range []string{"no node reads", "Start a node", "surehook sources retire shop"} {
			if got := problems.Get("items.0.message").Str; !strings.Contains(got, want) {
				t.Errorf("the message is %q, want %q in it", got, want)
			}
		}

		for _, want := range []int{http.StatusNoContent, http.StatusNotFound} {
			if got, body := node.call(adminKey, "POST", "/v1/sources/shop/retire", ""); got != want {
				t.Errorf("retiring returned %d %s, want %d", got, body.Raw, want)
			}
		}
		node.expect(t, "GET", "/v1/problems", "", "items", `[]`)
		node.expect(t, "GET", "/v1/sources", "", "items", `[]`)
		node.expect(t, "GET", "/v1/audit-log?limit=1", "", "items.0.[action,target]", `["source.retire","shop"]`)
	})
}
