package migration

import (
	"cmp"
	"context"
	"slices"
	"strings"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/event/accept"
	"github.com/surehook/surehook/internal/core/wire"
	"github.com/surehook/surehook/internal/core/wire/recorded"
)

// endpointQuery selects endpoints. An empty field matches every endpoint.
type endpointQuery struct{ id, tenant, uid, host, target string }

// shape returns a query that has the same fields set as q, whatever their values.
func (q endpointQuery) shape() endpointQuery {
	const set = "*"
	return endpointQuery{id: set, tenant: set, uid: set, host: set, target: set}.only(q)
}

// only returns q without the fields that are empty in shape.
func (q endpointQuery) only(shape endpointQuery) endpointQuery {
	keep := func(value, wanted string) string {
		if wanted == "" {
			return ""
		}
		return value
	}
	return endpointQuery{id: keep(q.id, shape.id), tenant: keep(q.tenant, shape.tenant), uid: keep(q.uid, shape.uid),
		host: keep(q.host, shape.host), target: keep(q.target, shape.target)}
}

// String names the fields that are set, and none of their values.
func (q endpointQuery) String() string {
	named := endpointQuery{id: "ID", tenant: "tenant", uid: "uid", host: "host", target: "path"}.only(q)
	names := []string{named.id, named.tenant, named.uid, named.host, named.target}
	return strings.Join(slices.DeleteFunc(names, func(name string) bool { return name == "" }), " and ")
}

// endpointMatch is the result of a query.
type endpointMatch struct {
	query     endpointQuery
	endpoints []*surehook.Endpoint
	signed    bool // the signature chose among several; they then belong to one tenant
}

// String names what identified the endpoints.
func (m endpointMatch) String() string {
	if m.signed {
		return m.query.String() + " and signature"
	}
	return m.query.String()
}

// failure explains a match of no endpoint, or of several.
func (m endpointMatch) failure() RequestDifference {
	d := RequestDifference{Kind: string(recorded.NoEndpoint), Message: "no endpoint that receives webhooks has this " + m.query.String(),
		Hint: "import the endpoint, or name it with --endpoint, or with --tenant and --uid"}
	if len(m.endpoints) > 1 {
		d.Message = "several endpoints have this " + m.query.String()
		d.Hint = "the signature does not single one out, or they are too many to try; check the secret, or name the endpoint with --endpoint, or with --tenant and --uid"
	}
	if m.signed {
		d.Hint = "they also share the secret; record with the original Host header, or give each a path of its own"
	}
	return d
}

// findEndpoints returns the match for each request. It visits each endpoint once, however many
// requests there are, and however many endpoints share a path.
func findEndpoints(endpoints map[int64]*surehook.Endpoint, chosen endpointQuery, formats []*recorded.Format, requests []*recorded.Request) []endpointMatch {
	queries := make([][]endpointQuery, len(requests))
	matches := map[endpointQuery]*endpointMatch{}
	var shapes []endpointQuery
	for i, r := range requests {
		queries[i] = queriesFor(r, chosen, formats)
		for _, q := range queries[i] {
			matches[q] = &endpointMatch{query: q}
			if !slices.Contains(shapes, q.shape()) {
				shapes = append(shapes, q.shape())
			}
		}
	}
	for _, e := range endpoints {
		if !receivesWebhooks(e) {
			continue
		}
		address := recorded.AddressOf(e.URL)
		all := endpointQuery{id: e.ID, tenant: e.Tenant, uid: cmp.Or(e.UID, e.ID), host: address.Host, target: address.Target}
		for _, shape := range shapes {
			// An endpoint without a tenant gives a query of another shape, which must not count twice.
			q := all.only(shape)
			if m := matches[q]; m != nil && q.shape() == shape {
				m.endpoints = append(m.endpoints, e)
			}
		}
	}
	found := make([]endpointMatch, len(requests))
	for i := range requests {
		for _, q := range queries[i] {
			if found[i] = *matches[q]; len(found[i].endpoints) > 0 {
				break
			}
		}
	}
	return found
}

