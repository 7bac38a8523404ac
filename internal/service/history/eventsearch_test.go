package history_test

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"os"
	"slices"
	"strings"
	"testing"
	"time"
	"unicode/utf16"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/engine"
	"github.com/surehook/surehook/internal/service"
	"github.com/surehook/surehook/internal/service/access"
	"github.com/surehook/surehook/internal/service/apikeys"
	"github.com/surehook/surehook/internal/service/apitypes"
	"github.com/surehook/surehook/internal/service/eventtypes"
	"github.com/surehook/surehook/internal/service/history"
	"github.com/surehook/surehook/internal/service/signin"
	"github.com/surehook/surehook/internal/testkit"
	"github.com/surehook/surehook/internal/testkit/enginetest"
	"github.com/surehook/surehook/internal/testkit/pgserver"
	"github.com/surehook/surehook/internal/testkit/servicetest"
)

func TestMain(m *testing.M) { os.Exit(pgserver.Main(m)) }

func newSearchService(t *testing.T, dsn string, scanLimit int) *servicetest.Node {
	e := enginetest.Start(t, engine.Options{Store: enginetest.Open(t, dsn), AllowNetworks: enginetest.Loopback()})
	return servicetest.Start(t, service.Options{Engine: e, LookThrough: scanLimit})
}

// searcher describes a caller.
type searcher struct {
	tenant, partner  string
	endUser, mayMail bool
}

func (x searcher) principal(t *testing.T, s *servicetest.Node) *access.Principal {
	permissions := []string{"read"}
	if x.mayMail {
		permissions = append(permissions, "mail:read")
	}
	if x.endUser {
		return s.PortalUser(t, signin.PortalLinkInput{TenantID: x.tenant, Permissions: permissions})
	}
	return s.Caller(t, apikeys.KeyInput{TenantID: x.tenant, PartnerID: x.partner, Permissions: permissions})
}

func setPartner(t *testing.T, s *servicetest.Node, tenant, partner string) {
	if err := s.Engine.PutTenant(t.Context(), &surehook.Tenant{ID: tenant, Partner: partner}, "tenant.put", engine.Actor{}); err != nil {
		t.Fatal(err)
	}
}

// seededEvent is what the oracle knows about an event.
type seededEvent struct {
	id, tenant, partner, eventType string
	word, owner, identity          string
	mail, unsearchable, queued     bool
}

// matches is the oracle.
func (e seededEvent) matches(x searcher, in history.ListEventsRequest) bool {
	has := func(text string) bool { return strings.Contains(strings.ToLower(text), strings.ToLower(in.Search)) }
	switch {
	case x.tenant != "" && x.tenant != e.tenant, x.partner != "" && x.partner != e.partner:
		return false
	case in.Type != "" && in.Type != e.eventType, in.Status != "" && !e.queued, in.TenantID != "" && in.TenantID != e.tenant:
		return false
	case has(e.owner), has(e.identity):
		return true
	case e.unsearchable, e.mail && !x.mayMail:
		return false
	}
	return has(e.word)
}

var searchWords = []string{"A-17", "a-170", "A_17", "50%", "50 off", "Café", "ЗАКАЗ", `say "hi"`, "o'hara", "in/out", `c:\tmp`, "gift😀"}

// jsonWith returns data that contains word, sometimes escaped and sometimes large enough to be compressed.
func jsonWith(r *rand.Rand, word string) []byte {
	quoted := strings.ReplaceAll(string(must(json.Marshal(word))), "/", `\/`)
	if r.IntN(3) == 0 {
		quoted = `"`
		for _, unit := range utf16.Encode([]rune(word)) {
			quoted += fmt.Sprintf(`\u%04x`, unit)
		}
		quoted += `"`
	}
	return []byte(`{"x":"` + strings.Repeat("x", r.IntN(2)*20_000) + `","y":` + quoted + `}`)
}

