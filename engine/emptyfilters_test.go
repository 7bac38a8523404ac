package engine_test

import (
	"strings"
	"testing"
	"time"

	"github.com/surehook/surehook/engine"
	"github.com/surehook/surehook/internal/testkit/receivertest"
)

func TestEmptyListsDoNotWidenEndpointsOrReplays(t *testing.T) {
	b, empty := start(t), []string{}
	ep, _ := b.hook(receivertest.New(t, nil))
	replay := engine.ReplayRequest{IDs: empty, Since: time.Now().Add(-time.Hour)}
	var errs [5]error
	_, _, errs[0] = b.CreateWebhook(t.Context(), engine.Webhook{Platform: true, URL: ep.URL, Identities: empty}, engine.Actor{})
	_, errs[1] = b.Declare(t.Context(), "whk_1", engine.Webhook{Platform: true, URL: ep.URL, Subjects: empty}, engine.Actor{})
	_, errs[2] = b.UpdateWebhook(t.Context(), ep.ID, engine.Patch{Identities: &empty}, engine.Actor{})
	_, errs[3] = b.Replay(t.Context(), ep.ID, replay, engine.Actor{})
	_, errs[4] = b.StartReplay(t.Context(), ep.ID, replay, engine.Actor{})
	for i, err := range errs {
		if err == nil || !strings.Contains(err.Error(), "must not be empty") {
			t.Errorf("call %d: %v", i, err)
		}
	}
}
