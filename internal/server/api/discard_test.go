package api_test

import (
	"net/http"
	"testing"

	"github.com/surehook/surehook/internal/core/engineparts"
	"github.com/surehook/surehook/internal/server/api"
	"github.com/surehook/surehook/internal/server/broker"
	"github.com/surehook/surehook/internal/source"
	"github.com/surehook/surehook/internal/testkit/enginetest"
)

func TestDiscardDeletesOnlyTheSelectedRefusals(t *testing.T) {
	enginetest.EachStore(t, func(t *testing.T, dsn string) {
		const path = "/v1/sources/shop/discard"
		s := newSite(t, dsn)
		store := engineparts.Of(s.e).Store
		newSourceNode(t, s, store, brokenTransform).consume(t, []broker.Message{shopMessage(0, `{}`), shopMessage(1, `{}`), shopMessage(2, `{}`)})
		enginetest.StoppedOutbox(t, s.e, "table")
		n := &sourceNode{handler: api.New(api.Options{Engine: s.e, Sources: source.NewTracker(source.TrackerOptions{Store: store})})}
		_, listed := n.call(adminKey, "GET", refusalsPath, "")
		id := listed.Get("items.0.id").Raw
		for _, c := range []struct {
			path, body string
			status     int
		}{
			{path, `{}`, http.StatusBadRequest},
			{path, `{"ids":[]}`, http.StatusBadRequest},
			{path, `{"all":true,"ids":[` + id + `]}`, http.StatusBadRequest},
			{path, `{"ids":[` + id + `,"absent"]}`, http.StatusNotFound},
			{"/v1/sources/absent/discard", `{"all":true}`, http.StatusNotFound},
			{"/v1/sources/table/discard", `{"all":true}`, http.StatusBadRequest},
			{"/v1/sources/shop/retire", "", http.StatusConflict},
		} {
			if status, got := n.call(adminKey, "POST", c.path, c.body); status != c.status {
				t.Errorf("%s %s returned %d %s, want %d", c.path, c.body, status, got.Raw, c.status)
			}
		}
		n.expect(t, "POST", path, `{"ids":[`+id+`]}`, "discarded", "1")
		n.expect(t, "GET", refusalsPath, "", "items.#.position", `["shop/0/1","shop/0/0"]`)
		n.expect(t, "POST", path, `{"all":true}`, "discarded", "2")
		n.expect(t, "GET", "/v1/audit-log?limit=1", "", "items.0.[action,target]", `["source.discard","shop"]`)
		if status, got := n.call(adminKey, "POST", "/v1/sources/shop/retire", ""); status != http.StatusNoContent {
			t.Errorf("retiring the source returned %d %s, want 204", status, got.Raw)
		}
	})
}
