package engine_test

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"testing"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/engine"
	"github.com/surehook/surehook/internal/core/storage"
	"github.com/surehook/surehook/internal/testkit"
	"github.com/surehook/surehook/internal/testkit/enginetest"
)

// unnotified is a store whose node never hears of other nodes' changes.
type unnotified struct{ storage.Store }

func (unnotified) Watch(func(storage.Change)) {}

func createIn(ctx context.Context, s storage.Store, id, tenant, partner string) error {
	return s.CreateEndpoint(ctx, &surehook.Endpoint{ID: id, Tenant: tenant, Partner: partner, URL: "https://example.com/", EventTypes: []string{"*"}, Enabled: true}, 0, nil)
}

func TestOnlyAChangeInAnEventsScopesRefusesIt(t *testing.T) {
	ctx := t.Context()
	moveTenant := func(id string) func(storage.Store) error {
		return func(s storage.Store) error { return s.PutTenant(ctx, &surehook.Tenant{ID: id, Partner: "new"}, nil) }
	}
	create := func(tenant, partner string) func(storage.Store) error {
		return func(s storage.Store) error { return createIn(ctx, s, "whk_"+tenant+"_"+partner, tenant, partner) }
	}
	changes := []struct {
		name    string
		change  func(storage.Store) error
		refused bool
	}{
		{"another tenant's endpoint", create("other", ""), false},
		{"another partner's endpoint", create("", "other"), false},
		{"another tenant's partner", moveTenant("other"), false},
		{"the tenant's endpoint", create("t", ""), true},
		{"the partner's endpoint", create("", "p"), true},
		{"the platform's endpoint", create("", ""), true},
		{"a deletion", func(s storage.Store) error { return s.DeleteEndpoint(ctx, "whk_t_", nil) }, true},
		{"the tenant's partner", moveTenant("t"), true},
		{"a suspension", func(s storage.Store) error {
			return s.PutPartner(ctx, &surehook.Partner{ID: "p", Suspended: true}, false, nil)
		}, true},
	}
	enginetest.EachStore(t, func(t *testing.T, dsn string) {
		s := enginetest.Open(t, dsn)
		for i, c := range changes {
			_, version, err := storage.ChangedEndpoints(ctx, s, 0)
			if err := errors.Join(err, c.change(s)); err != nil {
				t.Fatal(err)
			}
			for check, refused := range map[storage.VersionCheck]bool{storage.CheckAll: true, storage.CheckScopes: c.refused} {
				ev := &surehook.Event{ID: fmt.Sprint("evt_", i), Type: "a", Tenant: "t", Partner: "p", Data: []byte("1")}
				_, err := s.Append(ctx, storage.AppendRequest{Version: version, Items: []storage.Append{{Event: ev, Check: check}}})
				if errors.Is(err, storage.ErrConfigChanged) != refused {
					t.Errorf("%s, check %d: %v", c.name, check, err)
				}
			}
			_, err = s.Event(ctx, nil, fmt.Sprint("evt_", i))
			if stored := err == nil; stored == c.refused {
				t.Errorf("%s: reading the event: %v", c.name, err)
			}
		}
	})
}

func TestOtherTenantsChangesDoNotRepeatAnAppend(t *testing.T) {
	enginetest.EachStore(t, func(t *testing.T, dsn string) {
		s := &faulty{Store: unnotified{enginetest.Open(t, dsn)}, calls: map[string]int{}}
		e := enginetest.Start(t, engine.Options{Store: s, APIOnly: true})
		const events = 20
		for i := range events {
			if err := createIn(t.Context(), s, fmt.Sprint("whk_", i), fmt.Sprint("other", i), ""); err != nil {
				t.Fatal(err)
			}
			if _, err := e.Publish(t.Context(), surehook.Event{Type: "a", Tenant: "t", Data: []byte("1")}); err != nil {
				t.Fatal(err)
			}
		}
		if n := s.count("append"); n != events {
			t.Errorf("%d appends for %d events", n, events)
		}
	})
}

