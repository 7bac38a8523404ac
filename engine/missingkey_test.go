package engine_test

import (
	"bytes"
	"slices"
	"testing"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/engine"
	"github.com/surehook/surehook/internal/core/engineparts"
	"github.com/surehook/surehook/internal/testkit/enginetest"
	"github.com/surehook/surehook/internal/testkit/receivertest"
)

func TestAnOrderedEndpointResumesWhenItsMasterKeyReturns(t *testing.T) {
	enginetest.EachStore(t, func(t *testing.T, dsn string) {
		b := startOn(t, dsn)
		r := receivertest.New(t, nil)
		ep, _ := b.hook(r, func(w *engine.Webhook) { w.Ordered = true })
		original := b.opt.MasterKeys[0]
		other := bytes.Repeat([]byte{9}, 32)
		b.opt.MasterKeys = [][]byte{other}
		b.opt.KeyLost = true
		b.restart()
		for _, id := range []string{"e1", "e2", "e3"} {
			_, err := b.Publish(t.Context(), surehook.Event{ID: id, Type: "a", Owner: "o", Data: []byte(`{}`)})
			b.require(err)
		}
		b.until("the fault is listed", func() bool { return len(engineparts.Of(b.Engine).Faults.Current()) == 1 })

		b.opt.MasterKeys = [][]byte{other, original}
		b.opt.KeyLost = false
		b.restart()
		if got := ids(r.Wait(t, 3)); !slices.Equal(got, []string{"e1", "e2", "e3"}) {
			t.Errorf("the receiver got %v, want the three events in order", got)
		}
		enginetest.WaitRecorded(t, b.Engine)
		if attempts := b.attempts(ep); len(attempts) != 3 {
			t.Errorf("the attempts are %+v, want one for each event", attempts)
		}
	})
}
