package app_test

import (
	"cmp"
	"errors"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/surehook/surehook/client"
	"github.com/surehook/surehook/internal/testkit/enginetest"
	"github.com/surehook/surehook/internal/testkit/receivertest"
)

func watchTypes(t *testing.T, api *client.Client, until client.SentinelUntil, types ...string) (client.Sentinel, error) {
	callback := receivertest.New(t, receivertest.EchoChallenge)
	return api.CreateSentinel(t.Context(), client.SentinelSpec{TenantID: "acme", Until: until,
		Match:  []client.SentinelClause{{Subject: "thing:1", Types: types}},
		Target: client.SentinelTarget{Kind: "webhook", URL: callback.URL, Secret: agentSecret}})
}

var never = client.SentinelUntil{Kind: "never"}

func problemStatus(err error) int {
	if problem, ok := errors.AsType[*client.Problem](err); ok {
		return problem.Status
	}
	return 0
}

func TestTheCatalogCountsLiveSentinelsAndSubscriptions(t *testing.T) {
	enginetest.EachStore(t, func(t *testing.T, dsn string) {
		s := newMCPSite(t, dsn)
		want := map[string]int{"for.agent": 1, "for.sentinel": 1, "for.ended": 0, "for.nobody": 0}
		file := client.EventTypeImport{Managed: true}
		for name := range want {
			file.EventTypes = append(file.EventTypes, client.ImportedEventType{Name: name})
		}
		s.check(s.ImportEventTypes(t.Context(), file))
		newAgent(t, s.Client, "acme", "ann").subscribe(object{"name": "for.agent"})
		s.check(watchTypes(t, s.Client, never, "*.sentinel"))
		s.check(watchTypes(t, s.Client, client.SentinelUntil{Kind: "count", N: 1}, "for.ended"))
		s.publish(client.Event{Type: "for.ended", TenantID: "acme", Subjects: []string{"thing:1"}}, 1)

		file.EventTypes = []client.ImportedEventType{{Name: "order.paid"}}
		plan, err := s.ImportEventTypes(t.Context(), file)
		s.check(plan, err)
		if len(plan.Unlisted) != len(want) {
			t.Fatalf("the unlisted types are %+v, want %v", plan.Unlisted, want)
		}
		for _, unlisted := range plan.Unlisted {
			if unlisted.Subscribers != want[unlisted.Name] {
				t.Errorf("%s has %d subscribers, want %d", unlisted.Name, unlisted.Subscribers, want[unlisted.Name])
			}
		}
		file.Prune = true
		if _, err := s.ImportEventTypes(t.Context(), file); problemStatus(err) != http.StatusConflict {
			t.Errorf("pruning subscribed types returned %v, want a conflict", err)
		}
		archived, err := s.PutEventType(t.Context(), client.EventType{Name: "for.agent", EventTypeLabels: client.EventTypeLabels{Archived: new(true)}})
		s.check(archived, err)
		if !strings.Contains(strings.Join(archived.Warnings, " "), "1 subscribed") {
			t.Errorf("archiving gave the warnings %q, want one about the subscription", archived.Warnings)
		}
	})
}

func TestATypesPermissionAppliesToTheTypesOfASentinel(t *testing.T) {
	s := newMCPSite(t, "")
	s.putType(client.EventType{Name: "mail.received", Requires: "mail:read"})
	key, err := s.CreateKey(t.Context(), client.KeyInput{TenantID: "acme", Permissions: []string{"read", "webhooks:manage"}})
	s.check(key, err)
	tenant := s.connect(key.Key)
	for _, pattern := range []string{"mail.received", "mail.*", "*.received", "mail*", "m*d", "**"} {
		if _, err := watchTypes(t, tenant, never, pattern); problemStatus(err) != http.StatusForbidden {
			t.Errorf("watching %s without the permission returned %v, want 403", pattern, err)
		}
	}
	for pattern, want := range map[string]int{"*.received": http.StatusForbidden, "*.paid": 0} {
		created, err := watchTypes(t, s.Client, never, pattern)
		s.check(created, err)
		_, err = tenant.Replay(t.Context(), created.ID, client.ReplayInput{Since: new(time.Now().Add(-time.Hour)), Background: true})
		if problemStatus(err) != want {
			t.Errorf("a replay to a sentinel of %s returned %v, want the status %d", pattern, err, want)
		}
		s.request(key.Key, "PATCH", "/sentinels/"+created.ID, `{"status":"paused"}`, http.StatusOK)
		s.request(key.Key, "PATCH", "/sentinels/"+created.ID, `{"status":"active"}`, cmp.Or(want, http.StatusOK))
	}
}
