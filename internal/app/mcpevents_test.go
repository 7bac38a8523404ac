package app_test

import (
	"encoding/json"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/surehook/surehook/client"
	"github.com/surehook/surehook/internal/config"
	"github.com/surehook/surehook/internal/testkit"
	"github.com/surehook/surehook/internal/testkit/enginetest"
	"github.com/surehook/surehook/internal/testkit/receivertest"
	"github.com/surehook/surehook/signing"
)

func signedWith(r receivertest.Request, secret string) bool {
	key, err := signing.ParseSecret(secret)
	return err == nil && signing.Verify([]signing.Key{key}, r.Get("webhook-signature"), r.ID(), r.Get("webhook-timestamp"), r.Body, r.At, time.Hour) == nil
}

func TestMCPDeliveriesInBothDialects(t *testing.T) {
	s := newMCPSite(t, "", func(c *config.Config) { c.MaxWebhooks = 1 })
	modern := newAgent(t, s.Client, "acme", "ann")
	ids := []string{modern.subscribe(nil).ID, modern.subscribe(argument("subject", "order:*")).ID}
	older := newAgent(t, s.Client, "acme", "bob")
	older.Dialect = "sketch"
	older.subscribe(nil)
	s.check(s.CreateWebhook(t.Context(), client.WebhookInput{TenantID: "acme", URL: older.url, EventTypes: []string{"other"}}))

	if _, err := s.TestWebhook(t.Context(), s.sentinelsOf("bob")[0].ID); err == nil {
		t.Error("a test event was sent to a subscription, want a refusal")
	}

	const data = `{"subject":"Re: hello","n":12345678901234567890}`
	id := s.publish(client.Event{ID: "gh:1", TenantID: "acme", Subjects: []string{"order:1"}, Data: []byte(data)}, 3)
	got := modern.received(2, `"data":`+data+`,"cursor":null}`)
	if got[0].ID() == got[1].ID() {
		t.Errorf("two subscriptions share the webhook-id %s", got[0].ID())
	}
	enginetest.WaitRecorded(t, s.app.Engine)
	var history []byte
	for a, err := range s.EventAttempts(t.Context(), id) {
		s.check(a, err)
		detail, err := s.Attempt(t.Context(), id, a.ID)
		s.check(detail, err)
		shown, _ := json.Marshal(detail)
		history = append(history, shown...)
	}
	for _, r := range got {
		subscription := r.Get("X-MCP-Subscription-Id")
		if !regexp.MustCompile(`^\w+$`).MatchString(r.ID()) || !slices.Contains(ids, subscription) || !signedWith(r, agentSecret) {
			t.Errorf("got the headers %q, want a plain ID, one of %q and a valid signature", r.Header, ids)
		}
		if !strings.Contains(string(history), r.ID()) || !strings.Contains(string(history), subscription) {
			t.Errorf("the history lacks the IDs in %q: %s", r.Header, history)
		}
	}
	if r := older.received(1, `"eventId":"gh:1"`)[0]; r.ID() != id {
		t.Errorf("the sketch's webhook-id is %s, want %s", r.ID(), id)
	}
	s.publish(client.Event{TenantID: "acme", Data: []byte(`[1]`)}, 2)
	modern.received(1, `"data":{"value":[1]}`)

	modern.expect("unsubscribe", object{"arguments": object{}}, 0, "")
	modern.expect("unsubscribe", nil, -32023, `"kind":"subscription"`)
	older.expect("unsubscribe", nil, 0, "")
	older.expect("unsubscribe", nil, 0, "")
	older.expect("subscribe", object{"name": "nothing"}, -32011, `"kind":"event"`)
	meta := object{"io.modelcontextprotocol/clientCapabilities": object{"extensions": object{"io.modelcontextprotocol/events": object{}}}}
	older.expect("subscribe", object{"name": "nothing", "_meta": meta}, -32023, "")
	s.publish(client.Event{TenantID: "acme"}, 0)
}