// Another node changes one of the event's own scopes before every try.
func TestAnotherNodesChangesCannotRefuseAnEventForever(t *testing.T) {
	testkit.NeedsPostgres(t)
	s := &faulty{Store: unnotified{enginetest.Postgres(t, enginetest.Database(t))}, calls: map[string]int{}}
	e := enginetest.Start(t, engine.Options{Store: s, APIOnly: true})
	s.use(func(call string, n int) error {
		if call != "append" {
			return nil
		}
		return createIn(t.Context(), s, fmt.Sprint("whk_", n), "t", "")
	})
	receipt, err := e.Publish(t.Context(), surehook.Event{Type: "a", Tenant: "t", Data: []byte("1")})
	if err != nil {
		t.Fatal(err)
	}
	if receipt.Deliveries != 1 {
		t.Errorf("%d deliveries, want one for the endpoint that was created before the first try", receipt.Deliveries)
	}
}

// customer changes the endpoints of its own tenant and partner, and knows which of them
// must get its next event.
type customer struct {
	name      string
	random    *rand.Rand
	nodes     []*engine.Engine
	partner   string
	endpoints map[string][]string // IDs by scope: "" for the tenant's, or a partner
}

func (c *customer) node() *engine.Engine { return c.nodes[c.random.IntN(len(c.nodes))] }

func (c *customer) change(ctx context.Context) error {
	partner := fmt.Sprint(c.name, "_partner", c.random.IntN(2))
	w := engine.Webhook{URL: "http://127.0.0.1:9/", Tenant: c.name}
	switch own := c.endpoints[""]; c.random.IntN(6) {
	case 0:
		c.partner = partner
		return c.node().PutTenant(ctx, &surehook.Tenant{ID: c.name, Partner: partner}, "tenant.put", engine.Actor{})
	case 1:
		if len(own) == 0 {
			return nil
		}
		c.endpoints[""] = own[1:]
		return c.node().DeleteWebhook(ctx, own[0], engine.Actor{})
	case 2:
		return nil // only the other customers change something
	case 3:
		w.Tenant = ""
		w.Partner = partner
	}
	ep, _, err := c.node().CreateWebhook(ctx, enginetest.Scoped(w), engine.Actor{})
	if err != nil {
		return err
	}
	c.endpoints[w.Partner] = append(c.endpoints[w.Partner], ep.ID)
	return nil
}

func (c *customer) publish(ctx context.Context) error {
	node := c.node()
	receipt, err := node.Publish(ctx, surehook.Event{Type: "a", Tenant: c.name, Data: []byte("1")})
	if err != nil {
		return err
	}
	ev, err := node.Store().Event(ctx, &c.name, receipt.ID)
	if err != nil {
		return err
	}
	deliveries, err := node.Store().EventDeliveries(ctx, ev.Key, surehook.Page{Limit: 100})
	if err != nil {
		return err
	}
	var got []string
	for _, d := range deliveries {
		got = append(got, d.EndpointID)
	}
	want := slices.Clone(c.endpoints[""])
	if c.partner != "" {
		want = append(want, c.endpoints[c.partner]...)
	}
	slices.Sort(got)
	slices.Sort(want)
	if !slices.Equal(got, want) {
		return fmt.Errorf("the event is for %v, want %v", got, want)
	}
	return nil
}

func TestAnEventGoesToTheEndpointsThatExistedBeforeIt(t *testing.T) {
	enginetest.EachStore(t, func(t *testing.T, dsn string) {
		seed := rand.Uint64()
		t.Logf("seed %d", seed)
		stores := []storage.Store{enginetest.Open(t, dsn)}
		if dsn != "" {
			stores = append(stores, unnotified{enginetest.Open(t, dsn)}, unnotified{enginetest.Open(t, dsn)})
		}
		var nodes []*engine.Engine
		for _, s := range stores {
			nodes = append(nodes, enginetest.Start(t, engine.Options{Store: s, APIOnly: true, MaxWebhooks: -1, AllowNetworks: enginetest.Loopback()}))
		}
		var customers sync.WaitGroup
		for i := range uint64(8) {
			c := &customer{name: fmt.Sprint("tenant", i), random: rand.New(rand.NewPCG(seed, i)), nodes: nodes, endpoints: map[string][]string{}}
			customers.Go(func() {
				for step := range 25 {
					if err := errors.Join(c.change(t.Context()), c.publish(t.Context())); err != nil {
						t.Errorf("%s, step %d: %v", c.name, step, err)
						return
					}
				}
			})
		}
		customers.Wait()
	})
}
