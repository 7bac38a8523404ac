package app

import (
	"errors"
	"testing"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/engine"
	"github.com/surehook/surehook/internal/testkit/enginetest"
	"github.com/surehook/surehook/internal/testkit/pgserver"
	"github.com/surehook/surehook/internal/testkit/receivertest"
)

func TestReceiverCredentialsSurviveKeyRotationAndMove(t *testing.T) {
	cfg, _ := filled(t, "", 0)
	receiver := receivertest.New(t, nil)
	withEngine := func(use func(*engine.Engine) (any, error)) {
		keys, err := masterKeys(cfg, false, nil)
		requireNoError(t, err)
		store := mustOpen(t, cfg)
		e := enginetest.Start(t, engine.Options{Store: store, MasterKeys: keys, AllowNetworks: enginetest.Loopback()})
		_, err = use(e)
		requireNoError(t, errors.Join(err, e.Stop(t.Context()), store.Close()))
	}
	rotate := func() {
		if out, err := RotateMaster(t.Context(), cfg, false, nil, nil); err != nil || out.Removed != 1 {
			t.Fatalf("%+v, %v", out, err)
		}
	}
	withEngine(func(e *engine.Engine) (any, error) {
		c := surehook.Credentials{BasicAuth: &surehook.BasicAuth{Username: "user", Password: "pass"}}
		return e.Declare(t.Context(), "whk_1", engine.Webhook{Platform: true, URL: receiver.URL, Credentials: c}, engine.Actor{})
	})
	rotate()
	cfg.Database = pgserver.Database(t)
	_, err := Move(t.Context(), cfg, "", nil)
	requireNoError(t, err)
	rotate()
	withEngine(func(e *engine.Engine) (any, error) { return e.TestWebhook(t.Context(), "whk_1", engine.Actor{}) })
	if got := receiver.Wait(t, 1)[0].Get("Authorization"); got != "Basic dXNlcjpwYXNz" {
		t.Errorf("Authorization: %s", got)
	}
}
