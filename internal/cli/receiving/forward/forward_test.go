package forward_test

import (
	"compress/gzip"
	"context"
	"fmt"
	"io"
	"net/http"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/tidwall/gjson"

	"github.com/surehook/surehook/client"
	"github.com/surehook/surehook/internal/app"
	"github.com/surehook/surehook/internal/cli/receiving/forward"
	"github.com/surehook/surehook/internal/config"
	"github.com/surehook/surehook/internal/testkit"
	"github.com/surehook/surehook/internal/testkit/apptest"
	"github.com/surehook/surehook/internal/testkit/enginetest"
	"github.com/surehook/surehook/profile"
	"github.com/surehook/surehook/receiver"
)

const anyPort = "127.0.0.1:0"

func verifier(t *testing.T, profileName, secret string) http.Handler {
	scheme := receiver.Standard(secret)
	if profileName == profile.PurpleWolf.Name {
		scheme = receiver.PurpleWolf(secret)
	}
	rc, err := receiver.New(scheme, receiver.NewMemory(10, time.Hour))
	check(t, err)
	return rc.Handle(func(context.Context, receiver.Message) error { return nil })
}

// normalized replaces the values that differ between any two deliveries of an event.
func (r request) normalized(p profile.Profile) string {
	for _, name := range []string{p.TimestampHeader, p.SignatureHeader, p.SubscriptionHeader, "svix-timestamp", "svix-signature"} {
		if r.header.Get(name) != "" {
			r.header.Set(name, "varies")
		}
	}
	text := fmt.Sprintln(r.header, r.body)
	if p.PerAttempt {
		text = strings.NewReplacer(gjson.Get(r.body, "delivery_id").Str, "varies", gjson.Get(r.body, "delivered_at").Str, "varies").Replace(text)
	}
	return text
}

func compareWithProduction(t *testing.T, cfg config.Config, profileName string, platformKey bool) {
	cfg.DefaultProfile = profileName
	s := startServer(t, cfg)
	key := s.newKey("events:pull", "webhooks:manage").Key
	if platformKey {
		key = adminKey
	}
	production := startApplication(t, anyPort, nil)
	_, err := s.api(key).CreateWebhook(t.Context(), client.WebhookInput{Platform: platformKey, URL: production.url})
	check(t, err)
	local := startApplication(t, anyPort, verifier(t, profileName, forward.Secret(key)))
	c := s.forward(key, local.url)
	s.publish("", "order.paid")
	p, _ := profile.ByName(profileName)
	equal(t, local.next().normalized(p), production.next().normalized(p))
	c.await("  order.paid  ", 1)
	if !regexp.MustCompile(`Z  20\d  +[\d.]+ m?s  order.paid  `).MatchString(c.output()) {
		t.Fatalf("the receiver package did not accept the request:\n%s", c.output())
	}
	c.await("Signing secret: "+forward.Secret(key), 1)
}

func TestRequestsMatchProduction(t *testing.T) {
	t.Parallel()
	for _, name := range profile.Names() {
		t.Run(name, func(t *testing.T) { compareWithProduction(t, serverConfig(""), name, false) })
	}
	enginetest.OneStore(t, func(t *testing.T, dsn string) {
		t.Parallel()
		cfg := serverConfig(dsn)
		compareWithProduction(t, cfg, profile.Standard.Name, true)
	})
}

func TestRunsAreIndependentAndCleanUp(t *testing.T) {
	t.Parallel()
	enginetest.OneStore(t, func(t *testing.T, dsn string) {
		t.Parallel()
		cfg := serverConfig(dsn)
		s := startServer(t, cfg)
		all := startApplication(t, anyPort, nil)
		orders := startApplication(t, anyPort, nil)
		first := s.forward(s.key, all.url)
		second := s.forward(s.key, orders.url, "--type", "order.*", "--json")
		_, err := s.admin.Publish(t.Context(), client.Event{ID: "foreign", Type: "order.paid", TenantID: "other", Data: []byte("1")})
		check(t, err)
		s.publish("e1", "user.created")
		s.publish("e2", "order.paid")
		all.expect("e1", "e2")
		orders.expect("e2")
		first.await("order.paid  e2", 1)
		first.stop()
		s.publish("e3", "order.paid")
		orders.expect("e3")
		second.await(`"id":"e3"`, 1)
		second.stop()
		lines := second.stdout.String()
		equal(t, gjson.Get(lines, "..0.secret").Str, forward.Secret(s.key))
		equal(t, gjson.Get(lines, `..#.[kind,id,type,status]`).Raw, `[["ready"],["response","e2","order.paid",200],["response","e3","order.paid",200]]`)
		equal(t, len(s.endpoints()), 0)
		equal(t, s.liveSessions(), 0)
	})
}