func TestMCPRenewalOnAnyNode(t *testing.T) {
	enginetest.EachStore(t, func(t *testing.T, dsn string) {
		s := newMCPSite(t, dsn)
		a := newAgent(t, s.Client, "acme", "ann")
		elsewhere := *a
		if dsn != "" {
			elsewhere.api = newMCPSite(t, dsn).Client
		}
		atOnce := func() {
			var calls sync.WaitGroup
			for _, caller := range []*agent{a, &elsewhere, a, &elsewhere} {
				calls.Go(func() { caller.subscribe(nil) })
			}
			calls.Wait()
		}
		atOnce()
		challenges := len(a.callback.Requests())
		first := a.subscribe(nil)
		renewed := elsewhere.subscribe(object{"ttlMs": nil})
		if renewed.ID != first.ID || renewed.RefreshBefore.Sub(first.RefreshBefore).Round(time.Hour) != 23*time.Hour {
			t.Errorf("%+v was renewed as %+v, want the same ID and 24 hours instead of 1", first, renewed)
		}
		if n := len(a.callback.Requests()); n != challenges {
			t.Errorf("renewals sent %d challenges, want none", n-challenges)
		}
		a.secret = nextAgentSecret
		elsewhere.secret = nextAgentSecret
		atOnce()
		if r := a.received(challenges+1, "verification")[challenges]; !signedWith(r, nextAgentSecret) || r.Get("X-MCP-Subscription-Id") != first.ID {
			t.Errorf("the challenge has %q, want the new secret and the ID %s", r.Header, first.ID)
		}
		a.callback.Use(func(int, receivertest.Request) receivertest.Answer { return receivertest.Answer{Status: 500} })
		s.publish(client.Event{TenantID: "acme"}, 1)
		testkit.WaitFor(t, time.Minute, "a delivery with both secrets", func() bool {
			return slices.ContainsFunc(a.received(1, "eventId"), func(r receivertest.Request) bool { return signedWith(r, agentSecret) && signedWith(r, nextAgentSecret) })
		})
		testkit.WaitFor(t, time.Minute, "lastError http_5xx", func() bool { return a.subscribe(nil).DeliveryStatus.LastError == "http_5xx" })
	})
}

func TestMCPRenewalReportsTheLatestDelivery(t *testing.T) {
	enginetest.EachStore(t, func(t *testing.T, dsn string) {
		s := newMCPSite(t, dsn)
		a := newAgent(t, s.Client, "acme", "ann")
		a.subscribe(nil)
		var previous time.Time
		for range 3 {
			testkit.WaitFor(t, time.Minute, "another millisecond", func() bool { return time.Since(previous) > 10*time.Millisecond })
			s.publish(client.Event{TenantID: "acme"}, 1)
			var latest time.Time
			testkit.WaitFor(t, time.Minute, "a later lastDeliveryAt", func() bool {
				latest = a.subscribe(nil).DeliveryStatus.LastDeliveryAt
				return latest.After(previous)
			})
			previous = latest
		}
		testkit.WaitFor(t, time.Minute, "another millisecond", func() bool { return time.Since(previous) > 10*time.Millisecond })
		s.publish(client.Event{TenantID: "acme", Data: []byte(`"` + strings.Repeat("x", 256<<10) + `"`)}, 1)
		testkit.WaitFor(t, time.Minute, "an error for the oversized event", func() bool { return a.subscribe(nil).DeliveryStatus.LastError != "" })
		if got := a.subscribe(nil).DeliveryStatus.LastDeliveryAt; !got.Equal(previous) {
			t.Errorf("after a failure, lastDeliveryAt is %s, want %s", got, previous)
		}
	})
}

func TestMCPRefusesBadCalls(t *testing.T) {
	s := newMCPSite(t, "")
	a := newAgent(t, s.Client, "", "")
	for text, params := range map[string]object{
		`unknown argument "repo"`:  argument("repo", "a/b"),
		"arguments.subject must":   argument("subject", ""),
		"256 bytes":                argument("subject", strings.Repeat("x", 257)),
		"arguments.identity must":  argument("identity", 7),
		"arguments has the wrong":  {"arguments": []int{1}},
		"name is required":         {"name": nil},
		"ttlMs must":               {"ttlMs": "soon"},
		"delivery.url":             {"delivery": object{"url": "ftp://127.0.0.1/", "secret": agentSecret}},
		"delivery.secret must be ": {"delivery": object{"url": a.url, "secret": "whsec_c2hvcnQ="}},
	} {
		a.expect("subscribe", params, -32602, text)
	}
	a.expect("list", object{"cursor": "?"}, -32602, "cursor")
	a.expect("subscribe", object{"delivery": object{"mode": "poll"}}, -32026, `"feature":"deliveryMode"`)
	for reason, answer := range map[string]receivertest.Answer{"challenge_failed": {Body: `{}`}, "http_4xx": {Status: 404}, "http_5xx": {Status: 503}, "connection_refused": {Reset: true}} {
		a.callback.Use(func(int, receivertest.Request) receivertest.Answer { return answer })
		a.expect("subscribe", nil, -32027, `"reason":"`+reason+`"`)
	}
	if stored := s.sentinelsOf(""); len(stored) > 0 {
		t.Errorf("refused calls stored %+v", stored)
	}
	for field, call := range map[string]client.ForwardedMCPCall{
		"tenant_id":        {User: "ann"},
		"user":             {TenantID: "acme"},
		"subjects":         {TenantID: "acme", User: "ann", Subjects: []string{}},
		"restricted_types": {TenantID: "acme", User: "ann", RestrictedTypes: []string{"*"}},
	} {
		call.Method = "events/list"
		if _, err := s.ForwardMCP(t.Context(), call); !strings.Contains(fmt.Sprint(err), field) {
			t.Errorf("forwarding %+v returned %v, want an error about %s", call, err, field)
		}
	}
	if _, err := s.CreateWebhook(t.Context(), client.WebhookInput{Platform: true, URL: a.url, Profile: "mcp:sketch"}); err == nil {
		t.Error("an endpoint could choose the profile of subscriptions")
	}
}