// seedEvents publishes events for acme, which changes its partner halfway, and for globex. It returns the newest first.
func seedEvents(t *testing.T, s *servicetest.Node, r *rand.Rand) (all []seededEvent) {
	admin := s.Caller(t, servicetest.Keys[0])
	must(s.EventTypes.PutEventType(t.Context(), admin, eventtypes.PutEventTypeRequest{ByName: apitypes.ByName{Name: "mail.received"}, Body: eventtypes.EventTypeInput{Requires: new("mail:read")}}))
	hook, _, err := s.Engine.CreateWebhook(t.Context(), engine.Webhook{Tenant: "acme", URL: servicetest.FailingReceiver(t)}, engine.Actor{})
	must(hook, err)
	must(s.Engine.UpdateWebhook(t.Context(), hook.ID, engine.Patch{Paused: new(true)}, engine.Actor{}))
	pick := func(from ...string) string { return from[r.IntN(len(from))] }
	partners := map[string]string{}
	for i := range 120 {
		if partner, moves := map[int]string{0: "north", 60: "south"}[i]; moves {
			partners["acme"] = partner
			setPartner(t, s, "acme", partner)
		}
		e := seededEvent{tenant: pick("acme", "acme", "globex"), eventType: pick("order.paid", "mail.received"), word: pick(searchWords...),
			owner: pick("", "", "", "A-17"), identity: pick("", "", "", "In/Out")}
		e.partner = partners[e.tenant]
		e.mail = e.eventType == "mail.received"
		e.queued = e.tenant == "acme"
		ev := surehook.Event{Tenant: e.tenant, Type: e.eventType, Owner: e.owner, Identity: e.identity, Data: jsonWith(r, e.word)}
		kind := pick("plain", "plain", "erased", "expired", "raw", "test")
		switch {
		case kind == "test" && e.tenant == "acme":
			attempt := must(s.Engine.SendTest(t.Context(), hook.ID, engine.TestEvent{Type: e.eventType, Data: ev.Data}, engine.Actor{}))
			all = append(all, seededEvent{id: attempt.EventID, tenant: e.tenant, partner: e.partner, eventType: surehook.TypeTest, word: e.word, mail: e.mail})
			continue
		case kind == "expired" && !e.queued: // retention may erase it at any time, which would end a delivery
			ev.OccurredAt = time.Now().Add(-2 * time.Hour)
			ev.Message = &surehook.Message{RetentionHours: 1}
			e.unsearchable = true
		case kind == "raw":
			ev.Data = must(json.Marshal(string(ev.Data)))
			ev.Message = &surehook.Message{Raw: true}
		}
		if ev.Message != nil { // a message has no owner or identity
			ev.Owner, ev.Identity = "", ""
			e.owner, e.identity = "", ""
		}
		e.id = must(s.Engine.Publish(t.Context(), ev)).ID
		if kind == "erased" {
			must(s.Engine.Erase(t.Context(), engine.EraseRequest{Tenant: e.tenant, IDs: []string{e.id}}, engine.Actor{}))
			e.unsearchable = true
			e.queued = false
		}
		all = append(all, e)
	}
	slices.Reverse(all)
	return all
}

// searchAll follows the cursors to the end.
func searchAll(t *testing.T, s *servicetest.Node, c *access.Principal, in history.ListEventsRequest) (ids []string, pages int) {
	for {
		page := must(s.History.ListEvents(t.Context(), c, in))
		pages++
		for _, e := range page.Items {
			ids = append(ids, e.ID)
		}
		if in.Cursor = page.Next; in.Cursor == "" {
			return ids, pages
		}
	}
}