func TestFailuresAreShownAndDoNotBlock(t *testing.T) {
	t.Parallel()
	s := startServer(t, serverConfig(""))
	local := startApplication(t, anyPort, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch r.Header.Get("webhook-id") {
		case "redirect":
			http.Redirect(w, r, "/elsewhere", http.StatusTemporaryRedirect)
		case "error":
			w.WriteHeader(http.StatusInternalServerError)
			_, _ = io.WriteString(w, "bad\x1b[2J\nline"+strings.Repeat("x", 5000))
		case "crash":
			panic(http.ErrAbortHandler)
		}
	}))
	c := s.forward(s.key, local.url)
	ids := []string{"redirect", "error", "crash", "fine"}
	for _, id := range ids {
		s.publish(id, "a.b")
	}
	local.expect(ids...)
	for _, text := range []string{"  307  ", "the redirect to /elsewhere was not followed", "  500  ", `bad�[2J\nlinex`, "  ERR  ", "a.b  fine"} {
		c.await(text, 1)
	}
	equal(t, strings.Contains(c.output(), strings.Repeat("x", 600)), false)

	endpoint := s.endpoints()[0].ID
	c.await("surehook endpoints replay "+endpoint+" --event", 1)
	_, err := s.api(s.key).Replay(t.Context(), endpoint, client.ReplayInput{IDs: []string{"error"}})
	check(t, err)
	local.expect("error")
}

func TestCompressedFailureIsShownAsText(t *testing.T) {
	t.Parallel()
	s := startServer(t, serverConfig(""))
	message := strings.Repeat("no such order; ", 20) // repeats, so that gzip does not store it as it is
	local := startApplication(t, anyPort, http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Encoding", "gzip")
		w.WriteHeader(http.StatusBadRequest)
		z := gzip.NewWriter(w)
		_, _ = io.WriteString(z, message+strings.Repeat("x", 5000))
		_ = z.Close()
	}))
	c := s.forward(s.key, local.url)
	s.publish("one", "a.b")
	c.await(message, 1)
	equal(t, strings.Contains(c.output(), strings.Repeat("x", 600)), false)
}

func TestSlowApplicationTimesOut(t *testing.T) {
	t.Parallel()
	s := startServer(t, serverConfig(""))
	local := startApplication(t, anyPort, http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) { <-r.Context().Done() }))
	c := s.forward(s.key, local.url, "--timeout", "100ms")
	s.publish("e1", "a.b")
	s.publish("e2", "a.b")
	c.await("no response within 100ms", 2)
}

func TestEventsWaitForTheApplication(t *testing.T) {
	t.Parallel()
	enginetest.OneStore(t, func(t *testing.T, dsn string) {
		t.Parallel()
		cfg := serverConfig(dsn)
		s := startServer(t, cfg)
		address := testkit.FreeAddr(t)
		patient := s.forward(s.key, "http://"+address+"/hook")
		impatient := s.forward(s.key, "http://"+address+"/hook")
		s.publish("e1", "a.b")
		s.publish("e2", "a.b")
		patient.await("e1 and later events wait", 1)
		impatient.await("e1 and later events wait", 1)
		impatient.stop()
		impatient.await("Stopped before all events were forwarded", 1)
		startApplication(t, address, nil).expect("e1", "e2")
		for letter, err := range s.admin.DeadLetters(t.Context(), client.DeadLetterFilter{}) {
			t.Errorf("stopping left a dead letter: %+v, %v", letter, err)
		}
	})
}

func TestDroppedEventsAreReported(t *testing.T) {
	t.Parallel()
	cfg := serverConfig("")
	cfg.InboxEvents = 1
	s := startServer(t, cfg)
	address := testkit.FreeAddr(t)
	c := s.forward(s.key, "http://"+address+"/hook")
	s.publish("e1", "a.b")
	s.publish("e2", "a.b")
	c.await("Missed events: 1.", 1)
	startApplication(t, address, nil).expect("e2")
}

func TestEndedSessionIsReplaced(t *testing.T) {
	t.Parallel()
	enginetest.OneStore(t, func(t *testing.T, dsn string) {
		t.Parallel()
		cfg := serverConfig(dsn)
		s := startServer(t, cfg)
		local := startApplication(t, anyPort, nil)
		c := s.forward(s.key, local.url)
		check(t, s.api(s.key).CloseSession(t.Context(), *s.endpoints()[0].SessionID))
		c.await("events may have been missed", 1)
		c.await("Signing secret: "+forward.Secret(s.key), 2)
		s.publish("e1", "a.b")
		local.expect("e1")
		equal(t, len(s.endpoints()), 1)
	})
}

