package engine_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/engine"
	"github.com/surehook/surehook/internal/testkit/enginetest"
	"github.com/surehook/surehook/internal/testkit/receivertest"
)

func TestSmallDataThatIsNoLongerJSONSpoilsNoBatchOrPull(t *testing.T) {
	enginetest.EachStore(t, func(t *testing.T, dsn string) {
		b := startOn(t, dsn)
		r := receivertest.New(t, nil)
		batched, _ := b.hook(r, func(w *engine.Webhook) {
			w.Batch = surehook.Batch{MaxEvents: 10}
			w.Limits.Paused = true
		})
		inbox := b.inbox()
		damaged := b.publish("a", `{"x":1}`).ID
		sound := b.publish("a", `{"x":2}`).ID
		const damage = `UPDATE %sevents SET data = %s WHERE id = '%s'; UPDATE %[1]sendpoints SET limits = '{}'`
		b.alter(fmt.Sprintf(damage, "", `CAST('{"x":1]' AS BLOB)`, damaged), fmt.Sprintf(damage, "surehook.", `'{"x":1]'`, damaged))

		if page := b.pull(inbox, engine.PullRequest{}); len(page.Items) != 1 {
			t.Errorf("the pull has %d events, want only the sound one", len(page.Items))
		}
		if body := string(r.Wait(t, 1)[0].Body); !strings.Contains(body, sound) || strings.Contains(body, damaged) {
			t.Errorf("the batch of %s is %s, want only the sound event", batched.ID, body)
		}
	})
}
