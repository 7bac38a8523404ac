package modeltest

import (
	"fmt"
	"math"
	"math/rand/v2"
	"net/http"
	"slices"
	"strings"

	"github.com/tidwall/gjson"

	"github.com/surehook/surehook/internal/testkit/receivertest"
)

const stillLive = math.MaxInt

// subscription is an MCP subscription that may get the events with numbers in [first, end).
type subscription struct {
	id, eventType string
	key           *principal
	tenant        *tenant // nil if a partner's or the platform's key subscribed for itself
	user          string  // empty unless it was forwarded
	first, end    int
}

func (s *subscription) lostAccess() bool {
	if s.user == "" {
		return s.key.revoked
	}
	return !s.key.seesTenant(s.tenant, s.tenant.partner)
}

func (s *subscription) covers(ev *event) bool {
	switch {
	case !ev.toAll, ev.eventType != s.eventType, ev.number < s.first, ev.number >= s.end:
		return false
	case s.tenant != nil:
		return ev.tenant == s.tenant
	}
	return s.key.partner == "" || s.key.partner == ev.partner
}

// endSubscriptions ends live subscriptions in the model, and counts them.
func (w *world) endSubscriptions(ends func(*subscription) bool) (n int) {
	for _, s := range w.subscriptions {
		if s.end == stillLive && ends(s) {
			s.end = len(w.events)
			n++
		}
	}
	return n
}

// agents call the MCP routes between the world's operations. They have their own random
// source, so that a seed's other operations do not depend on them.
type agents struct {
	*world
	dice     *world // has only the random source
	callback *receivertest.Receiver
}

func newAgents(w *world, seed uint64) *agents {
	w.admin.call("PUT", "/v1/event-types/"+openType, `{}`)
	return &agents{world: w, dice: &world{random: rand.New(rand.NewPCG(seed, 1))}, callback: receivertest.New(w.t, receivertest.EchoChallenge)}
}

func (a *agents) step() {
	p := pick(a.dice, a.principals, func(p *principal) bool { return p.caller.token != "" })
	s := &subscription{key: p, tenant: oneOf(a.dice, a.tenants...), user: oneOf(a.dice, "", "ann", "bob"),
		eventType: oneOf(a.dice, openType, restrictedType), first: len(a.events), end: stillLive}
	if s.user == "" {
		s.tenant = p.tenant
	}
	switch {
	case s.tenant != nil && s.tenant.deleted:
	case s.user != "" && a.dice.random.IntN(5) == 0:
		a.endUser(s)
	default:
		a.subscribe(s)
	}
}

// post makes a request as a subscriber, and checks that it is admitted exactly if the manual says so.
func (a *agents) post(s *subscription, route string, body map[string]any) (gjson.Result, bool) {
	if s.user != "" {
		body["tenant_id"] = oneOf(a.dice, s.tenant.id, s.tenant.uid)
		body["user"] = s.user
	}
	a.note("%s posts %v to %s", s.key.name, body, route)
	status, text := s.key.caller.send("POST", "/v1/mcp/"+route, string(a.encode(body)))
	want := !s.key.endUser && s.key.may("webhooks:manage") && !s.lostAccess()
	if (status == http.StatusOK) != want {
		a.t.Fatalf("%s got status %d at %s, want success to be %t: %s", s.key.name, status, route, want, text)
	}
	return gjson.Parse(text), want
}

func (a *agents) endUser(of *subscription) {
	response, admitted := a.post(of, "end", map[string]any{})
	if !admitted {
		return
	}
	want := a.endSubscriptions(func(s *subscription) bool { return s.tenant == of.tenant && s.user == of.user })
	if got := response.Get("ended").Int(); got != int64(want) {
		a.t.Errorf("%s ended %d subscriptions of %s, want %d", of.key.name, got, of.user, want)
	}
}

func (a *agents) subscribe(s *subscription) {
	route := "call"
	body := map[string]any{"method": "events/list"}
	mayRestricted := s.key.may(mailPermission)
	if s.user != "" {
		route = "forward"
		granted := oneOf(a.dice, []string{}, []string{restrictedType})
		body["restricted_types"] = granted
		mayRestricted = mayRestricted && len(granted) > 0
	}
	list, admitted := a.post(s, route, body)
	body["method"] = "events/subscribe"
	body["params"] = map[string]any{"name": s.eventType, "delivery": map[string]string{
		"url": fmt.Sprint(a.callback.URL, "/", len(a.history)), "secret": "whsec_" + strings.Repeat("A", 32)}}
	response, _ := a.post(s, route, body)
	s.id = response.Get("result.id").Str
	allowed := admitted && (s.eventType == openType || mayRestricted)
	if strings.Contains(list.Raw, s.eventType) != allowed || (s.id != "") != allowed {
		a.t.Fatalf("%s got %s and %s, want its access to %s to be %t", s.key.name, list.Raw, response.Raw, s.eventType, allowed)
	}
	if allowed {
		a.subscriptions = append(a.subscriptions, s)
	}
}

func (a *agents) check() {
	if len(a.subscriptions) == 0 {
		a.t.Error("the sequence has no subscription")
	}
	arrived := map[string][]int{}
	for _, r := range a.callback.Requests() {
		id := r.Get("X-MCP-Subscription-Id")
		for _, marker := range findMarkers(string(r.Body)) {
			arrived[id] = append(arrived[id], number(marker[2]))
		}
	}
	for _, s := range a.subscriptions {
		for _, ev := range a.events {
			got := slices.Contains(arrived[s.id], ev.number)
			certain := s.end == stillLive && ev.deliverAt.IsZero() && !ev.erased
			if got != s.covers(ev) && (got || certain) {
				a.t.Errorf("event %d reached %+v: %t, want %t", ev.number, *s, got, !got)
			}
		}
	}
	for _, p := range a.principals {
		a.checkList(p)
	}
}

// checkList expects an API key to list exactly the live subscriptions of its scope.
func (a *agents) checkList(p *principal) {
	if !p.uses("/v1") {
		return
	}
	_, list := p.caller.send("GET", "/sentinels?limit=100", "")
	for _, s := range a.subscriptions {
		partner := s.key.partner
		if s.tenant != nil {
			partner = s.tenant.partner
		}
		if want := s.end == stillLive && p.seesTenant(s.tenant, partner); strings.Contains(list, s.id) != want {
			a.t.Errorf("%s lists %+v: %t, want %t", p.name, *s, !want, want)
		}
	}
}
