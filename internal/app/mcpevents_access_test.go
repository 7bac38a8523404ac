package app_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/surehook/surehook/client"
	"github.com/surehook/surehook/internal/config"
	"github.com/surehook/surehook/internal/core/engineparts"
	"github.com/surehook/surehook/internal/testkit/enginetest"
	"github.com/surehook/surehook/internal/testkit/receivertest"
)

func TestMCPSubscribersGetOnlyTheTypesThatTheyCanList(t *testing.T) {
	s := newMCPSite(t, "")
	s.putType(client.EventType{Name: "order.paid", Schema: []byte(`{"type":"object","properties":{"total":{},"margin":{"x-internal":true}}}`)})
	s.putType(client.EventType{Name: "mail", Requires: "mail:read"})
	s.putType(client.EventType{Name: "beta", EventTypeLabels: client.EventTypeLabels{FeatureFlags: []string{"beta"}}})
	s.putType(client.EventType{Name: "old", EventTypeLabels: client.EventTypeLabels{Archived: new(true)}})
	s.putType(client.EventType{Name: "private", Schema: []byte(`{"x-internal":true}`)})
	all := []string{"beta", "mail", "old", "order.paid", "private"}
	tenant, _ := s.key(client.KeyInput{TenantID: "acme"})
	reader, _ := s.key(client.KeyInput{TenantID: "acme", Permissions: []string{"mail:read"}})
	for i, c := range []struct {
		api               *client.Client
		user              string
		types, restricted []string
		want              string
	}{
		{api: s.Client, want: "beta mail order.paid private"},
		{api: tenant, want: "order.paid"},
		{api: reader, want: "mail order.paid"},
		{api: s.Client, user: "ann", types: all, want: "order.paid"},
		{api: s.Client, user: "ann", restricted: all, want: "beta mail order.paid"},
		{api: s.Client, user: "ann", types: []string{"order.*"}, restricted: all, want: "order.paid"},
		{api: tenant, user: "ann", restricted: all, want: "order.paid"},
	} {
		a := newAgent(t, c.api, "acme", c.user)
		a.Types = c.types
		a.RestrictedTypes = c.restricted
		subscribed := slices.DeleteFunc(slices.Clone(all), func(name string) bool { return a.call("subscribe", object{"name": name}).Error.Code == -32023 })
		if listed := a.listed(); strings.Join(listed, " ") != c.want || !slices.Equal(listed, subscribed) {
			t.Errorf("caller %d listed %q and subscribed to %q, want %s", i, listed, subscribed, c.want)
		}
		if shown := fmt.Sprintf("%s", a.call("list", nil).Events); strings.Contains(shown, "margin") || !strings.Contains(shown, "total") {
			t.Errorf("caller %d sees %s, want the public schema", i, shown)
		}
	}
	enginetest.RunJob(t, s.app.Engine, "subscription access")
	s.publish(client.Event{Type: "mail", TenantID: "acme"}, 3)
	s.publish(client.Event{Type: "mail", TenantID: "globex"}, 1)
}

func TestMCPForwarderLimitsItsUser(t *testing.T) {
	s := newMCPSite(t, "")
	a := newAgent(t, s.Client, "acme", "ann")
	a.Subjects = []string{"order:1", "shop:*"}
	a.Identities = []string{"box-1", "box-2"}
	for _, subject := range []string{"order:2", "order:1*", "shop*", "*"} {
		a.expect("subscribe", argument("subject", subject), -32024, "subject")
	}
	a.expect("subscribe", argument("identity", "box-3"), -32024, "identity")
	a.subscribe(nil)
	a.subscribe(argument("subject", "shop:a*"))
	a.subscribe(argument("identity", "box-2"))
	event := func(identity string, subjects ...string) client.Event {
		return client.Event{TenantID: "acme", IdentityID: identity, Subjects: subjects}
	}
	s.publish(event("box-2", "other", "shop:ab"), 3)
	s.publish(event("box-1", "order:1"), 1)
	s.publish(event("box-2", "order:2"), 0)
	s.publish(event("box-2"), 0)
	s.publish(event("", "shop:ab"), 0)

	a.Identities = []string{"box-1"}
	a.subscribe(nil)
	a.expect("subscribe", argument("identity", "box-2"), -32024, "identity")
	s.publish(event("box-2", "order:1"), 0)
	s.publish(event("box-1", "order:1"), 1)
}

// accessLoss ends the access of a tenant's user to a type, all of the same name. key is the forwarder's.
type accessLoss struct {
	code  int
	cause func(s *mcpSite, name, key string)
}

