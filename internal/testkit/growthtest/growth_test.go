package growthtest

import (
	"net/http"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/surehook/surehook/internal/testkit"
)

// The exceptions map a pattern for a request's name to the reason why its cost may grow.
var (
	growsWithOthers = map[string]string{
		`platform (/v1/(overview|status|system|stats)|/console/(status|trouble|system|chart)?)\?`: "it counts the whole installation",
		`platform (/v1/tenants\?search=|/console/tenants\?)`:                                      "it searches up to 20,000 tenants, or looks among them for unregistered ones",
		`platform /(v1|console)/events\?search=absent&since=`:                                     "text has no index, because stored data may be compressed: a page reads up to 50,000 events, more than this store has",
		`platform (/v1/usage\?sort=|/console/usage\?)`:                                            "it ranks all tenants",
		`platform /console/search\?q=`:                                                            "it searches all tenants and endpoints",
		`platform /v1/webhooks\?state=`:                                                           "it searches all endpoints",
		`platform /v1/webhooks/export\?`:                                                          "it looks among all endpoints for managed ones, and counts the others",
		`platform /v1/attempts\?`:                                                                 "it merges the attempts of all endpoints",
	}
	growsWithHistory = map[string]string{
		`PostgreSQL small .*(/events|/msg|/attempts|/deliveries|/attempt/endpoint/\{ep}|/endpoints/\{id}|/expressions)\?`: "a list that is shorter than a page has to ask each daily partition",
		`PostgreSQL platform /v1/attempts\?`: "it asks each daily partition for every endpoint, until its page is full",
		`/endpoint/\{ep}/stats\?`:            "it counts the attempts of 28 days",
	}
)

const (
	// Differences up to these amounts are not growth, but for example another level in an index.
	spareStatements = 2
	spareWork       = 20

	// maxStatements catches a loop that only a time limit ends, whose cost would not seem to grow.
	maxStatements = 300

	// tries is how often a request is measured at most. Background work only adds to a cost.
	tries = 8
)

func TestReadsDoNotGrow(t *testing.T) {
	testkit.Slow(t)
	t.Run("SQLite", func(t *testing.T) {
		t.Parallel()
		startSite(t, false).checkGrowth()
	})
	t.Run("PostgreSQL", func(t *testing.T) {
		testkit.NeedsPostgres(t)
		t.Parallel()
		startSite(t, true).checkGrowth()
	})
}

func (s *site) checkGrowth() {
	s.call("PUT", "/v1/event-types/a.b", `{}`, "")
	busy := s.addTenant("p1")
	small := s.addTenant("p2")
	s.stopDelivering()
	s.addDays(baseDays)
	s.addOwn(busy, 1, 0, baseDays*busyPerDay, true)
	s.addOwn(small, 2, 0, 4, true)
	s.addPeers(0, baseTenants)
	s.analyze()
	for _, t := range []tenant{busy, small} {
		t["dead letter"] = s.call("GET", "/v1/dead-letters?tenant_id="+t["tenant"], "", "items.0.id")
	}
	requests := s.servedRequests(busy, small)
	costs := make(map[string]cost)
	for _, r := range requests {
		c := s.cheapest(r, tries, cost{maxStatements, 1 << 59})
		if c.statements > maxStatements {
			s.t.Errorf("%s takes %d statements", r.name, c.statements)
		}
		costs[r.name] = c
	}
	if !slices.ContainsFunc(requests, func(r request) bool { return costs[r.name].work > 10*spareWork }) {
		s.t.Fatal("nothing was counted")
	}
	s.checkPageSizes(requests)

	s.addPeers(baseTenants, 10*baseTenants)
	s.compare("other tenants' data", requests, costs, growsWithOthers)

	s.addDays(10 * baseDays)
	s.addOwn(busy, 1, baseDays*busyPerDay, 10*baseDays*busyPerDay, false)
	s.compare("history", requests, costs, growsWithHistory)
}

// servedRequests leaves out the requests that their caller may not make. Each route must keep one.
func (s *site) servedRequests(busy, small tenant) []request {
	routes := s.readRoutes()
	requests := slices.DeleteFunc(s.allRequests(routes, busy, small), func(r request) bool {
		res, text := s.send("GET", r.path, "", r.header)
		if res.StatusCode >= http.StatusInternalServerError {
			s.t.Errorf("%s: %s", r.name, text)
		}
		return res.StatusCode >= http.StatusMultipleChoices
	})
	for _, route := range routes {
		if !slices.ContainsFunc(requests, func(r request) bool { return r.route == route }) {
			s.t.Errorf("no request for %s succeeded: add its data or its filters", route)
		}
	}
	s.t.Logf("%d requests for %d routes", len(requests), len(routes))
	return requests
}

// cheapest measures a request up to n times, until it is within a limit.
func (s *site) cheapest(r request, n int, limit cost) cost {
	best := cost{1 << 60, 1 << 60}
	for ; n > 0 && !best.within(limit); n-- {
		before := s.cost()
		res, text := s.send("GET", r.path, "", r.header)
		after := s.cost()
		if res.StatusCode >= http.StatusMultipleChoices {
			s.t.Fatalf("%s: %s", r.name, text)
		}
		best.statements = min(best.statements, after.statements-before.statements)
		best.work = min(best.work, after.work-before.work)
	}
	return best
}

func (c cost) within(limit cost) bool {
	return c.statements <= limit.statements && c.work <= limit.work
}

func (c cost) doubled() cost { return cost{2*c.statements + spareStatements, 2*c.work + spareWork} }

// compare measures the requests after something has grown tenfold, and updates their costs.
func (s *site) compare(what string, requests []request, costs map[string]cost, exceptions map[string]string) {
	s.analyze()
	for _, r := range requests {
		before := costs[r.name]
		if reason(exceptions, r.name) != "" {
			costs[r.name] = s.cheapest(r, 2, before.doubled())
			continue
		}
		after := s.cheapest(r, tries, before.doubled())
		if !after.within(before.doubled()) {
			s.t.Errorf("with ten times the %s, %s costs %+v instead of %+v", what, r.name, after, before)
		}
		costs[r.name] = after
	}
}

var listResponse = regexp.MustCompile(`"(items|data|events)":\[`)

// checkPageSizes compares only statements, because a larger page has to read more rows.
func (s *site) checkPageSizes(requests []request) {
	for _, r := range requests {
		path := r.path
		r.path = path + "&limit=10"
		if !strings.Contains(r.route, "/v1/") {
			continue // the console's pages have a fixed size
		}
		if _, text := s.send("GET", r.path, "", r.header); !listResponse.MatchString(text) {
			continue
		}
		small := s.cheapest(r, 1, cost{})
		limit := cost{small.doubled().statements, 1 << 59}
		r.path = path + "&limit=100"
		if large := s.cheapest(r, tries, limit); !large.within(limit) {
			s.t.Errorf("with ten times the page size, %s takes %d statements instead of %d", r.name, large.statements, small.statements)
		}
	}
}
