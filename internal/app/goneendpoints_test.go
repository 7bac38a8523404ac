package app_test

import (
	"fmt"
	"io"
	"net/http"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/tidwall/gjson"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/engine"
	"github.com/surehook/surehook/internal/app"
	"github.com/surehook/surehook/internal/config"
	"github.com/surehook/surehook/internal/core/engineparts"
	"github.com/surehook/surehook/internal/core/storage"
	"github.com/surehook/surehook/internal/testkit"
	"github.com/surehook/surehook/internal/testkit/apptest"
	"github.com/surehook/surehook/internal/testkit/enginetest"
	"github.com/surehook/surehook/internal/testkit/nodetest"
	"github.com/surehook/surehook/internal/testkit/receivertest"
)

// goneSite is a server that allows one endpoint in each scope, and a receiver that responds with 410.
type goneSite struct {
	*app.App
	t   *testing.T
	url string
}

func newGoneSite(t *testing.T, dsn string) goneSite {
	cfg := config.Default()
	cfg.Database = dsn
	cfg.AdminKey = nodetest.AdminKey
	cfg.GHCommand = "off"
	cfg.AllowNetworks = enginetest.Loopback()
	cfg.MaxWebhooks = 1
	receiver := receivertest.New(t, func(int, receivertest.Request) receivertest.Answer {
		return receivertest.Answer{Status: http.StatusGone}
	})
	return goneSite{App: apptest.Start(t, cfg, app.Options{Log: io.Discard}), t: t, url: receiver.URL}
}

// expect makes a request whose response must contain want.
func (s goneSite) expect(want, method, path, body string) gjson.Result {
	s.t.Helper()
	req, err := http.NewRequestWithContext(s.t.Context(), method, "http://"+s.Addr.String()+path, strings.NewReader(body))
	s.check(err)
	req.Header.Set("Authorization", "Bearer "+nodetest.AdminKey)
	res, err := http.DefaultClient.Do(req)
	s.check(err)
	defer res.Body.Close()
	text, err := io.ReadAll(res.Body)
	s.check(err)
	if !strings.Contains(string(text), want) {
		s.t.Errorf("%s %s %s returned %s, want %s", method, path, body, text, want)
	}
	return gjson.ParseBytes(text)
}

func (s goneSite) check(err error) {
	s.t.Helper()
	if err != nil {
		s.t.Fatal(err)
	}
}

func (s goneSite) create(w engine.Webhook) string {
	s.t.Helper()
	w.URL = s.url
	ep, _, err := s.Engine.CreateWebhook(s.t.Context(), enginetest.Scoped(w), engine.Actor{})
	s.check(err)
	return ep.ID
}

// disable is quicker than a delivery, and works with every profile.
func (s goneSite) disable(id, reason string) string {
	s.t.Helper()
	_, err := engineparts.Of(s.Engine).Store.UpdateEndpoint(s.t.Context(), storage.EndpointChange{ID: id, Change: func(ep *surehook.Endpoint) error {
		ep.Enabled = false
		ep.DisabledReason = reason
		return nil
	}})
	s.check(err)
	return id
}

func (s goneSite) gone(w engine.Webhook) string {
	s.t.Helper()
	return s.disable(s.create(w), surehook.ReasonGone)
}

func TestOnlyGoneEndpointsFreeTheirPlace(t *testing.T) {
	enginetest.EachStore(t, func(t *testing.T, dsn string) {
		s := newGoneSite(t, dsn)
		for range 3 {
			id := s.create(engine.Webhook{Tenant: "zapier"})
			s.expect(`"id"`, "POST", "/v1/events", `{"type":"a.b","tenant_id":"zapier","data":{}}`)
			testkit.WaitFor(t, time.Minute, "the 410 to disable the endpoint", func() bool {
				return s.expect(id, "GET", "/v1/webhooks/"+id, "").Get("disabled_reason").Str == surehook.ReasonGone
			})
		}
		for _, profile := range []string{"standard", "pylota"} {
			for _, reason := range []string{surehook.ReasonGone, surehook.ReasonFailing, surehook.ReasonManual, surehook.ReasonURLChanged} {
				w := engine.Webhook{Tenant: profile + "-" + reason, Profile: profile, URL: s.url}
				ep, err := s.Engine.Store().Endpoint(t.Context(), s.disable(s.create(w), reason))
				s.check(err)
				counts := w.Tenant != "standard-gone"
				if got := storage.CountsTowardLimit(ep); got != counts {
					t.Errorf("%s: CountsTowardLimit is %t, want %t", w.Tenant, got, counts)
				}
				_, _, err = s.Engine.CreateWebhook(t.Context(), enginetest.Scoped(w), engine.Actor{})
				if refused := surehook.CodeOf(err) == surehook.LimitReached; refused != counts {
					t.Errorf("%s: a second endpoint got %v, want refused=%t", w.Tenant, err, counts)
				}
			}
		}
	})
}