func TestSearchMatchesOnlyVisibleData(t *testing.T) {
	searchers := []searcher{{}, {partner: "north"}, {partner: "south"}, {tenant: "acme"}, {tenant: "globex", endUser: true},
		{mayMail: true}, {partner: "north", mayMail: true}, {tenant: "acme", mayMail: true},
		{tenant: "acme", endUser: true}, {tenant: "acme", endUser: true, mayMail: true}}
	enginetest.EachStore(t, func(t *testing.T, dsn string) {
		s := newSearchService(t, dsn, 45)
		r := rand.New(rand.NewPCG(1, 2))
		events := seedEvents(t, s, r)
		matched := 0
		for _, x := range searchers {
			filters := []history.ListEventsRequest{{}, {}, {Type: "mail.received"}}
			if x.partner == "" && x.tenant != "globex" {
				filters = append(filters, history.ListEventsRequest{Status: "pending", TenantID: "acme"})
			}
			for _, word := range append([]string{"%", "_", "'", "nowhere"}, searchWords...) {
				in := filters[r.IntN(len(filters))]
				in.Search = strings.ToUpper(word)
				in.Limit = 3 + r.IntN(40)
				var want []string
				for _, e := range events {
					if e.matches(x, in) {
						want = append(want, e.id)
					}
				}
				matched += len(want)
				if got, _ := searchAll(t, s, x.principal(t, s), in); !slices.Equal(got, want) {
					t.Fatalf("%+v, %+v:\ngot  %v\nwant %v", x, in, got, want)
				}
			}
		}
		if matched < len(events) {
			t.Errorf("the searches had only %d matches", matched)
		}
	})
}

func TestSearchStopsAtItsLimitsAndResumes(t *testing.T) {
	testkit.SkipUnderRace(t, "it makes one call at a time")
	enginetest.EachStore(t, func(t *testing.T, dsn string) {
		s := newSearchService(t, dsn, 2000)
		for tenant, c := range map[string]struct{ events, bytes int }{"many": {2500, 1}, "large": {history.SearchBytes/200_000 + 20, 200_000}} {
			oldest := must(s.Engine.Publish(t.Context(), surehook.Event{Tenant: tenant, Type: "a.b", Data: []byte(`"needle"`)}))
			filler := surehook.Event{Tenant: tenant, Type: "a.b", Data: []byte(`"` + strings.Repeat("x", c.bytes) + `"`)}
			for batch := range slices.Chunk(slices.Repeat([]surehook.Event{filler}, c.events), 50) {
				must(s.Engine.Enqueue(t.Context(), batch...))
			}
			ids, pages := searchAll(t, s, searcher{tenant: tenant}.principal(t, s), history.ListEventsRequest{Search: "needle"})
			if pages < 2 || !slices.Equal(ids, []string{oldest.ID}) {
				t.Errorf("%s: found %v in %d pages", tenant, ids, pages)
			}
		}
	})
}

func TestFindEventsByAnyID(t *testing.T) {
	enginetest.EachStore(t, func(t *testing.T, dsn string) {
		s := newSearchService(t, dsn, 0)
		setPartner(t, s, "acme", "north")
		setPartner(t, s, "globex", "south")
		for _, tenant := range []string{"acme", "globex"} {
			must(s.Engine.Publish(t.Context(), surehook.Event{ID: "shared", Tenant: tenant, Type: "a.b", Data: []byte("1"), Message: &surehook.Message{UID: "inv-777"}}))
		}
		alias := must(s.Store.Event(t.Context(), new("globex"), "shared")).Alias
		for _, c := range []struct {
			caller           searcher
			id, tenant, want string
		}{
			{searcher{}, "shared", "", "globex acme"},
			{searcher{}, "inv-777", "", "globex acme"},
			{searcher{}, "inv-777", "acme", "acme"},
			{searcher{}, alias, "", "globex"},
			{searcher{}, alias, "acme", ""},
			{searcher{}, "inv-77", "", ""},
			{searcher{partner: "south"}, "shared", "", "globex"},
			{searcher{partner: "north"}, "inv-777", "", "acme"},
			{searcher{partner: "north"}, alias, "", ""},
			{searcher{tenant: "globex"}, "inv-777", "", "globex"},
			{searcher{tenant: "globex"}, alias, "", ""},
			{searcher{tenant: "other"}, "shared", "", ""},
		} {
			var tenants []string
			for _, e := range must(s.History.FindEvents(t.Context(), c.caller.principal(t, s), history.FindEventsRequest{ID: c.id, TenantID: c.tenant})).Items {
				tenants = append(tenants, string(e.TenantID))
			}
			if got := strings.Join(tenants, " "); got != c.want {
				t.Errorf("%+v: got %q", c, got)
			}
		}
	})
}

func must[T any](v T, err error) T { return servicetest.Must(v, err) }