func TestMCPLimits(t *testing.T) {
	enginetest.EachStore(t, func(t *testing.T, dsn string) {
		s := newMCPSite(t, dsn, func(c *config.Config) {
			c.MCPPerUser = 2
			c.MaxSentinels = 3
			c.TestRate = 6
		})
		ann := newAgent(t, s.Client, "acme", "ann")
		var refused atomic.Int32
		var calls sync.WaitGroup
		for i := range 5 {
			calls.Go(func() {
				if string(ann.call("subscribe", argument("subject", fmt.Sprint(i))).Error.Data) == `{"limit":"subscriptions","max":2}` {
					refused.Add(1)
				}
			})
		}
		calls.Wait()
		if refused.Load() != 3 {
			t.Errorf("%d of 5 concurrent calls met the user's limit of 2, want 3", refused.Load())
		}
		bob := newAgent(t, s.Client, "acme", "bob")
		for range 10 {
			bob.subscribe(nil) // renewals count against no limit
		}
		bob.expect("subscribe", argument("subject", "x"), -32025, "tenant_subscriptions")

		flood := newAgent(t, s.Client, "globex", "ann")
		flood.callback.Use(func(int, receivertest.Request) receivertest.Answer { return receivertest.Answer{} })
		testkit.WaitFor(t, time.Minute, "the user's limit of challenges", func() bool {
			return strings.HasPrefix(string(flood.call("subscribe", nil).Error.Data), `{"limit":"verification","max":6,"retryAfterMs":`)
		})
		newAgent(t, s.Client, "globex", "bob").subscribe(nil)
		testkit.WaitFor(t, time.Minute, "the tenant's limit of challenges", func() bool {
			flood.User += "x"
			return strings.Contains(string(flood.call("subscribe", nil).Error.Data), `"max":30`)
		})
		newAgent(t, s.Client, "initech", "bob").subscribe(nil)
	})
}

func TestMCPListsALargeCatalogInPages(t *testing.T) {
	s := newMCPSite(t, "")
	want := []string{"order.paid"}
	for i := range 7 {
		want = append(want, fmt.Sprint("wide.", i))
		s.putType(client.EventType{Name: want[i+1], Schema: []byte(`{"description":"` + strings.Repeat("x", 200_000) + `"}`)})
	}
	a := newAgent(t, s.Client, "", "")
	if a.call("list", nil).NextCursor == "" {
		t.Error("1.4 MB of schemas are on one page")
	}
	if got := a.listed(); !slices.Equal(got, want) {
		t.Errorf("listed %q, want %q", got, want)
	}
}

func TestMCPSubscriptionsToGitHub(t *testing.T) {
	eachProvider(t, func(t *testing.T, provider string) {
		const closed = "github.pull_request.closed"
		s := newGitHubSite(t, provider, "github.com", allowLoopback, func(c *config.Config) {
			if provider == byPolling {
				c.GitHubWebhookSecret = ""
			}
		})
		s.hook()
		pull := s.repo.Open("Add a cart")
		params := object{"name": closed, "arguments": object{"repo": "acme/shop", "number": pull.Number}}
		newAgent(t, s.Client, "acme", "ann").expect("subscribe", params, -32023, "")

		a := newAgent(t, s.Client, "", "")
		if names := a.listed(); !slices.Contains(names, closed) {
			t.Errorf("listed %q, want %s among them", names, closed)
		}
		a.expect("subscribe", object{"name": closed, "arguments": object{"repo": "acme/*"}}, -32602, "arguments.repo")
		a.expect("subscribe", object{"name": closed, "arguments": object{"repo": "acme/shop", "number": 1.5}}, -32602, "arguments.number")
		a.subscribe(params)
		for view, err := range s.Sentinels(t.Context(), client.SentinelFilter{Provider: provider}) {
			s.check(err)
			s.watches = append(s.watches, &watch{site: s, id: view.ID})
		}
		s.repo.Rename("store")
		s.poll()
		a.subscribe(params) // must keep the new name
		pull.Merge()
		s.poll()
		a.received(1, `"repo":"acme/store"`)
	})
}
