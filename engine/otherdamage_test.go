package engine_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/engine"
	"github.com/surehook/surehook/internal/core/engineparts"
	"github.com/surehook/surehook/internal/core/secret/seal"
	"github.com/surehook/surehook/internal/testkit/enginetest"
	"github.com/surehook/surehook/internal/testkit/receivertest"
)

func TestAMissingEventDoesNotBlockItsSequence(t *testing.T) {
	enginetest.EachStore(t, func(t *testing.T, dsn string) {
		b := startOn(t, dsn)
		r := receivertest.New(t, nil)
		b.hook(r, func(w *engine.Webhook) {
			w.Ordered = true
			w.Limits.Paused = true
		})
		for _, id := range []string{"e1", "e2", "e3"} {
			_, err := b.Publish(t.Context(), surehook.Event{ID: id, Type: "a", Owner: "o", Data: []byte(`{}`)})
			b.require(err)
		}
		b.restartAfter(`DELETE FROM surehook.events WHERE id = 'e2'; UPDATE surehook.endpoints SET limits = '{}'`)
		if got := ids(r.Wait(t, 2)); !slices.Equal(got, []string{"e1", "e3"}) {
			t.Errorf("the receiver got %v, want e1 and e3", got)
		}
	})
}

func TestOtherDamagedRowsStopNoStartOrList(t *testing.T) {
	enginetest.EachStore(t, func(t *testing.T, dsn string) {
		b := startOn(t, dsn)
		r := receivertest.New(t, nil)
		ep, _ := b.hook(r)
		b.publish("a", `{}`)
		r.Wait(t, 1)
		b.require(b.store.CreateKey(t.Context(), &surehook.APIKey{ID: "key_a", Hash: []byte("a"), Permissions: []string{"read"}}, nil))
		enginetest.WaitRecorded(t, b.Engine)
		b.runJobs("clock checkpoint")
		attemptDamage := `status = 99`
		if dsn == "" { // PostgreSQL's type allows no other length
			attemptDamage += `, id = x'ff00'`
		}
		b.restartAfter(`UPDATE surehook.attempts SET ` + attemptDamage + `;
			UPDATE surehook.api_keys SET permissions = '[';
			UPDATE surehook.settings SET value = substr(value, 2) WHERE name = 'clock_checkpoint';
			DELETE FROM surehook.endpoint_secrets`)

		key, err := b.store.KeyByHash(t.Context(), []byte("a"))
		b.require(err)
		if len(key.Permissions) > 0 {
			t.Errorf("the damaged key has the permissions %v, want none", key.Permissions)
		}
		b.publish("a", `{}`)
		b.until("the missing secret is listed", func() bool { return len(engineparts.Of(b.Engine).Faults.Current()) == 1 })
		if attempts := b.attempts(ep); len(attempts) != 1 || attempts[0].Status != surehook.AttemptFailed {
			t.Errorf("the attempts are %+v, want only the damaged one, as failed", attempts)
		}
	})
}

func TestADamagedKeySettingIsNamedAndCanBeReplaced(t *testing.T) {
	for _, setting := range []string{seal.CheckSetting, seal.EventIDKey} {
		t.Run(setting, func(t *testing.T) {
			b := startOn(t, "")
			r := receivertest.New(t, nil)
			b.hook(r)
			b.require(b.Stop(t.Context()))
			_, err := b.store.PutSetting(t.Context(), setting, []byte("damaged"), true)
			b.require(err)
			next, err := engine.New(engine.Options{Store: b.store, MasterKeys: b.opt.MasterKeys})
			b.require(err)
			if err := next.Start(t.Context()); err == nil || !strings.Contains(err.Error(), setting) {
				t.Errorf("the start returned %v, want an error that names the row", err)
			}
			b.require(next.Stop(t.Context()))

			for _, lost := range []bool{true, false} {
				b.opt.KeyLost = lost
				b.restart()
			}
			b.publish("a", `{}`)
			r.Wait(t, 1)
		})
	}
}
