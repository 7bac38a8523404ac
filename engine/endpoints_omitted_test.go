package engine_test

import (
	"strings"
	"testing"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/engine"
	"github.com/surehook/surehook/internal/testkit/enginetest"
	"github.com/surehook/surehook/internal/testkit/receivertest"
)

func TestADeclarationDoesNotTakeAStoredPasswordToAnotherServer(t *testing.T) {
	enginetest.EachStore(t, func(t *testing.T, dsn string) {
		e := enginetest.Start(t, engine.Options{Store: enginetest.Open(t, dsn), AllowNetworks: enginetest.Loopback()})
		declare := func(port, password string) error {
			w := engine.Webhook{Tenant: "acme", URL: "http://127.0.0.1:" + port + "/in", Credentials: surehook.Credentials{BasicAuth: &surehook.BasicAuth{Username: "a", Password: password}}}
			_, err := e.Declare(t.Context(), "shop", w, engine.Actor{})
			return err
		}
		if err := declare("9001", "planted"); err != nil {
			t.Fatal(err)
		}
		if err := declare("9002", ""); surehook.CodeOf(err) != surehook.InvalidRequest {
			t.Errorf("a move without the password should be refused, got %v", err)
		}
		if err := declare("9002", "planted"); err != nil {
			t.Errorf("a move with the password should succeed, got %v", err)
		}
	})
}

func TestADeclaredSecretOverlapsWithTheOldOne(t *testing.T) {
	enginetest.OneStore(t, func(t *testing.T, dsn string) {
		e := enginetest.Start(t, engine.Options{Store: enginetest.Open(t, dsn), AllowNetworks: enginetest.Loopback()})
		receiver := receivertest.New(t, nil)
		declare := func(letter, description string) *surehook.Endpoint {
			w := engine.Webhook{Tenant: "acme", URL: receiver.URL, Description: description, Secret: "whsec_" + strings.Repeat(letter, 32)}
			ep, err := e.Declare(t.Context(), "shop", w, engine.Actor{})
			if err != nil {
				t.Fatal(err)
			}
			return ep
		}
		declare("a", "")
		rotated := declare("b", "")
		if got := rotated.Secrets.PreviousUntil.Sub(rotated.UpdatedAt).Round(time.Minute); got != 24*time.Hour {
			t.Errorf("got an overlap of %s, want a day", got)
		}
		if again := declare("b", ""); again.Version != rotated.Version {
			t.Error("the same declaration changed the endpoint")
		}
		declare("b", "another setting")
		if _, err := e.Publish(t.Context(), surehook.Event{Type: "order.paid", Tenant: "acme", Data: []byte("{}")}); err != nil {
			t.Fatal(err)
		}
		if got := receiver.Wait(t, 1)[0].Get("Webhook-Signature"); len(strings.Fields(got)) != 2 {
			t.Errorf("got the signatures %q, want two", got)
		}
	})
}

func TestTheDefaultOverlapIsADayOrTheProfilesMaximum(t *testing.T) {
	enginetest.EachStore(t, func(t *testing.T, dsn string) {
		e := enginetest.Start(t, engine.Options{Store: enginetest.Open(t, dsn), AllowNetworks: enginetest.Loopback()})
		for profile, want := range map[string]time.Duration{"standard": 24 * time.Hour, "pylota": 24 * time.Hour, "svix": 24 * time.Hour, "sentinel": 10 * time.Minute} {
			ep, _, err := e.CreateWebhook(t.Context(), engine.Webhook{Tenant: "acme", URL: "http://127.0.0.1:9001/in", Profile: profile}, engine.Actor{})
			if err == nil {
				ep, _, err = e.RotateSecret(t.Context(), ep.ID, engine.DefaultOverlap, engine.Actor{})
			}
			if err != nil {
				t.Fatal(err)
			}
			if got := ep.Secrets.PreviousUntil.Sub(ep.UpdatedAt).Round(time.Minute); got != want {
				t.Errorf("%s: got an overlap of %s, want %s", profile, got, want)
			}
		}
	})
}