var accessLosses = map[string]accessLoss{
	"revoked":    {-32024, func(s *mcpSite, _, key string) { s.check(nil, s.RevokeKey(s.t.Context(), key)) }},
	"offboarded": {-32024, func(s *mcpSite, name, _ string) { s.check(s.OffboardTenant(s.t.Context(), name)) }},
	"moved": {-32024, func(s *mcpSite, name, _ string) {
		s.check(s.UpdateTenant(s.t.Context(), name, client.TenantPatch{PartnerID: new("")}))
	}},
	"ended":      {-32024, func(s *mcpSite, name, _ string) { s.check(s.EndMCPSubscriptions(s.t.Context(), name, name)) }},
	"deleted":    {-32023, func(s *mcpSite, name, _ string) { s.check(nil, s.DeleteEventType(s.t.Context(), name)) }},
	"restricted": {-32023, func(s *mcpSite, name, _ string) { s.putType(client.EventType{Name: name, Requires: "mail:read"}) }},
	"schema-broken": {-32026, func(s *mcpSite, name, _ string) {
		s.putType(client.EventType{Name: name, Schema: []byte(`{"type":"string"}`)})
		s.putType(client.EventType{Name: name, Schema: []byte(`{"type":"number"}`)})
	}},
	"revoked-in-the-store": {-32024, func(s *mcpSite, _, key string) {
		s.check(nil, engineparts.Of(s.app.Engine).Store.RevokeKey(s.t.Context(), key, nil))
		enginetest.RunJob(s.t, s.app.Engine, "subscription access")
	}},
}

func TestMCPSubscriptionsEndWithTheirAccess(t *testing.T) {
	enginetest.EachStore(t, func(t *testing.T, dsn string) {
		s := newMCPSite(t, dsn)
		s.check(s.PutPartner(t.Context(), "north", "North", "active"))
		bystander := newAgent(t, s.Client, "ended", "bob")
		bystander.subscribe(nil)
		for name, loss := range accessLosses {
			s.putType(client.EventType{Name: name})
			s.check(s.PutTenant(t.Context(), name, client.TenantInput{PartnerID: "north"}))
			forwarder, key := s.key(client.KeyInput{PartnerID: "north"})
			a := newAgent(t, forwarder, name, name)
			id := a.subscribe(object{"name": name}).ID

			// A second subscription is still in its challenge when the access ends.
			slow := newAgent(t, forwarder, name, name)
			gate := make(chan struct{})
			slow.callback.Use(func(n int, r receivertest.Request) receivertest.Answer {
				return receivertest.Answer{Body: receivertest.EchoChallenge(n, r).Body, Gate: gate}
			})
			late := make(chan mcpOutcome, 1)
			go func() { late <- slow.call("subscribe", object{"name": name}) }()
			slow.callback.Wait(t, 1)
			loss.cause(s, name, key)
			close(gate)
			if (<-late).Error.Code == 0 {
				t.Errorf("%s: a subscription passed its challenge after the access had ended", name)
			}
			if left := s.sentinelsOf(name); len(left) > 0 {
				t.Errorf("%s: %+v remains", name, left)
			}
			r := a.received(1, `"type":"terminated"`)[0]
			if !strings.Contains(string(r.Body), fmt.Sprint(loss.code)) || !signedWith(r, agentSecret) || r.Get("X-MCP-Subscription-Id") != id {
				t.Errorf("%s: got %q %s, want a signed message for %s with the code %d", name, r.Header, r.Body, id, loss.code)
			}
		}
		s.publish(client.Event{TenantID: "ended"}, 1)
		s.check(nil, s.DeleteSentinel(t.Context(), s.sentinelsOf("bob")[0].ID))
		bystander.received(1, `"type":"terminated"`)
	})
}

func TestMCPForwarderReplacesItsKey(t *testing.T) {
	s := newMCPSite(t, "")
	old, oldID := s.key(client.KeyInput{})
	a := newAgent(t, old, "acme", "ann")
	a.subscribe(nil)
	var newID string
	a.api, newID = s.key(client.KeyInput{})
	a.subscribe(nil)
	s.check(nil, s.RevokeKey(t.Context(), oldID))
	s.publish(client.Event{TenantID: "acme"}, 1)
	s.check(nil, s.RevokeKey(t.Context(), newID))
	s.publish(client.Event{TenantID: "acme"}, 0)
}

func TestMCPAccessDoesNotFollowARepositoryOutOfItsLimit(t *testing.T) {
	s := newGitHubSite(t, byWebhook, "github.com", allowLoopback, func(c *config.Config) { c.GitHubWebhookTenant = "acme" })
	s.hook()
	pull := s.repo.Open("Add a cart")
	params := object{"name": "github.pull_request.closed", "arguments": object{"repo": "acme/shop"}}
	ann := newAgent(t, s.Client, "acme", "ann")
	bob := newAgent(t, s.Client, "acme", "bob")
	for _, a := range []*agent{ann, bob} {
		a.Subjects = []string{"github:acme/*"}
		a.subscribe(params)
	}
	s.repo.Transfer("other")
	bob.Subjects = []string{"github:other/shop"}
	bob.subscribe(params)
	s.wantResponse(s.github.Delay(pull.Close)[0], `"deliveries":1`)
	bob.received(1, "other/shop")
	ann.expect("subscribe", params, -32024, "subject") // ends the subscription
	ann.expect("subscribe", params, -32024, "subject") // creates none under the former name

	ann.Identities = []string{"box-1"}
	if names := ann.listed(); len(names) > 0 {
		t.Errorf("a user who is limited to identities lists %q, want none of GitHub's types", names)
	}
}