func TestGoneEndpointNeedsRoomOnEveryRoute(t *testing.T) {
	enginetest.EachStore(t, func(t *testing.T, dsn string) {
		s := newGoneSite(t, dsn)
		s.expect("acme", "PUT", "/v1/tenants/acme", `{}`)
		id := s.gone(engine.Webhook{Tenant: "acme", UID: "a"})
		s.gone(engine.Webhook{Tenant: "acme", UID: "b"})
		s.gone(engine.Webhook{Tenant: "acme", UID: "managed", Managed: true})
		live := s.create(engine.Webhook{Tenant: "acme"})
		row := func(uid string) string {
			return fmt.Sprintf(`{"uid":%q,"tenant_id":"acme","url":%q,"enabled":true}`, uid, s.url)
		}
		for _, patch := range []string{`{"enabled":true}`, `{"url":"` + s.url + `/new"}`, `{"profile":"pylota"}`} {
			s.expect("webhook_limit_reached", "PATCH", "/v1/webhooks/"+id, patch)
		}
		s.expect(`"disabled_reason":"gone"`, "PATCH", "/v1/webhooks/"+id, `{"description":"needs no room"}`)
		s.expect("limit_reached", "PATCH", "/api/v1/app/acme/endpoint/a", `{"disabled":false}`)
		for _, dryRun := range []string{"true", "false"} {
			s.expect("limit of 1 endpoints", "POST", "/v1/webhooks/apply", `{"dry_run":`+dryRun+`,"endpoints":[`+row("managed")+`]}`)
			s.expect("webhook_limit_reached", "POST", "/v1/webhooks/import", `{"update":true,"dry_run":`+dryRun+`,"endpoints":[`+row("a")+`]}`)
		}
		if _, err := s.Engine.Declare(t.Context(), id, engine.Webhook{Tenant: "acme", URL: s.url}, engine.Actor{}); surehook.CodeOf(err) != surehook.LimitReached {
			t.Errorf("Declare returned %v, want the limit's error", err)
		}

		s.disable(live, surehook.ReasonGone)
		s.expect(`"action":"create"`, "POST", "/v1/webhooks/apply", `{"dry_run":true,"endpoints":[`+row("new")+`]}`)
		for _, dryRun := range []string{"true", "false"} {
			report := s.expect("items", "POST", "/v1/webhooks/import", `{"update":true,"dry_run":`+dryRun+`,"endpoints":[`+row("a")+`,`+row("b")+`]}`)
			if got := report.Get("items.#.action").Raw; got != `["update","refuse"]` {
				t.Errorf("with dry_run=%s and one free place, the actions are %s, want update and refuse", dryRun, got)
			}
		}
	})
}

func TestOneOfConcurrentChangesTakesTheLastPlace(t *testing.T) {
	enginetest.EachStore(t, func(t *testing.T, dsn string) {
		const rivals = 6
		e := enginetest.Start(t, engine.Options{Store: enginetest.Open(t, dsn), MaxWebhooks: 1, AllowNetworks: enginetest.Loopback()})
		s := goneSite{App: &app.App{Engine: e}, t: t, url: receivertest.New(t, nil).URL}
		for _, tenant := range []string{"", "a", "b", "c"} {
			var ids []string
			for range rivals {
				ids = append(ids, s.gone(engine.Webhook{Tenant: tenant}))
			}
			// The store is called directly, as by several nodes.
			store := engineparts.Of(e).Store
			enable := func(ep *surehook.Endpoint) error {
				ep.Enabled = true
				return nil
			}
			errs := make([]error, rivals+1)
			var group sync.WaitGroup
			for i, id := range ids {
				group.Go(func() {
					_, errs[i] = store.UpdateEndpoint(t.Context(), storage.EndpointChange{ID: id, Change: enable, Limit: func(*surehook.Endpoint) int { return 1 }})
				})
			}
			_, _, errs[rivals] = e.CreateWebhook(t.Context(), enginetest.Scoped(engine.Webhook{Tenant: tenant, URL: s.url}), engine.Actor{})
			group.Wait()
			admitted := 0
			for _, err := range errs {
				if surehook.CodeOf(err) != surehook.LimitReached {
					s.check(err)
					admitted++
				}
			}
			if admitted != 1 {
				t.Errorf("%d changes took the last place of tenant %q, want 1", admitted, tenant)
			}
		}
	})
}

func TestNewEndpointsReplaceTheOldestGoneOnes(t *testing.T) {
	enginetest.EachStore(t, func(t *testing.T, dsn string) {
		s := newGoneSite(t, dsn)
		notices := receivertest.New(t, nil)
		s.expect("whk_", "POST", "/v1/webhooks", `{"platform":true,"url":"`+notices.URL+`","event_types":["`+surehook.TypeEndpointDeleted+`"]}`)
		managed := s.gone(engine.Webhook{Tenant: "acme", UID: "managed", Managed: true})
		foreign := s.gone(engine.Webhook{Tenant: "globex"})
		var ids []string
		for range storage.GoneKept + 2 {
			ids = append(ids, s.gone(engine.Webhook{Tenant: "acme"}))
		}
		s.expect(`"action":"create"`, "POST", "/v1/webhooks/import", `{"endpoints":[{"uid":"new","tenant_id":"acme","url":"`+s.url+`"}]}`)
		s.expect("webhook_limit_reached", "POST", "/v1/webhooks", `{"tenant_id":"acme","url":"`+s.url+`"}`)

		for _, id := range []string{managed, foreign, ids[2]} {
			s.expect(`"disabled_reason":"gone"`, "GET", "/v1/webhooks/"+id, "")
		}
		received := notices.Wait(t, 2)
		for _, id := range ids[:2] {
			s.expect("not_found", "GET", "/v1/webhooks/"+id, "")
			s.expect(id, "GET", "/v1/audit-log?limit=6", "")
			if !strings.Contains(string(received[0].Body)+string(received[1].Body), id) {
				t.Errorf("want an operational event about the deletion of %s", id)
			}
		}
	})
}
