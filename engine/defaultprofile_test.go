package engine_test

import (
	"strings"
	"testing"

	"github.com/surehook/surehook/engine"
	"github.com/surehook/surehook/internal/testkit/enginetest"
	"github.com/surehook/surehook/internal/testkit/receivertest"
	"github.com/surehook/surehook/profile"
)

func TestEveryProfileCanBeTheDefault(t *testing.T) {
	for _, name := range profile.Names() {
		t.Run(name, func(t *testing.T) {
			b := start(t, func(o *engine.Options) { o.DefaultProfile = name })
			r := receivertest.New(t, nil)
			created, _ := b.hook(r)
			declared, err := b.Declare(t.Context(), "whk_1", engine.Webhook{Platform: true, URL: r.URL, Secret: sentinelSecret}, engine.Actor{})
			if err != nil {
				t.Fatal(err)
			}
			pulled, _, err := b.CreateWebhook(t.Context(), engine.Webhook{Platform: true, Pull: true}, engine.Actor{})
			if err != nil {
				t.Fatal(err)
			}
			if created.Profile != name || declared.Profile != name || pulled.Profile != name {
				t.Errorf("the profiles are %s, %s and %s", created.Profile, declared.Profile, pulled.Profile)
			}
			if own, _ := b.hook(r, func(w *engine.Webhook) { w.Profile = "standard" }); own.Profile != "standard" {
				t.Errorf("an endpoint's own profile became %s", own.Profile)
			}
		})
	}
}

func TestAnUnknownDefaultProfileIsRefused(t *testing.T) {
	_, err := engine.New(engine.Options{Store: enginetest.SQLite(t), MasterKeys: [][]byte{masterKey}, DefaultProfile: "Pylota"})
	if err == nil || !strings.Contains(err.Error(), "DefaultProfile must be one of") {
		t.Error(err)
	}
}
