package modeltest

import (
	"flag"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/surehook/surehook/internal/testkit"
	"github.com/surehook/surehook/internal/testkit/enginetest"
	"github.com/surehook/surehook/internal/testkit/pgserver"
)

var (
	firstSeed = flag.Uint64("first-seed", 1, "the seed of the first sequence")
	sequences = flag.Uint64("sequences", testkit.Size[uint64](1, 10), "the number of sequences on each store")
)

const (
	operationsPerSequence = 60

	openType          = "order.paid"
	restrictedType    = "mail.received"
	mailPermission    = "mail:read"
	publishPermission = "events:write"
	pullPermission    = "events:pull"
)

func TestMain(m *testing.M) { os.Exit(pgserver.Main(m)) }

func TestRandomOperations(t *testing.T) {
	for seed := *firstSeed; seed < *firstSeed+*sequences; seed++ {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			enginetest.EachStore(t, func(t *testing.T, dsn string) {
				w := newWorld(t, dsn, seed)
				agents := newAgents(w, seed)
				for range operationsPerSequence {
					w.step()
					agents.step()
				}
				w.applyRareOperations()
				w.awaitSchedule()
				agents.check()
				w.checkImport()
				w.checkReads()
				w.checkHiddenEvents()
				w.checkTables()
				w.recoverAll()
				w.checkArrivals()
				w.checkIndependence()
			})
		})
	}
}

// tenant is an application. It keeps its ID when it is deleted and created again.
type tenant struct {
	id, uid, partner string
	deleted          bool
	inbox            *inbox
}

type endpoint struct {
	id      string
	number  int
	tenant  *tenant
	svix    bool
	deleted bool
	secret  string          // its signing secret
	due     map[*event]bool // the events that must arrive
}

// event has the marker DATA-n- in its data. Every response to it has the marker RESPONSE-n-.
type event struct {
	id, eventType, partner string
	number                 int
	tenant                 *tenant
	test, erased           bool
	toAll                  bool // it was published for all of its tenant's endpoints
	native                 bool // it was published through POST /v1/events

	deliverAt time.Time // zero unless it was scheduled
	canceled  bool
	only      *endpoint // that its webhook_ids name, if any
}

// principal is an API key, an app token or a browser session.
type principal struct {
	name        string
	caller      *caller
	prefixes    []string // of the routes that it uses
	tenant      *tenant
	partner     string
	permissions []string
	endUser     bool   // an app token or a portal session
	keyID       string // of the API key that it ends with
	revoked     bool
}

func (p *principal) may(permission string) bool {
	return slices.Contains(p.permissions, permission) || slices.Contains(p.permissions, "admin")
}

func (p *principal) uses(route string) bool {
	return slices.ContainsFunc(p.prefixes, func(prefix string) bool { return strings.HasPrefix(route, prefix) })
}

// The next methods are the rules of the manual.

func (p *principal) seesTenant(t *tenant, partner string) bool {
	switch {
	case p.revoked:
		return false
	case p.tenant != nil:
		return p.tenant == t
	}
	return p.partner == "" || p.partner == partner
}

func (p *principal) seesEvent(ev *event) bool {
	return !ev.erased && p.seesTenant(ev.tenant, ev.partner) && !p.tooEarlyFor(ev)
}

// tooEarlyFor reports whether an event is hidden from p because it is scheduled or canceled.
func (p *principal) tooEarlyFor(ev *event) bool {
	platform := p.tenant == nil && p.partner == ""
	return (ev.canceled || ev.isDistant()) && !platform && !p.may(publishPermission)
}

// seesData covers the responses to an event too, because they can repeat its data.
func (p *principal) seesData(ev *event) bool {
	return p.seesEvent(ev) && (ev.eventType != restrictedType || p.may(mailPermission))
}

func (p *principal) seesSecret(ep *endpoint) bool {
	return ep.svix && p.may("webhooks:manage") && p.seesTenant(ep.tenant, ep.tenant.partner)
}