func TestReconnectsAfterARestart(t *testing.T) {
	t.Parallel()
	enginetest.EachStore(t, func(t *testing.T, dsn string) {
		t.Parallel()
		cfg := serverConfig(dsn)
		cfg.Listen = testkit.FreeAddr(t)
		cfg.Data = t.TempDir()
		cfg.DatabaseReserve = false
		running, err := app.Start(t.Context(), cfg, apptest.Seeded(t, app.Options{}))
		check(t, err)
		t.Cleanup(func() { check(t, running.Stop(context.Background())) })
		s := connect(t, running)
		local := startApplication(t, anyPort, nil)
		c := s.forward(s.key, local.url)
		restart := func(whileDown func()) {
			outages := strings.Count(c.output(), "Lost the connection")
			check(t, running.Stop(t.Context()))
			c.await("Lost the connection", outages+1)
			whileDown()
			restarted, err := app.Start(t.Context(), cfg, apptest.Seeded(t, app.Options{}))
			check(t, err)
			running = restarted
		}
		s.publish("e1", "a.b")
		local.expect("e1")
		restart(func() {})
		s.publish("e2", "a.b")
		local.expect("e2")
		c.await("Reconnected", 1)
		equal(t, strings.Contains(c.output(), "missed"), false)

		// The restart ends the long poll, after which the command checks its endpoint.
		check(t, s.admin.DeleteWebhook(t.Context(), s.endpoints()[0].ID))
		restart(func() {})
		c.await("events may have been missed", 1)
		c.await(local.url, 2)
		c.await("Reconnected", 2)

		// An empty store knows neither the session nor the tenant's key.
		platform := s.forward(adminKey, local.url)
		restart(func() {
			cfg.Database = ""
			cfg.Data = t.TempDir()
		})
		equal(t, c.exitCode(), 4)
		platform.await("events may have been missed", 1)
		platform.await(local.url, 2)
	})
}

func TestAbandonedEndpointsAreRemoved(t *testing.T) {
	t.Parallel()
	enginetest.EachStore(t, func(t *testing.T, dsn string) {
		t.Parallel()
		cfg := serverConfig(dsn)
		cfg.MaxWebhooks = 2
		s := startServer(t, cfg)
		api := s.api(s.key)
		url := startApplication(t, anyPort, nil).url
		for _, session := range []string{"forward-killed", "agent"} {
			_, err := api.OpenSession(t.Context(), session, false)
			check(t, err)
			_, err = api.CreateWebhook(t.Context(), client.WebhookInput{Target: "pull", SessionID: session, Description: "Temporary endpoint of surehook forward"})
			check(t, err)
		}
		check(t, api.CloseSession(t.Context(), "agent"))
		refused := s.start(s.key, url)
		equal(t, refused.exitCode(), 1)
		refused.await("forward needs one endpoint", 1)

		check(t, api.CloseSession(t.Context(), "forward-killed"))
		s.forward(s.key, url).stop()
		left := s.endpoints()
		equal(t, len(left), 1)
		equal(t, *left[0].SessionID, "agent")
	})
}

func TestSecrets(t *testing.T) {
	t.Parallel()
	s := startServer(t, serverConfig(""))
	printed := s.start("some-key", "--print-secret")
	equal(t, printed.exitCode(), 0)
	// Developers keep the secret in their configuration, so the derivation must never change.
	equal(t, printed.output(), "whsec_CxfJCY4DzyQtyYRB/5Tq0ct5Z2KzKJVp6kczABUp/j8=\n")

	own := forward.Secret("another-key")
	local := startApplication(t, anyPort, verifier(t, profile.Standard.Name, own))
	c := s.forward(s.key, local.url, "--secret", own)
	s.publish("e1", "a.b")
	c.await("Z  20", 1)
	equal(t, strings.Contains(c.output(), "whsec_"), false)
}

func TestRefusals(t *testing.T) {
	t.Parallel()
	s := startServer(t, serverConfig(""))
	url := startApplication(t, anyPort, nil).url
	const permissions = "needs the events:pull and webhooks:manage permissions"
	for _, test := range []struct {
		key  string
		args []string
		code int
		want string
	}{
		{s.key, nil, 2, "missing argument URL"},
		{s.key, []string{"localhost:3000"}, 2, "must begin with http://"},
		{s.key, []string{"http://127.0.0.1:70000"}, 2, "at most 65535"},
		{s.key, []string{url, "--timeout", "1h"}, 2, "between 0 and 30m"},
		{s.key, []string{url, "--type", "a b"}, 2, "event_types"},
		{s.key, []string{url, "--secret", "short"}, 2, "invalid signing secret"},
		{s.key, []string{url, "--secret", "whsec_a,whsec_b"}, 2, "one signing secret"},
		{s.newKey("events:pull").Key, []string{url}, 4, permissions},
		{s.newKey("webhooks:manage").Key, []string{url}, 4, permissions},
	} {
		c := s.start(test.key, test.args...)
		if code := c.exitCode(); code != test.code || !strings.Contains(c.output(), test.want) {
			t.Errorf("%q: exit code %d, want %d with %q:\n%s", test.args, code, test.code, test.want, c.output())
		}
	}
	equal(t, len(s.endpoints()), 0)
	equal(t, s.liveSessions(), 0)
}