// queriesFor returns the queries that may find a request's endpoint, the most specific first.
// The host may be that of the listener that recorded the request, so it only decides between endpoints.
func queriesFor(r *recorded.Request, chosen endpointQuery, formats []*recorded.Format) []endpointQuery {
	if chosen.id != "" {
		return []endpointQuery{chosen}
	}
	var owners []endpointQuery
	for _, f := range formats {
		named := f.Identify(r)
		owner := endpointQuery{tenant: cmp.Or(chosen.tenant, named.Tenant), uid: cmp.Or(chosen.uid, named.Endpoint)}
		if owner != chosen && !slices.Contains(owners, owner) {
			owners = append(owners, owner)
		}
	}
	address := r.Address()
	var queries []endpointQuery
	// The headers may not mean what a profile says, so the last queries do without them.
	for _, group := range [][]endpointQuery{owners, {chosen}} {
		for _, place := range []recorded.Address{address, {Target: address.Target}, {}} {
			for _, q := range group {
				q.host = place.Host
				q.target = place.Target
				if q != (endpointQuery{}) {
					queries = append(queries, q)
				}
			}
		}
	}
	return queries
}

func receivesWebhooks(e *surehook.Endpoint) bool {
	return !e.Pulled() && e.Sentinel == nil && e.Credentials.Destination == nil
}

// statedTenant returns the tenant that a request names, or "" if the formats find none or disagree.
func statedTenant(r *recorded.Request, formats []*recorded.Format) (tenant string) {
	for _, f := range formats {
		switch named := f.Identify(r).Tenant; {
		case named == "", !accept.Printable(named):
		case tenant == "":
			tenant = named
		case tenant != named:
			return ""
		}
	}
	return tenant
}

// A secret counts as one trial for each trialBytes of the body.
const (
	maxSignatureTrials = 500_000   // after which a call starts no further search
	maxRequestTrials   = 1_000_000 // of one search
	comparisonTrials   = 100       // the cost of comparing a request with one more endpoint
	trialBytes         = 1 << 10
)

// afford counts the trials of a search, unless they are too many.
func (c *comparer) afford(r *recorded.Request, trials int) bool {
	trials *= 1 + len(r.Body)/trialBytes
	if trials > maxRequestTrials {
		return false
	}
	c.trials += trials
	return true
}

// bySignature narrows a match to the endpoints whose secret signed the request, if they belong to one tenant.
func (c *comparer) bySignature(ctx context.Context, r *recorded.Request, m endpointMatch) endpointMatch {
	if !c.afford(r, len(m.endpoints)) {
		return m
	}
	tests := map[*recorded.Format]func(*wire.Signer) bool{}
	var signers []*surehook.Endpoint
	for _, e := range m.endpoints {
		if ctx.Err() != nil {
			return m
		}
		to := c.sender(e)
		if to.err != nil {
			continue
		}
		if tests[to.format] == nil {
			tests[to.format] = to.format.SignedBy(r)
		}
		if !tests[to.format](to.signer) {
			continue
		}
		if len(signers) > 0 && signers[0].Tenant != e.Tenant {
			return m
		}
		signers = append(signers, e)
	}
	if len(signers) == 0 {
		return m
	}
	return endpointMatch{query: m.query, endpoints: signers, signed: true}
}

// sameReceiver reports whether a match has several endpoints, all with one owner and one URL.
func (m endpointMatch) sameReceiver() bool {
	if len(m.endpoints) < 2 {
		return false
	}
	first := m.endpoints[0]
	return !slices.ContainsFunc(m.endpoints, func(e *surehook.Endpoint) bool {
		return e.URL != first.URL || e.Tenant != first.Tenant || e.Partner != first.Partner
	})
}
